// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client.Tests.Backup;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Scheduler.Internal;
using Swarm.Testing;

namespace Swarm.Client.Tests.Waiting;

public sealed class WaitTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(1)]
    [InlineData(40)]
    public async Task Waits_FakeClockNeverAdvances_Complete(ulong replicas)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            new TestClusterOptions { Time = new FakeTimeProvider() },
            Cancellation
        );
        using var hang = new CancellationTokenSource(TestLimits.Hang);
        ServiceHandle web = await cluster.Client.Services.CreateAsync(TestWorkload.Service("web", replicas), hang.Token);

        Assert.Equal(replicas, (await web.WaitAsync(cancellationToken: hang.Token)).Running);

        string node = cluster.State.All<ClusterTask>().First().NodeId;
        await cluster.Client.Drains.StartAsync(node, TimeSpan.Zero, hang.Token);
        await cluster.Client.Drains.WaitAsync(node, cancellationToken: hang.Token);
        Assert.DoesNotContain(cluster.State.All<ClusterTask>(), t => t.NodeId == node && t.Status.State == TaskState.Running);

        await cluster.Client.Services.RemoveAsync(web.Id, new ServiceWaitOptions(), hang.Token);
        Assert.Empty(cluster.Workload.Running);
    }

    [Theory]
    [InlineData(TaskState.Failed)]
    [InlineData(TaskState.Rejected)]
    public async Task Wait_OneOfManyTasksFailsUnderAFakeClock_FailsImmediately(TaskState state)
    {
        await using TestManager manager = await TestManager.StartAsync();
        ServiceSpec spec = ServiceBuilder.From(TestObjects.Spec("web", replicas: 40)).NeverRestart();
        Service service = await manager.Client.Services.CreateAsync(spec, Cancellation);
        for (ulong slot = 1; slot <= 40; slot++)
        {
            await manager.PutAsync(TestObjects.Task($"t{slot}", service, slot, TaskState.Starting));
        }

        var calls = new CallCounter();
        var client = new SwarmClient(manager.Invoker.Intercept(calls), new FakeTimeProvider(), Timeout.InfiniteTimeSpan);
        Task wait = client.Services.WaitAsync(service.Id, cancellationToken: Cancellation);
        await Eventually.TrueAsync(() => calls.Count == 6 && calls.LastResponse.IsCompleted);

        await manager.WriteAsync(tx =>
            tx.Update(tx.Get<ClusterTask>("t1")!.WithStatus(new() { State = state }).WithDesiredState(TaskState.Shutdown))
        );

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => wait.WaitAsync(TestLimits.Hang, Cancellation));
        Assert.Equal(SwarmErrorCode.FailedPrecondition, error.Code);
    }

    [Fact]
    public async Task RebalanceWait_FakeClockNeverAdvances_Completes()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.WriteAsync(static tx => RebalanceRequests.Start(tx, [new TaskMove()], maxParallel: 1));
        var calls = new CallCounter();
        var client = new SwarmClient(manager.Invoker.Intercept(calls), new FakeTimeProvider(), Timeout.InfiniteTimeSpan);
        Task<RebalanceStatus> wait = client.Rebalancing.WaitAsync(cancellationToken: Cancellation);
        await Eventually.TrueAsync(() => calls.Count == 3 && calls.LastResponse.IsCompleted);

        await manager.Client.Rebalancing.StopAsync(Cancellation);

        Assert.Equal(RebalanceStatus.Types.State.Stopped, (await wait.WaitAsync(TestLimits.Hang, Cancellation)).State);
    }

    [Fact]
    public void Wait_NothingChanges_MakesNoCallsUntilTheResync()
    {
        var world = new BlockedService();
        Task wait = world.BeginWait();
        world.Cluster.Loop.RunFor(SetupCheck.Delay);
        int before = world.Calls.Count;

        world.Cluster.Loop.RunFor(WaitCache.ResyncInterval - (2 * Second));

        Assert.False(wait.IsCompleted);
        Assert.Equal(before, world.Calls.Count);
    }

    [Fact]
    public void Wait_ManyTasksStartOneByOne_BatchesReportsAndReadsOnlyToConfirm()
    {
        var world = new BlockedService(replicas: 200);
        Task wait = world.BeginWait();
        int before = world.Calls.Count;

        foreach (string id in world.Cluster.State.All<ClusterTask>().Select(static t => t.Id).ToList())
        {
            world.MarkRunning(id);
        }

        world.Finish(wait, Second);
        Assert.Equal(before + 2, world.Calls.Count);
        Assert.InRange(world.Reports, 3, 50);
    }

    [Theory]
    [InlineData(0, false, int.MaxValue)]
    [InlineData(1, true, int.MaxValue)]
    [InlineData(2, false, 1)]
    public void Wait_WatchFails_BacksOffAndCompletes(int messages, bool quietly, int streams)
    {
        var world = new BlockedService(fault: new InterruptingInterceptor(messages, quietly, streams));
        Task wait = world.BeginWait();
        world.Cluster.Loop.RunFor(10 * Second);
        Assert.InRange(world.Calls.Count, 1, 60);

        world.Unblock();

        world.Finish(wait, 5 * Second);
    }

    [Fact]
    public void Wait_WatchIsSilent_CompletesAfterTheResync()
    {
        var world = new BlockedService();
        world.Calls.SilencesWatches = true;
        Task wait = world.BeginWait();

        world.Unblock();

        world.Finish(wait, WaitCache.ResyncInterval);
    }

    [Fact]
    public void Wait_ManagerRestartsWhileIdle_Reconnects()
    {
        var world = new BlockedService();
        Task wait = world.BeginWait();
        world.Cluster.Loop.RunFor(SetupCheck.Delay);

        world.Calls.IsUnreachable = true;
        world.Cluster.Loop.RunFor(WaitCache.ResyncInterval + (5 * Second));
        world.Calls.IsUnreachable = false;
        world.Unblock();

        world.Finish(wait, 5 * Second);
    }

    [Fact]
    public void Wait_MoreWaitsThanWatches_AllCompleteAndReleaseTheirWatches()
    {
        var world = new BlockedService();
        Task[] waits = world.BeginWaits(WaitCache.MaxWatches + 2, Cancellation);
        Assert.Equal(WaitCache.MaxWatches, world.Calls.Watches);

        world.Unblock();
        Assert.All(waits, wait => world.Finish(wait, 5 * Second));

        int before = world.Calls.Watches;
        world.Cluster.Call(() => world.Client.Services.WaitAsync("web", new() { StableFor = Second }, null, Cancellation));
        Assert.Equal(before + 1, world.Calls.Watches);
    }

    [Fact]
    public void Wait_ServiceIsRemoved_FailsImmediately()
    {
        var world = new BlockedService();
        Task wait = world.BeginWait();

        world.Cluster.Call(() => world.Cluster.Client.Services.RemoveAsync("web", Cancellation));

        Assert.Equal(SwarmErrorCode.NotFound, Assert.Throws<SwarmException>(() => world.Finish(wait, Second)).Code);
    }

    [Fact]
    public void Wait_CanceledWhileIdle_StopsImmediately()
    {
        var world = new BlockedService();
        using var cancel = new CancellationTokenSource();
        Task wait = world.BeginWaits(1, cancel.Token)[0];

        cancel.Cancel();

        Assert.ThrowsAny<OperationCanceledException>(() => world.Finish(wait, Second));
    }

    /// <summary>A simulated cluster with a service whose constraint no node satisfies.</summary>
    private sealed class BlockedService : IProgress<ServiceProgress>
    {
        private readonly Mailbox _user;

        public BlockedService(ulong replicas = 1, Interceptor? fault = null)
        {
            Cluster.Start();
            _user = Cluster.Loop.AddHost("user").Create("user");
            CallInvoker invoker = Cluster.Client.Invoker.Intercept(Calls);
            Client = new SwarmClient(fault is null ? invoker : invoker.Intercept(fault), _user.Time);
            ServiceSpec spec = ServiceBuilder.From(TestWorkload.Service("web", replicas)).Constraint("node.labels.ready==true");
            Cluster.Call(() => Cluster.Client.Services.CreateAsync(spec, Cancellation));
        }

        public SimulatedCluster Cluster { get; } = new(new SimulatedClusterOptions { Workers = 0 });

        public CallCounter Calls { get; } = new();

        public SwarmClient Client { get; }

        public int Reports { get; private set; }

        public void Report(ServiceProgress value) => Reports++;

        public Task BeginWait() => BeginWaits(1, Cancellation)[0];

        public Task[] BeginWaits(int count, CancellationToken token)
        {
            Task[] waits =
            [
                .. Enumerable.Range(0, count).Select(_ => _user.RunAsync(() => Client.Services.WaitAsync("web", null, this, token))),
            ];
            Cluster.Loop.RunFor(Second);
            return waits;
        }

        public void Unblock() =>
            Cluster.Call(() =>
                Cluster.Client.Nodes.UpdateAsync(
                    Cluster.Manager.Node!.NodeId,
                    static spec => spec.Annotations = new Annotations { Labels = { ["ready"] = "true" } },
                    Cancellation
                )
            );

        public void MarkRunning(string id) =>
            Cluster.Call(() =>
                Cluster.Manager.Node!.Manager!.Writer.SubmitAsync(
                    "test",
                    tx => tx.Update(tx.Get<ClusterTask>(id)!.WithStatus(new() { State = TaskState.Running })),
                    Cancellation
                )
            );

        public void Finish(Task wait, TimeSpan limit)
        {
            Assert.True(Cluster.Loop.RunUntil(() => wait.IsCompleted, limit), "The wait did not complete.");
            wait.GetAwaiter().GetResult();
        }
    }

    private sealed class CallCounter : Interceptor
    {
        public int Count { get; private set; }

        public int Watches { get; private set; }

        public Task LastResponse { get; private set; } = Task.CompletedTask;

        public bool IsUnreachable { get; set; }

        public bool SilencesWatches { get; set; }

        public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
            TRequest request,
            ClientInterceptorContext<TRequest, TResponse> context,
            AsyncUnaryCallContinuation<TRequest, TResponse> continuation
        )
        {
            if (IsUnreachable)
            {
                throw NotConnectedException.Mark(new SwarmException(SwarmErrorCode.Unavailable, "connection refused"));
            }

            AsyncUnaryCall<TResponse> call = continuation(request, context);
            LastResponse = call.ResponseAsync;
            Count++;
            return call;
        }

        public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
            TRequest request,
            ClientInterceptorContext<TRequest, TResponse> context,
            AsyncServerStreamingCallContinuation<TRequest, TResponse> continuation
        )
        {
            Count++;
            Watches++;
            if (SilencesWatches && request is WatchRequest watch)
            {
                watch.Entries.Clear();
                watch.Entries.Add(WaitCache.Entry("volume"));
            }

            return continuation(request, context);
        }
    }
}
