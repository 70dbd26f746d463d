// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Core;
using Swarm.Hosting;

namespace Swarm.Jobs.Tests;

/// <summary>Tests handlers, keys and jobs with unusual bugs.</summary>
public sealed class FaultyCodeTests : IDisposable
{
    private readonly ClaimWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Theory]
    [InlineData("start throws")]
    [InlineData("stop throws")]
    public void Key_ThrowsWhileItsWorkRuns_StartsAgainOnlyAfterItsEnd(string key)
    {
        IKeySet<Faulty> keys = StartKeys();

        _world.Call(0, _ => keys.AddAsync(key));
        _world.RunFor(1);
        _world.Call(0, _ => keys.RemoveAsync(key));
        _world.Call(0, _ => keys.AddAsync(key));
        _world.Until(() => _world.Tenants.Count == 2);

        Assert.NotNull(_world.Tenants[0].StoppedAt);
    }

    [Fact]
    public void Key_HangsInItsStart_IsReported_AndOthersStart()
    {
        IKeySet<Faulty> keys = StartKeys();

        _world.Call(0, _ => keys.SetAsync(["hangs", "works"]));
        _world.RunFor(32);

        Assert.Equal("works", Assert.Single(_world.Tenants).Context.Key);
        Assert.Contains(
            "'hangs' of the keyed work 'tenant' is still in StartAsync",
            _world.Leader.Health.Description,
            StringComparison.Ordinal
        );
        _world.Call(0, _ => keys.RemoveAsync("hangs"));
        _world.RunFor(2);
        Assert.Empty(_world.Leader.Node.Status.FeatureProblems);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Exception_WhoseMessageThrows_FailsOnlyItsJob(bool isTraced)
    {
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => isTraced && source.Name == SwarmTelemetry.Hosting,
            Sample = static (ref options) => options.Name == "process" ? ActivitySamplingResult.AllData : ActivitySamplingResult.None,
        };
        ActivitySource.AddActivityListener(listener);
        _world.OnMail = static _ => throw new UnreadableException();

        SwarmException error = _world.Start(hosts: 1).Fails(0, static c => c.Jobs.EnqueueAndWaitAsync(new Mail("a")));

        Assert.Contains("while reading or logging the original exception", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Retry_OfACanceledJobThatStillRuns_IsRejected()
    {
        _world.OnMail = static run => run.HangAsync(5);
        string id = _world.Start(hosts: 1).Call(0, static c => c.Jobs.EnqueueAsync(new Mail("a"))).Id;
        _world.RunFor(1);
        _world.Call(0, c => c.Manager.CancelAsync(id));

        Assert.Equal(SwarmErrorCode.FailedPrecondition, _world.Fails(0, c => c.Manager.RetryAsync(id)).Code);
    }

    [Fact]
    public void Job_WithoutPublicSetters_KeepsItsValues_AndADerivedOneIsRejected()
    {
        var job = new TypedJobWork<Basket>(
            new(),
            new(),
            new ServiceCollection().BuildServiceProvider(),
            MessageJson.Create<Basket>(),
            getHandler: null
        );
        var sent = new Basket();
        sent.Add(7);

        Basket received = JsonSerializer.Deserialize(job.Serialize(sent).Span, MessageJson.Create<Basket>())!;

        Assert.Equal((7, 7), (received.Sum, Assert.Single(received.Items)));
        Assert.Throws<ArgumentException>(() => job.Serialize(new GiftBasket()));
    }

    [Fact]
    public async Task Node_Fails_ItsLocksAreLost()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        using var directory = new TemporaryDirectory();
        builder.Services.AddFixedIds().AddSwarmNode(node => node.StateDirectory = directory.At("node")).AddLocks();
        using IHost host = builder.Build();
        await host.StartAsync();
        SwarmNode failing = host.Services.GetRequiredService<SwarmNode>();
        IClusterLock held = await host.Services.GetRequiredService<IClusterLocks>().AcquireAsync("import");

        failing.Context.Mailbox.Observe(Task.FromException(new InvalidOperationException("a bug")));

        await Eventually.TrueAsync(() => held.Lost.IsCancellationRequested);
        await held.DisposeAsync();
        await Eventually.TrueAsync(() =>
            failing.Status.FeatureProblems.Any(static p => p.Message.Contains("the node has failed", StringComparison.Ordinal))
        );
        await host.StopAsync();
    }

    private IKeySet<Faulty> StartKeys()
    {
        _world.Application = static node => node.AddKeyedWork<Faulty>("tenant", static work => work.MaxStarting = 1);
        return _world.Start(hosts: 1).Leader.Program.Services.GetRequiredService<IKeySet<Faulty>>();
    }

    private class Basket
    {
        public List<int> Items { get; } = [];

        public int Sum { get; private set; }

        public void Add(int item)
        {
            Items.Add(item);
            Sum += item;
        }
    }

    private sealed class GiftBasket : Basket;

    private sealed class UnreadableException : Exception
    {
        public override string Message => throw new InvalidOperationException();
    }

    private sealed class Faulty(ClaimWorld world, SimulatedMachine host, KeyContext key) : SimulatedService
    {
        public override async Task StartAsync(CancellationToken cancellationToken)
        {
            await Task.Delay(key.Key == "hangs" ? Timeout.InfiniteTimeSpan : TimeSpan.Zero, host.Host.Time, cancellationToken);
            await base.StartAsync(cancellationToken);
            await FailIfAsync("start throws");
        }

        public override Task StopAsync(CancellationToken cancellationToken) => FailIfAsync("stop throws");

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            var run = new TenantRun(key, host, world.Loop.Now, stoppingToken);
            world.Tenants.Add(run);
            await Task.Delay(TimeSpan.FromSeconds(5), host.Host.Time, CancellationToken.None);
            run.StoppedAt = world.Loop.Now;
        }

        private Task FailIfAsync(string name) => key.Key == name ? Task.FromException(new IOException(name)) : Task.CompletedTask;
    }
}
