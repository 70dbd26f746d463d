// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.ControlApi;
using Swarm.Manager.Tests.Orchestration.Support;
using static Swarm.Manager.Tests.Orchestration.Support.TestSpecs;
using Availability = Swarm.Api.NodeSpec.Types.Availability;
using FailureAction = Swarm.Api.UpdateConfig.Types.FailureAction;
using State = Swarm.Api.UpdateStatus.Types.UpdateState;

namespace Swarm.Manager.Tests.Orchestration;

public sealed class CanaryTests : IAsyncDisposable
{
    private const string Web = "svc-web";

    private readonly World _world = new(new OrchestrationOptions { Admission = World.Admission })
    {
        OnRun = static t => t.Spec.Container.Image == "bad" ? TaskState.Failed : TaskState.Running,
    };

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Fact]
    public void Update_ReplacesTheCanaries_AndWaitsForThePromotion()
    {
        Start(_world, canaries: 2);
        Release("new");
        _world.StartNewTerm();
        AssertWaits("new new old old");
        Promote();
        Promote();
        _world.StartNewTerm();
        _world.Edit(Web, static s => s.Replicated.Replicas = 5);
        AssertEnds(State.Completed, "new new new new new");
    }

    [Fact]
    public void Rollback_AfterTheServiceWasScaled_ReturnsToTheOldSpec()
    {
        Start(_world);
        Release("new");
        _world.Edit(Web, static s => s.Replicated.Replicas = 6);
        AssertWaits("new old old old old old");
        _world.RollBack(Web);
        AssertEnds(State.RollbackCompleted, "old old old old old old");
    }

    [Fact]
    public void Rollback_AfterTheRangeWasChangedTwice_KeepsTheAutoscaling()
    {
        Start(_world);
        SetRange("2..2");
        Promote();
        AssertEnds(State.Completed, "old old");
        SetRange("1..4");
        Release("new");
        SetRange("5..8");
        SetRange("1..4");
        _world.Do(static tx =>
        {
            Service service = tx.Get<Service>(Web)!;
            World.Admission.Write(tx, new SpecRequest(SpecCause.Scaling, service, ScaledReplicas.WithChosen(service.Spec, 3)));
        });

        _world.RollBack(Web);

        Assert.Equal((1, 4), ScaledReplicas.FindRange(_world.View.Get<Service>(Web)!.Spec));
        AssertEnds(State.RollbackCompleted, "old old old");

        void SetRange(string range) => _world.Edit(Web, s =>
            {
                s.Annotations.Labels["swarm.scale.replicas"] = range;
                s.Endpoint = new EndpointSpec { Ports = { new PortConfig { TargetPort = 80 } } };
            });
    }

    [Fact]
    public void Rollback_IsRepeated_DoesNotSpreadTheRejectedSpec()
    {
        Start(_world);
        Release("new");
        _world.RollBack(Web);
        _world.Advance(20);
        _world.RollBack(Web);
        AssertEnds(State.RollbackCompleted, "old old old old");
    }

    [Fact]
    public void OldTask_Crashes_KeepsItsSpec()
    {
        Start(_world);
        Release("new");
        _world.Report(_world.MustRunIn(Web, 3).Id, TaskState.Failed);
        AssertWaits("new old old old");
    }

    // nomad#17842 and #25726: a drain corrupted the canaries. nomad#8671: lost tasks were not replaced.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void NodeOfTheCanary_IsDrainedOrLostMuchLater_EachSlotKeepsItsSpec(bool isDrained)
    {
        Start(_world);
        Release("new");
        _world.Advance(1_000);
        string node = _world.MustRunIn(Web, 1).NodeId;
        if (isDrained)
        {
            _world.Drain(node);
        }
        else
        {
            _world.TakeDown(node);
            _world.RemoveNode(node);
        }

        AssertWaits("new old old old");
        Promote();
        AssertEnds(State.Completed, "new new new new");
    }

    [Fact]
    public void NodeOfAReplacedCanary_ReturnsAndReportsItAsFailed_TheUpdateWaits()
    {
        Start(_world, onFailure: FailureAction.Rollback);
        Release("new");
        ClusterTask lost = _world.MustRunIn(Web, 1);
        _world.TakeDown(lost.NodeId);
        _world.Advance(20);
        _world.BringBack(lost.NodeId);
        _world.Report(lost.Id, TaskState.Failed);
        AssertWaits("new old old old");
    }

    // nomad#19643: the replica count was not restored.
    [Fact]
    public void Canary_FailsLongAfterItsStart_TheUpdateRollsBack()
    {
        Start(_world, onFailure: FailureAction.Rollback);
        _world.Edit(Web, static s =>
        {
            s.Task.Container.Image = "new";
            s.Replicated.Replicas = 3;
            s.Update.MaxFailureRatio = 0.5f;
        });
        AssertWaits("new old old");
        _world.Report(_world.MustRunIn(Web, 1).Id, TaskState.Failed);
        AssertEnds(State.RollbackCompleted, "old old old old");
    }

    // nomad#6864: healthy tasks stopped while the new ones failed.
    [Fact]
    public void Canary_Fails_ACorrectionReplacesItAndARollbackSkipsIt()
    {
        Start(_world);
        Release("bad");
        _world.Report(_world.MustRunIn(Web, 3).Id, TaskState.Failed);
        AssertEnds(State.Paused, "old old old");
        SpecRule rule = RevisionService.Promotable;
        _world.Do(tx => rule.Rejects(() => RevisionService.Promote(tx, tx.Get<Service>(Web)!)));
        Release("new");
        AssertWaits("new old old old");
        _world.RollBack(Web);
        AssertEnds(State.RollbackCompleted, "old old old old");
    }

    // nomad#6407 and #6936: a canary's replacement was not itself a canary.
    [Fact]
    public void PromoteAfter_ATolerableFailure_StartsTheTimeAgain()
    {
        Start(_world, promoteAfter: 100, onFailure: FailureAction.Continue);
        Release("new");
        _world.Advance(60);
        _world.Report(_world.MustRunIn(Web, 1).Id, TaskState.Failed);
        _world.Advance(70);
        AssertWaits("new old old old");
        _world.Advance(20);
        AssertEnds(State.Completed, "new new new new");
    }

    // nomad#20308: a canary that had waited for a node was never promoted.
    [Fact]
    public void PromoteAfter_TheCanaryWaitsForANode_CountsFromItsStart()
    {
        Start(_world, promoteAfter: 30);
        _world.SetAvailability("n1", Availability.Pause);
        _world.SetAvailability("n2", Availability.Pause);
        _world.Edit(Web, static s => s.Update.Order = UpdateConfig.Types.UpdateOrder.StartFirst);
        Release("new");
        _world.AddNode("n3");
        AssertWaits("new old old old");
        AssertEnds(State.Completed, "new new new new");
    }

    [Fact]
    public void SecondUpdate_IsRejected_UnlessItHasTheOldSpec()
    {
        Start(_world, canaries: 2);
        Release("new");
        Service service = _world.Service(Web);
        SwarmException error = Assert.Throws<SwarmException>(() => Canaries.Check(service.Spec.WithImage("newer"), service));
        Assert.Contains("swarmctl service promote web", error.Message, StringComparison.Ordinal);
        Release("old");
        AssertEnds(State.Completed, "old old old old");
    }

    [Fact]
    public void MoreCanariesThanReplicas_RejectsAnUpdateButNoScaling()
    {
        Start(_world, canaries: 2);
        _world.Edit(Web, static s => s.Replicated.Replicas = 1);
        Service service = _world.Service(Web);
        SwarmException error = Assert.Throws<SwarmException>(() => Canaries.Check(service.Spec.WithImage("new"), service));
        Assert.Contains("more canaries (2) than replicas (1)", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void GlobalService_ANodeJoins_GetsTheOldSpec()
    {
        _world.AddNodes(2);
        _world.CreateService(Global("web", static s => new ServiceBuilder(s).Canary(1)).WithImage("old"));
        _world.Advance(1);
        Release("new");
        _world.AddNode("n3");
        AssertWaits("new old old");
    }

    [Fact]
    public void GlobalService_GetsAConstraint_TheOtherTasksStopAfterThePromotion()
    {
        _world.AddNodes(3);
        _world.CreateService(Global("web", static s => new ServiceBuilder(s).Canary(1)).WithImage("old"));
        _world.Advance(1);
        _world.Edit(Web, static s =>
        {
            s.Task.Container.Image = "new";
            new ServiceBuilder(s).Constraint("node.id==n1");
        });
        AssertWaits("new old old");
        _world.Report(_world.Running(Web).First(static t => t.NodeId == "n2").Id, TaskState.Failed);
        AssertWaits("new old old");
        Promote();
        AssertEnds(State.Completed, "new");
    }

    [Fact]
    public void OldTask_HasAConstraintThatWasRemoved_CanMove()
    {
        Start(_world, canaries: 0);
        _world.Edit(Web, static s => new ServiceBuilder(s).Constraint("node.id==n1"));
        _world.Advance(20);
        _world.Edit(Web, static s =>
        {
            s.Task.Placement = null;
            new ServiceBuilder(s).Canary(1);
        });
        Release("new");
        _world.Drain("n1");
        AssertWaits("new old old old");
        Assert.All(_world.Running(Web), static t => Assert.Equal("n2", t.NodeId));
    }

    [Theory]
    [InlineData(0, "bad", State.RollbackCompleted, "old")]
    [InlineData(1, "bad", State.RollbackCompleted, "old")]
    [InlineData(0, "new", State.Completed, "new")]
    [InlineData(1, "new", State.Updating, "new")]
    public void ServiceAtZero_IsUpdated_OneTaskTestsTheSpec(int canaries, string image, State end, string running)
    {
        Start(_world, canaries, onFailure: FailureAction.Rollback);
        _world.UpdateService(Web, static s =>
        {
            ServiceSpec asleep = ScaledReplicas.WithChosen(s, 0);
            asleep.Annotations.Labels["swarm.scale.replicas"] = "0..4";
            asleep.Endpoint = new EndpointSpec { Ports = { new PortConfig { TargetPort = 80 } } };
            return asleep;
        });
        _world.Advance(5);
        _world.Edit(Web, s => s.Task.Container.Image = image);
        _world.StartNewTerm();
        AssertEnds(end, running);
    }

    [Fact]
    public void ServiceThatAUserHasStopped_IsUpdated_StartsNoTask()
    {
        Start(_world);
        _world.Edit(Web, static s => s.Replicated.Replicas = 0);
        Release("new");
        Assert.Empty(_world.Tasks(Web));
    }

    [Fact]
    public Task Leader_IsKilledAfterEachStep_OnlyTheCanariesAreReplaced() =>
        new LeaderKills
        {
            Before = static world => Start(world, canaries: 2),
            Command = static world => world.Edit(Web, static s => s.Task.Container.Image = "new"),
            Seconds = 20,
        }.RunAsync(
            static (world, where) => Assert.True(world.Service(Web).HasWaitingCanaries() && Images(world) == "new new old old", where)
        );

    private static void Start(World world, int canaries = 1, int promoteAfter = 0, FailureAction onFailure = FailureAction.Pause)
    {
        world.AddNodes(2);
        world.CreateService(Replicated("web", 4, s =>
            {
                s.Task.Container.Image = "old";
                s.Update = new UpdateConfig { Parallelism = 0, FailureAction = onFailure };
                new ServiceBuilder(s).Canary(canaries, TimeSpan.FromSeconds(promoteAfter));
            }));
        world.Advance(1);
    }

    private static string Images(World world) => string.Join(' ', world.Running(Web).Select(static t => t.Spec.Container.Image));

    private void Release(string image)
    {
        _world.Edit(Web, s => s.Task.Container.Image = image);
        _world.Advance(20);
    }

    private void Promote() => _world.Do(static tx => RevisionService.Promote(tx, tx.Get<Service>(Web)!));

    private void AssertWaits(string images)
    {
        AssertEnds(State.Updating, images);
        Assert.True(_world.Service(Web).HasWaitingCanaries());
    }

    private void AssertEnds(State state, string images)
    {
        _world.Advance(20);
        Assert.Equal((state, images), (_world.Service(Web).UpdateStatus.State, Images(_world)));
    }
}
