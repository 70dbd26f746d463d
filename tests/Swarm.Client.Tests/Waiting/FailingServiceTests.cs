// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;
using Swarm.Testing;

namespace Swarm.Client.Tests.Waiting;

/// <summary>Waits for services whose tasks cannot start, on three simulated nodes.</summary>
public sealed class FailingServiceTests
{
    private const string Runtime = "failing";
    private const string Error = "the node's own words";

    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(15);

    private readonly SimulatedCluster _cluster;
    private readonly HashSet<string> _fixedNodes = [];
    private StatusReason _reason = StatusReason.ImageNotFound;

    public FailingServiceTests()
    {
        _cluster = new SimulatedCluster(new() { CreateExecutors = (node, _) => [new FailingExecutor(this, node)] });
        _cluster.Start();
    }

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(StatusReason.ImageNotFound, 1)]
    [InlineData(StatusReason.ImageDenied, 20)]
    [InlineData(StatusReason.CommandNotFound, 1)]
    [InlineData(StatusReason.CommandNotFound, null)]
    public void Wait_ImageOrCommandIsWrong_FailsWithTheErrorAndTheServiceRecoversLater(StatusReason reason, int? replicas)
    {
        _reason = reason;
        Create(replicas is { } count ? ServiceBuilder.Replicated("web", count) : ServiceBuilder.Global("web"));

        SwarmException error = Assert.Throws<SwarmException>(() => Wait());

        Assert.Equal((SwarmErrorCode.FailedPrecondition, ServiceOperations.UnsupportedReason), (error.Code, error.Reason));
        Assert.Contains(Error, error.Message, StringComparison.Ordinal);
        _fixedNodes.UnionWith(_cluster.Nodes.Select(static n => n.Name));
        Assert.Equal(ServicePhase.Converged, Wait().Phase);
    }

    [Fact]
    public void Wait_RestartDelayIsLong_DoesNotWaitForMoreAttempts()
    {
        _reason = StatusReason.CommandNotFound;
        Create(ServiceBuilder.Replicated("web").RestartAlways(delay: TimeSpan.FromMinutes(1)));

        Assert.Equal(ServiceOperations.UnsupportedReason, Assert.Throws<SwarmException>(() => Wait()).Reason);
    }

    [Theory]
    [InlineData(StatusReason.ImageMissing)]
    [InlineData(StatusReason.None)]
    public void Wait_FailureMayBeTransient_KeepsWaiting(StatusReason reason)
    {
        _reason = reason;
        Create(ServiceBuilder.Replicated("web"));

        Assert.Equal(SwarmErrorCode.DeadlineExceeded, Assert.Throws<SwarmException>(() => Wait(3 * Soon)).Code);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void Wait_OnlyOneNodeHasTheImage_Converges(int node)
    {
        _fixedNodes.Add(_cluster.Nodes[node].Name);
        Create(ServiceBuilder.Replicated("web"));

        Assert.Equal(ServicePhase.Converged, Wait().Phase);
    }

    [Fact]
    public void Wait_MoreHostPortReplicasThanNodes_FailsUntilANodeJoins()
    {
        ServiceSpec spec = ServiceBuilder.From(TestWorkload.Service("web", 4)).PublishOnHost(8080, 80);
        _cluster.Call(() => _cluster.Client.Services.CreateAsync(spec, Cancellation));

        Assert.Equal(ServiceOperations.UnsupportedReason, Assert.Throws<SwarmException>(() => Wait()).Reason);

        _cluster.AddWorker();
        Assert.Equal(4UL, Wait().Running);
    }

    private void Create(ServiceBuilder service) =>
        _cluster.Call(() => _cluster.Client.Services.CreateAsync(service.Runtime(Runtime, new Empty()), Cancellation));

    private ServiceProgress Wait(TimeSpan? timeout = null) =>
        _cluster.Call(() => _cluster.Client.Services.WaitAsync("web", new() { Timeout = timeout ?? Soon }, null, Cancellation));

    private sealed class FailingExecutor(FailingServiceTests test, string node) : ExecutorBase(Runtime)
    {
        public override Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken = default) =>
            Task.CompletedTask;

        protected override ITaskController CreateControllerCore(ClusterTask task, ITaskDependencies dependencies) =>
            new FailingController(task, test._fixedNodes.Contains(node) ? null : test._reason);
    }

    // As in Docker, a missing image fails the preparation, and a missing command fails the start.
    private sealed class FailingController(ClusterTask task, StatusReason? reason) : TaskControllerBase(task)
    {
        protected override Task OnPrepareAsync(CancellationToken stop) => FailIf(reason is not (null or StatusReason.CommandNotFound));

        protected override Task OnStartAsync(CancellationToken stop) => FailIf(reason is not null);

        protected override Task OnWaitAsync(CancellationToken stop) => new TaskCompletionSource().Task.WaitAsync(stop);

        protected override Task OnShutdownAsync(CancellationToken stop) => Task.CompletedTask;

        protected override Task OnRemoveAsync(CancellationToken stop) => Task.CompletedTask;

        private Task FailIf(bool fails) =>
            fails ? Task.FromException(new TaskControllerException(Error) { Reason = reason.GetValueOrDefault() }) : Task.CompletedTask;
    }
}
