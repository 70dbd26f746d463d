// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Swarm.Testing;
using ZiggyCreatures.Caching.Fusion;

namespace Swarm.Adapters.Tests;

/// <summary>Tests three hosts that cache the same database value.</summary>
public sealed class FusionCacheTests : IAsyncLifetime
{
    private TestCluster _cluster = null!;
    private volatile string _database = "old";
    private int _loads;
    private int _markers;

    public async ValueTask InitializeAsync()
    {
        _cluster = await TestCluster.StartAsync(
            new TestClusterOptions
            {
                Managers = 3,
                Workers = 0,
                Time = new FakeTimeProvider(),
                ConfigureNode = static node =>
                    node.Services.AddFusionCache()
                        .WithDefaultEntryOptions(static o => o.Duration = TimeSpan.FromHours(1))
                        .WithSwarmBackplane()
                        .AsHybridCache(),
            }
        );
        await _cluster.AdvanceAsync(TimeSpan.FromSeconds(1));
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    // FusionCache#36
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ThreeHostsReadOneKey_EachCallsItsFactoryOnce(bool isSynchronous)
    {
        for (int i = 0; i < 12; i++)
        {
            _ = isSynchronous ? Cache(i % 3).GetOrSet("key", _ => Load()) : await ReadAsync(i % 3);
            await FlushAsync(i % 3);
        }

        Assert.Equal(3, _loads);
    }

    // FusionCache#32
    [Theory]
    [InlineData("set")]
    [InlineData("set after a factory")]
    [InlineData("remove")]
    [InlineData("expire")]
    [InlineData("tag")]
    [InlineData("clear")]
    [InlineData("hybrid")]
    public async Task Change_ReachesTheOtherHosts(string kind)
    {
        await Task.WhenAll(ReadAsync(1), ReadAsync(2));
        _database = "new";
        if (kind == "set after a factory")
        {
            Cache(0).GetOrSet("key", static _ => "old");
            Cache(0).Set("key", "new");
        }

        await (
            kind switch
            {
                "set" => Cache(0).SetAsync("key", "new"),
                "remove" => Cache(0).RemoveAsync("key"),
                "expire" => Cache(0).ExpireAsync("key"),
                "tag" => Cache(0).RemoveByTagAsync("tag"),
                "clear" => Cache(0).ClearAsync(),
                "hybrid" => _cluster.Nodes[0].Services.GetRequiredService<HybridCache>().RemoveAsync("key"),
                _ => ValueTask.CompletedTask,
            }
        );

        await AllReadAsync("new");
    }

    [Fact]
    public async Task ChangeWhileAFactoryRuns_DropsItsValue()
    {
        var loaded = new TaskCompletionSource<string>();
        ValueTask<string> slow = Cache(1).GetOrSetAsync("key", _ => loaded.Task);
        _database = "new";
        await Cache(0).RemoveAsync("key", static o => o.AllowBackgroundBackplaneOperations = false);
        await FlushAsync(0);

        loaded.SetResult("old");

        Assert.Equal(("old", "new"), (await slow, await ReadAsync(1)));
    }

    [Fact]
    public async Task ChangeWhileAFactoryRunsWithoutTheLock_DropsItsValue()
    {
        var first = new TaskCompletionSource<string>();
        var second = new TaskCompletionSource<string>();
        var options = new FusionCacheEntryOptions(TimeSpan.FromHours(1))
        {
            MemoryLockTimeout = TimeSpan.Zero,
            AllowBackgroundBackplaneOperations = false,
        };
        ValueTask<string> withLock = Cache(1).GetOrSetAsync("key", _ => first.Task, options);
        ValueTask<string> withoutLock = Cache(1).GetOrSetAsync("key", _ => second.Task, options);
        _database = "new";
        await Cache(0).RemoveAsync("key", options);
        await FlushAsync(0);

        first.SetResult("old");
        await withLock;
        second.SetResult("old");

        Assert.Equal("old", await withoutLock);
        Assert.Equal("new", await ReadAsync(1));
    }

    // FusionCache#81
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task PartitionOutlastsTheBuffers_AfterFiveSeconds_NoHostHasTheOldValue(int isolated)
    {
        await AllReadAsync("old");
        _cluster.Isolate(_cluster.Nodes[isolated]);
        await _cluster.AdvanceAsync(TimeSpan.FromSeconds(9));
        await AllReadAsync("old");
        _database = "new";
        await Cache(0).RemoveAsync("key", static o => o.AllowBackgroundBackplaneOperations = false);
        await _cluster.AdvanceAsync(TimeSpan.FromSeconds(17));

        _cluster.Heal();
        await _cluster.AdvanceAsync(TimeSpan.FromSeconds(5));

        Assert.Equal(["new", "new", "new"], await Task.WhenAll(Enumerable.Range(0, 3).Select(ReadAsync)));
    }

    [Fact]
    public void CacheWithoutTagging_IsAnError()
    {
        var services = new ServiceCollection();
        services.AddFusionCache().WithSwarmBackplane().WithOptions(static options => options.DisableTagging = true);
        using ServiceProvider provider = services.BuildServiceProvider();

        Assert.Contains(
            "Remove DisableTagging",
            Assert.Throws<InvalidOperationException>(provider.GetService<IFusionCache>).Message,
            StringComparison.Ordinal
        );
    }

    private IFusionCache Cache(int host) => _cluster.Nodes[host].Services.GetRequiredService<IFusionCache>();

    private string Load()
    {
        Interlocked.Increment(ref _loads);
        return _database;
    }

    private Task<string> ReadAsync(int host) =>
        Cache(host).GetOrSetAsync("key", _ => Task.FromResult(Load()), options: null, tags: ["tag"]).AsTask();

    private Task AllReadAsync(string value) =>
        Eventually.TrueAsync($"all hosts read '{value}'", async () =>
            (await Task.WhenAll(Enumerable.Range(0, 3).Select(ReadAsync))).All(read => read == value)
        );

    // Waits until the other hosts have received all of the sender's earlier notifications.
    private async Task FlushAsync(int sender)
    {
        string marker = $"marker-{++_markers}";
        IFusionCache[] others = [.. Enumerable.Range(0, 3).Where(host => host != sender).Select(Cache)];
        Array.ForEach(others, cache => cache.GetOrSet(marker, static _ => 1));
        await Cache(sender).RemoveAsync(marker);
        await Eventually.TrueAsync("the marker has arrived", () =>
            Task.FromResult(Array.TrueForAll(others, cache => !cache.TryGet<int>(marker).HasValue))
        );
    }
}
