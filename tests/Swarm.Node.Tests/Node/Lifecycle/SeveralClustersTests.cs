// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Runtime;

namespace Swarm.Hosting.Tests;

/// <summary>
/// Tests a node that leaves one cluster and joins another in the same process, and a node that waits to be told what to do.
/// </summary>
public sealed class SeveralClustersTests : IDisposable
{
    private readonly NodeWorld _world = new();

    public void Dispose() => _world.Dispose();

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public void Worker_Leaves_AndJoinsAgainInTheSameProcess_AsAnotherNode() =>
        _world.Run(async () =>
        {
            SimulatedMachine machineA = _world.AddMachine("a");
            SimulatedMachine machineB = _world.AddMachine("b");
            SwarmNode a = await _world.StartAsync(machineA);
            SwarmNode b = await _world.JoinAsync(machineB, a, machineA, NodeRole.Worker);
            string before = b.NodeId;

            await b.LeaveAsync(cancellationToken: Cancellation);
            Assert.Equal((SwarmNodeState.NoCluster, ""), (b.Status.State, b.NodeId));
            await b.JoinAsync(machineA.Endpoint, Token(a, NodeRole.Manager), Cancellation);

            Assert.Equal((SwarmNodeState.Manager, a.ClusterId), (b.Status.State, b.ClusterId));
            Assert.NotEqual(before, b.NodeId);
            await _world.WaitUntilAsync("both know each other", () =>
                NodeWorld.MemberOf(b, a) is not null && NodeWorld.MemberOf(a, b) is not null
            );
        });

    [Fact]
    public void Worker_JoinsAgain_UsesNoConnectionWithItsFormerIdentity() =>
        _world.Run(async () =>
        {
            SimulatedMachine machine = _world.AddMachine("a");
            SwarmNode a = await _world.StartAsync(machine);
            SwarmNode b = await _world.JoinAsync(_world.AddMachine("b"), a, machine, NodeRole.Worker);
            await using IRpcConnection connection = b.Lifecycle.Router.Connect(failures: 0, isCritical: false);
            Assert.False(b.Lifecycle.Router.IsOutdated(connection));

            await b.LeaveAsync(cancellationToken: Cancellation);
            await b.JoinAsync(machine.Endpoint, Token(a, NodeRole.Worker), Cancellation);

            Assert.True(b.Lifecycle.Router.IsOutdated(connection));
        });

    [Fact]
    public void NodeWithoutACluster_WaitsForCalls_AndCreatesOneClusterAfterAnother() =>
        _world.Run(async () =>
        {
            SimulatedMachine machine = _world.AddMachine("a");
            SwarmNode node = await _world.StartAsync(machine, o => o.Cluster.IsOptional = true);
            Assert.Equal((SwarmNodeState.NoCluster, ""), (node.Status.State, node.ClusterId));

            var clusters = new HashSet<string>();
            for (int i = 0; i < 3; i++)
            {
                await node.CreateClusterAsync(Cancellation);
                Assert.True(clusters.Add(node.ClusterId));
                Assert.Single(await node.Client.Nodes.ListAsync(cancellationToken: Cancellation));
                await Assert.ThrowsAsync<SwarmException>(() => node.CreateClusterAsync(Cancellation));
                await node.LeaveAsync(force: true, Cancellation);
            }

            Assert.Empty(machine.Directory.ManagerFiles);
        });

    // The next cluster knows nothing about the previous cluster's containers.
    [Fact]
    public void Leave_RemovesTheWorkOfAllTasks_EvenIfAnExecutorFails() =>
        _world.Run(async () =>
        {
            var executors = new WorkRemover[] { new("first"), new("second") };
            _world.Executors = host => [new InProcessExecutor(host), .. executors];
            SwarmNode node = await _world.StartAsync(_world.AddMachine("a"), o => o.Cluster.IsOptional = true);
            await node.CreateClusterAsync(Cancellation);
            await _world.WaitUntilAsync("the first assignments", () => executors.All(static e => e.Removals == 1));
            executors[0].Error = new SwarmException(SwarmErrorCode.Internal, "broken");

            await node.LeaveAsync(force: true, Cancellation);

            Assert.All(executors, static e => Assert.Equal(2, e.Removals));
            Assert.Equal(SwarmNodeState.NoCluster, node.Status.State);
        });

    [Fact]
    public void JoinFails_TheNodeStaysWithoutACluster_AndTheNextAttemptSucceeds() =>
        _world.Run(async () =>
        {
            SimulatedMachine machineA = _world.AddMachine("a");
            SimulatedMachine machineB = _world.AddMachine("b");
            SwarmNode a = await _world.StartAsync(machineA);
            SwarmNode b = await _world.StartAsync(machineB, o => o.Cluster.IsOptional = true);
            JoinToken other = ClusterCa.Create(TestIssuer.Instance, _world.Time.GetUtcNow()).CreateToken();

            await Assert.ThrowsAsync<SwarmException>(() => b.JoinAsync(machineA.Endpoint, other.Text, Cancellation));
            Assert.Equal(SwarmNodeState.NoCluster, b.Status.State);
            await b.JoinAsync(machineA.Endpoint, Token(a, NodeRole.Worker), Cancellation);

            Assert.Equal(SwarmNodeState.Worker, b.Status.State);
        });

    [Fact]
    public void LockedManager_StartsLocked_AndContinuesWithTheRightKeyOnly() =>
        _world.Run(async () =>
        {
            SimulatedMachine machine = _world.AddMachine("a");
            SwarmNode node = await _world.StartAsync(machine, o => o.NewCluster.AutoLock = true);
            string key = ClusterKeys.Find(node.Manager!.Writer.Committed.All<Cluster>().Single())!.Text;
            await _world.WaitUntilAsync("the keys are encrypted", () => IsLocked(machine));
            await node.DisposeAsync();

            node = await _world.StartAsync(machine, o => o.Cluster.IsOptional = true);
            Assert.Equal(SwarmNodeState.Locked, node.Status.State);
            Assert.Contains("locked", node.Status.StateReason, StringComparison.Ordinal);
            string wrong = UnlockKey.Create(TestIssuer.Instance).Text;
            await Assert.ThrowsAsync<SwarmException>(() => node.UnlockAsync(wrong, Cancellation));
            Assert.Equal(SwarmNodeState.Locked, node.Status.State);

            await node.UnlockAsync(key, Cancellation);

            Assert.Equal((SwarmNodeState.Manager, ""), (node.Status.State, node.Status.StateReason));
            await _world.WaitUntilAsync("it leads", () => node.Status.HasLeader);
        });

    private static string Token(SwarmNode manager, NodeRole role)
    {
        JoinTokens tokens = manager.Manager!.Writer.Committed.All<Cluster>().Single().RootCa.JoinTokens;
        return role == NodeRole.Manager ? tokens.Manager : tokens.Worker;
    }

    private static bool IsLocked(SimulatedMachine machine)
    {
        try
        {
            ManagerKeys.Inspect(MachineDirectory.Path, null, machine.Directory.Disk)?.Dispose();
            return false;
        }
        catch (ManagerLockedException)
        {
            return true;
        }
    }

    private sealed class WorkRemover(string name) : ExecutorBase(name)
    {
        public int Removals { get; private set; }

        public Exception? Error { get; set; }

        public override Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken = default)
        {
            Assert.Empty(knownTaskIds);
            Removals++;
            return Error is null ? Task.CompletedTask : Task.FromException(Error);
        }

        protected override ITaskController CreateControllerCore(ClusterTask task, ITaskDependencies dependencies) =>
            throw new NotSupportedException("this executor gets no tasks");
    }
}
