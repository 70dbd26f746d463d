// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager.Tests.EndToEnd;

/// <summary>Probation and quarantine on a manager without the job feature.</summary>
public sealed class SuspectReplicaTests
{
    [Fact]
    public void Replicas_OfTwoServicesOnOneNode_PassTheirTrialsOneAtATime()
    {
        ManagerWorld world = CreateWorld();
        string[] ids = [AddSuspect(world, "a"), AddSuspect(world, "b")];
        world.JoinedNode();

        world.Until(() => ids.Any(id => IsRunning(world, id)));
        Assert.False(world.Loop.RunUntil(() => ids.All(id => IsRunning(world, id)), TimeSpan.FromSeconds(14)));
        Assert.Single(world.State.All<ClusterTask>(), SuspectNodes.IsOnTrial);

        world.Until(() => ids.All(id => IsRunning(world, id) && GetPhase(world, id) == SuspectPhase.Cleared));
    }

    [Fact]
    public void Replica_Quarantined_IsReleasedWhenTheQuarantineExpires()
    {
        ManagerWorld world = CreateWorld();
        string id = AddSuspect(world, "web", SuspectPhase.Quarantined, CrashPolicy.MaxCrashes);
        world.JoinedNode();

        AssertHeld(world, id, seconds: 14 * 60);

        world.Until(() => IsRunning(world, id) && GetPhase(world, id) == SuspectPhase.Cleared, seconds: 120);
    }

    [Fact]
    public void Replica_WhileAFeatureLoadsOrHasASuspectOnItsNode_Waits()
    {
        var feature = new ReportingFeature { Report = static (_, _) => false };
        ManagerWorld world = CreateWorld(feature);
        string id = AddSuspect(world, "web");
        string nodeId = world.JoinedNode().Id;
        AssertHeld(world, id, seconds: 30);

        feature.Report = (context, nodes) =>
        {
            context.SetTimer("mine", context.Now.AddMilliseconds(100));
            nodes.AddProbation(nodeId, blocksTrials: true);
            return true;
        };
        AssertHeld(world, id, seconds: 30);
        Assert.Contains("mine", feature.FiredTimers);

        feature.Report = static (_, _) => true;
        world.Until(() => IsRunning(world, id), seconds: 15);
    }

    [Fact]
    public void Feature_ThatKeepsWritingACrashRecord_FailsAndHoldsReplicasForOnlyFiveMinutes()
    {
        var cleared = new ReplicaCrashes(SuspectPhase.Cleared, 0, 0, 0, "", "");
        var feature = new ReportingFeature
        {
            Report = (context, _) => context.TryUpdate(tx => tx.Update(cleared.AddTo(tx.All<ClusterTask>().Single()))),
        };
        ManagerWorld world = CreateWorld(feature);
        ulong term = world.Manager.Writer.LeadingTerm;
        string id = AddSuspect(world, "web");
        world.JoinedNode();

        AssertHeld(world, id, seconds: 270);
        Assert.Contains("feature 'reporting'", Assert.Single(world.Manager.ExtensionProblems), StringComparison.Ordinal);

        world.Until(() => IsRunning(world, id));
        Assert.Equal(term, world.Manager.Writer.LeadingTerm);
    }

    [Fact]
    public void Replica_OnTheOnlyManager_WaitsWhileThatManagerIsEphemeral()
    {
        ManagerWorld world = CreateWorld();
        string id = AddSuspect(world, "web");
        FakeNode idle = world.AddNode();
        world.Do(idle.Mailbox, () => idle.JoinAsync(world.Bootstrap.WorkerToken.Text));

        MakeManagerReady(NodeProcesses.EphemeralPeer);
        world.Until(() => world.State.Get<ClusterTask>(id)!.NodeId == world.Bootstrap.Node.NodeId);
        AssertHeld(world, id, seconds: 3);

        MakeManagerReady(NodeProcesses.PersistentPeer);
        world.Until(() => GetPhase(world, id) == SuspectPhase.Probation, seconds: 2);

        void MakeManagerReady(string kind) => Write(world, tx =>
            {
                Node node = tx.Get<Node>(world.Bootstrap.Node.NodeId)!.Clone();
                node.Description = new() { Engine = new() { Labels = { [NodeProcesses.PeerLabel] = kind } } };
                node.Status = new() { State = NodeStatus.Types.State.Ready };
                tx.Update(node);
            });
    }

    private static ManagerWorld CreateWorld(params ManagerFeature[] features) =>
        new(features: [.. SwarmManager.DefaultFeatures.OfType<BuiltInFeature>(), .. features]);

    // No node is ready yet, so the task is still pending when it gets its crash record.
    private static string AddSuspect(
        ManagerWorld world,
        string name,
        SuspectPhase phase = SuspectPhase.Waiting,
        uint count = CrashPolicy.IsolateAfter
    )
    {
        string serviceId = world.CreateService(name, 1).Id;
        world.Until(() => world.State.TasksByService(serviceId).Any());
        string id = world.State.TasksByService(serviceId).Single().Id;
        Write(world, tx =>
        {
            var crashes = new ReplicaCrashes(phase, count, 0, tx.Now.ToDateTimeOffset().ToUnixTimeMilliseconds(), "", "");
            tx.Update(crashes.AddTo(tx.Get<ClusterTask>(id)!.WithDesiredState(TaskState.Ready)));
        });
        return id;
    }

    private static void Write(ManagerWorld world, Action<IStoreTransaction> update) =>
        world.Do(world.Mailbox, () => world.Manager.Writer.SubmitAsync("test", update));

    private static SuspectPhase GetPhase(ManagerWorld world, string id) => ReplicaCrashes.Of(world.State.Get<ClusterTask>(id)!)!.Phase;

    private static bool IsRunning(ManagerWorld world, string id) => world.State.Get<ClusterTask>(id)!.ObservedState() == TaskState.Running;

    private static void AssertHeld(ManagerWorld world, string id, int seconds)
    {
        Assert.False(world.Loop.RunUntil(() => IsRunning(world, id), TimeSpan.FromSeconds(seconds)));
        Assert.True(GetPhase(world, id) is SuspectPhase.Waiting or SuspectPhase.Quarantined);
    }

    private sealed class ReportingFeature : ManagerFeature, ISuspectSource
    {
        public override string Name => "reporting";

        public required Func<IControllerContext, SuspectNodes, bool> Report { get; set; }

        public List<string> FiredTimers { get; } = [];

        public override void Configure(FeatureBuilder builder) => builder.AddController(_ => this);

        public void Initialize(IControllerInitContext context) { }

        public void OnChanged(in StoreChange change, IStoreReader head) { }

        public bool Reconcile(IControllerContext context)
        {
            FiredTimers.AddRange(context.DueTimers);
            return false;
        }

        public bool TryReportSuspects(IControllerContext context, SuspectNodes nodes) => Report(context, nodes);
    }
}
