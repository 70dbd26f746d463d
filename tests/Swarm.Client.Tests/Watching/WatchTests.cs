// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client.Tests.Backup;
using Swarm.Core;
using Swarm.Manager;

namespace Swarm.Client.Tests.Watching;

/// <summary>Tests watches against a real watch service, over the in-memory transport.</summary>
public sealed class WatchTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Watch_ExistingAndChangedServices_AreReportedInOrder()
    {
        await using TestManager manager = await TestManager.StartAsync();
        ServiceHandle first = await manager.Client.Services.CreateAsync(TestObjects.Spec("first"), Cancellation);
        await using var changes = new ChangeList<Service>(manager.Client.Services.WatchAsync(cancellationToken: Cancellation));

        Assert.Equal("Existing first", await changes.NextAsync());
        ServiceHandle second = await manager.Client.Services.CreateAsync(TestObjects.Spec("second"), Cancellation);
        await first.UpdateAsync(static spec => Swarm.Core.ServiceBuilder.From(spec).Replicas(9), Cancellation);
        await manager.Client.Services.RemoveAsync(second.Id, Cancellation);

        Assert.Equal("Created second", await changes.NextAsync());
        Assert.Equal("Updated first", await changes.NextAsync());
        Assert.Equal((2UL, 9UL), (changes.Last!.Previous!.Spec.Replicated.Replicas, changes.Last.Value.Spec.Replicated.Replicas));
        Assert.Equal("Removed second", await changes.NextAsync());
    }

    [Fact]
    public async Task Watch_Networks_ReportsCreatedAndRemoved()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Network back = await manager.Client.Networks.CreateAsync(Swarm.Core.NetworkBuilder.Overlay("back"), Cancellation);
        await using var changes = new ChangeList<Network>(manager.Client.Networks.WatchAsync(cancellationToken: Cancellation));

        Assert.Equal("Existing back", await changes.NextAsync());
        await manager.Client.Networks.CreateAsync(Swarm.Core.NetworkBuilder.Overlay("front").Subnet("10.5.0.0/24"), Cancellation);
        await manager.Client.Networks.RemoveAsync(back.Id, Cancellation);

        Assert.Equal("Created front", await changes.NextAsync());
        Assert.Equal("Removed back", await changes.NextAsync());
    }

    [Fact]
    public async Task Watch_WithoutExisting_StartsWithTheFirstChange()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.Client.Services.CreateAsync(TestObjects.Spec("first"), Cancellation);

        var options = new ObjectWatchOptions { IncludeExisting = false };
        await using var changes = new ChangeList<Service>(
            manager.Client.Services.WatchAsync(options: options, cancellationToken: Cancellation)
        );
        Task<string> next = changes.NextAsync();

        await manager.CreateServicesUntilAsync(() => next.IsCompleted);

        Assert.StartsWith("Created next-", await next, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public async Task Watch_AllExistingReported_RunsTheActionOnce(int existing)
    {
        await using TestManager manager = await TestManager.StartAsync();
        for (int i = 0; i < existing; i++)
        {
            await manager.Client.Configs.CreateAsync(Config($"old-{i}"), Cancellation);
        }

        var reported = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        int seen = 0;
        var options = new ObjectWatchOptions { ExistingReported = () => reported.SetResult(seen) };
        await using var changes = new ChangeList<Config>(
            manager.Client.Configs.WatchAsync(options: options, cancellationToken: Cancellation)
        );
        while (seen < existing)
        {
            Assert.StartsWith("Existing old-", await changes.NextAsync(), StringComparison.Ordinal);
            seen++;
        }

        Task<string> next = changes.NextAsync();
        Assert.Equal(existing, await reported.Task);
        await manager.Client.Configs.CreateAsync(Config("new"), Cancellation);
        Assert.Equal("Created new", await next);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Watch_ConnectionEndsAfterEachMessage_MissesAndRepeatsNothing(bool quietly)
    {
        await using TestManager manager = await TestManager.StartAsync();
        var client = new SwarmClient(manager.Invoker.Intercept(new InterruptingInterceptor(2, quietly)), manager.Time);
        await manager.Client.Configs.CreateAsync(Config("start"), Cancellation);
        await using var changes = new ChangeList<Config>(client.Configs.WatchAsync(cancellationToken: Cancellation));
        Assert.Equal("Existing start", await changes.NextAsync());

        var expected = new List<string>();
        for (int i = 0; i < 20; i++)
        {
            Config config = await manager.Client.Configs.CreateAsync(Config($"c{i}"), Cancellation);
            await manager.Client.Configs.UpdateAsync(config.Id, static c => c.Annotations.Labels["a"] = "b", Cancellation);
            await manager.Client.Configs.RemoveAsync(config.Id, Cancellation);
            expected.AddRange([$"Created c{i}", $"Updated c{i}", $"Removed c{i}"]);
        }

        var seen = new List<string>();
        while (seen.Count < expected.Count)
        {
            seen.Add(await changes.NextAsync());
        }

        Assert.Equal(expected, seen);
    }

    [Fact]
    public async Task Watch_ManagerForgotTheChanges_ReportsTheDifference()
    {
        await using TestManager manager = await TestManager.StartAsync(watches: new WatchOptions { MaxHistory = 0 });
        var client = new SwarmClient(manager.Invoker.Intercept(new InterruptingInterceptor(1)), manager.Time);
        ServiceHandle kept = await manager.Client.Services.CreateAsync(TestObjects.Spec("kept"), Cancellation);
        ServiceHandle gone = await manager.Client.Services.CreateAsync(TestObjects.Spec("gone"), Cancellation);
        await using var changes = new ChangeList<Service>(client.Services.WatchAsync(cancellationToken: Cancellation));
        Assert.Equal(["Existing gone", "Existing kept"], new[] { await changes.NextAsync(), await changes.NextAsync() }.Order());

        await manager.Client.Services.EditAsync(kept.Id, static s => s.Replicated.Replicas = 7, Cancellation);
        await manager.Client.Services.EditAsync(kept.Id, static s => s.Replicated.Replicas = 8, Cancellation);
        await manager.Client.Services.RemoveAsync(gone.Id, Cancellation);
        await manager.Client.Services.CreateAsync(TestObjects.Spec("new"), Cancellation);

        Assert.Equal("Removed gone", await changes.NextAsync());
        Assert.Equal(["Created new", "Updated kept"], new[] { await changes.NextAsync(), await changes.NextAsync() }.Order());
    }

    [Fact]
    public async Task Watch_TasksOfAServiceOnANode_AreSelected()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.PutAsync(TestObjects.Node("n1", "node-1"));
        await manager.PutAsync(TestObjects.Node("n2", "node-2"));
        Service web = await manager.Client.Services.CreateAsync(TestObjects.Spec("web"), Cancellation);
        Service other = await manager.Client.Services.CreateAsync(TestObjects.Spec("other"), Cancellation);
        await manager.PutAsync(TestObjects.Task("a", web, node: "n1"));
        await manager.PutAsync(TestObjects.Task("b", web, node: "n2"));
        await manager.PutAsync(TestObjects.Task("c", other, node: "n1"));

        await using var changes = new ChangeList<ClusterTask>(
            manager.Client.Tasks.WatchAsync(service: "web", node: "node-1", cancellationToken: Cancellation)
        );
        Assert.Equal("Existing a", await changes.NextAsync());
        await manager.PutAsync(TestObjects.Task("d", other, node: "n1"));
        await manager.PutAsync(TestObjects.Task("e", web, node: "n1"));

        Assert.Equal("Created e", await changes.NextAsync());
    }

    [Fact]
    public async Task Watch_NamePrefix_SelectsByTheExactLetters()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await using var changes = new ChangeList<Config>(
            manager.Client.Configs.WatchAsync(namePrefix: "app-", cancellationToken: Cancellation)
        );
        Task<string> next = changes.NextAsync();

        await manager.Client.Configs.CreateAsync(Config("APP-2"), Cancellation);
        await manager.Client.Configs.CreateAsync(Config("db-1"), Cancellation);
        await manager.Client.Configs.CreateAsync(Config("app-1"), Cancellation);

        Assert.EndsWith(" app-1", await next, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Watch_NodeAndServiceThatDoNotExist_FailAtOnce()
    {
        await using TestManager manager = await TestManager.StartAsync();

        await FailsAsync("service nothere not found", manager.Client.Tasks.WatchAsync(service: "nothere", cancellationToken: Cancellation));
        await FailsAsync("node nothere not found", manager.Client.Tasks.WatchAsync(node: "nothere", cancellationToken: Cancellation));
        await FailsAsync("config nothere not found", manager.Client.Configs.WatchAsync("nothere", cancellationToken: Cancellation));
    }

    [Fact]
    public async Task Watch_NoManagerForTooLong_EndsWithTheReason()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.Client.Configs.CreateAsync(Config("c"), Cancellation);
        var client = new SwarmClient(
            manager.Invoker.Intercept(new SingleStreamInterceptor()).Intercept(new InterruptingInterceptor(1)),
            manager.Time
        );
        var options = new ObjectWatchOptions { ReconnectTimeout = TimeSpan.FromTicks(1) };
        await using var changes = new ChangeList<Config>(client.Configs.WatchAsync(options: options, cancellationToken: Cancellation));
        Assert.Equal("Existing c", await changes.NextAsync());

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(changes.NextAsync);

        Assert.Equal((SwarmErrorCode.Unavailable, "no manager is reachable"), (error.Code, error.Message));
    }

    [Fact]
    public async Task Watch_Canceled_ThrowsTheExceptionOfDotNet()
    {
        await using TestManager manager = await TestManager.StartAsync();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        await using var changes = new ChangeList<Config>(manager.Client.Configs.WatchAsync(cancellationToken: stop.Token));
        Task<string> next = changes.NextAsync();

        await stop.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => next);
    }

    private static ConfigSpec Config(string name) =>
        new()
        {
            Annotations = new Annotations { Name = name },
            Data = ByteString.CopyFromUtf8("x"),
        };

    private static async Task FailsAsync<T>(string text, IAsyncEnumerable<ObjectChange<T>> watch)
        where T : class, IStoreObject
    {
        await using var changes = new ChangeList<T>(watch);
        Assert.Equal(text, (await Assert.ThrowsAsync<SwarmException>(changes.NextAsync)).Message);
    }

    /// <summary>Rejects all streams after the first.</summary>
    private sealed class SingleStreamInterceptor : Interceptor
    {
        private int _streams;

        public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
            TRequest request,
            ClientInterceptorContext<TRequest, TResponse> context,
            AsyncServerStreamingCallContinuation<TRequest, TResponse> continuation
        ) =>
            _streams++ == 0
                ? continuation(request, context)
                : throw new RpcException(new Status(StatusCode.Unavailable, "no manager is reachable"));
    }

    /// <summary>Reads a watch's changes one at a time.</summary>
    private sealed class ChangeList<T> : IAsyncDisposable
        where T : class, IStoreObject
    {
        private readonly CancellationTokenSource _stop = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        private readonly IAsyncEnumerator<ObjectChange<T>> _changes;
        private Task<bool> _moved = Task.FromResult(true);

        public ChangeList(IAsyncEnumerable<ObjectChange<T>> watch) => _changes = watch.GetAsyncEnumerator(_stop.Token);

        public ObjectChange<T>? Last { get; private set; }

        public async Task<string> NextAsync()
        {
            _moved = _changes.MoveNextAsync().AsTask();
            Assert.True(await _moved);
            Last = _changes.Current;
            return $"{Last.Kind} {(Last.Value.Name.Length > 0 ? Last.Value.Name : Last.Value.Id)}";
        }

        // The enumerator can be disposed only when no read is pending, even if the test fails.
        public async ValueTask DisposeAsync()
        {
            await _stop.CancelAsync();
            await _moved.ContinueWith(static _ => { }, TaskScheduler.Default);
            await _changes.DisposeAsync();
            _stop.Dispose();
        }
    }
}
