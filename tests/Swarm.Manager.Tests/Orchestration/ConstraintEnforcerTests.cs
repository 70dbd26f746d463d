// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.Orchestration.Support;
using Availability = Swarm.Api.NodeSpec.Types.Availability;
using Condition = Swarm.Api.RestartPolicy.Types.RestartCondition;

namespace Swarm.Manager.Tests.Orchestration;

public sealed class ConstraintEnforcerTests : IAsyncDisposable
{
    private readonly World _world = new();

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Fact]
    public void LabelRemoved_TaskIsRejectedAndMoves()
    {
        string id = StartZoned();
        string old = _world.MustRunIn(id, 1).Id;
        _world.SetLabel("n2", "zone", "a");
        _world.SetLabel("n1", "zone", "none");
        _world.Advance(10);

        Assert.Equal("n2", Assert.Single(_world.Running(id)).NodeId);
        Assert.Equal((TaskState.Rejected, TaskState.Shutdown), (_world.Get(old).ObservedState(), _world.Get(old).DesiredState));
        Assert.Equal("assigned node no longer meets constraints", _world.Get(old).Status.Err);
    }

    [Fact]
    public void LabelRemovedEverywhere_TaskStops_AndWaitsForANode()
    {
        string id = StartZoned();
        _world.SetLabel("n1", "zone", "none");
        _world.Advance(10);

        Assert.Empty(_world.Running(id));
        Assert.Equal(TaskState.Pending, _world.MustRunIn(id, 1).ObservedState());
    }

    [Fact]
    public void NodeReserved_OtherTasksLeave_UntilItIsReleased()
    {
        _world.AddNodes(1);
        string id = _world.CreateService(TestSpecs.Replicated("web", 1));
        _world.RunAgents();
        _world.SetLabel("n1", ReservedNodes.Label, "untrusted");
        _world.Advance(10);

        Assert.Empty(_world.Running(id));
        string reason = _world.MustRunIn(id, 1).Status.Err;
        Assert.True(reason.Contains("reserved for 'untrusted' on 1 node", StringComparison.Ordinal), reason);

        _world.SetLabel("n1", ReservedNodes.Label, "");
        _world.Advance(10);
        Assert.Single(_world.Running(id));
    }

    [Fact]
    public void LabelChanges_AreNotRestartAttempts()
    {
        string id = StartZoned();
        for (int i = 0; i < 4; i++)
        {
            _world.SetLabel($"n{2 - (i % 2)}", "zone", "a");
            _world.SetLabel($"n{1 + (i % 2)}", "zone", "none");
            _world.Advance(10);
        }

        Assert.Equal("n1", Assert.Single(_world.Running(id)).NodeId);
    }

    [Fact]
    public void OtherLabelChanged_TaskStays()
    {
        string id = StartZoned();
        string task = _world.MustRunIn(id, 1).Id;
        _world.ChangeNode("n1", static n =>
            n.WithSpec(
                n.Spec.WithAnnotations(
                    n.Spec.Annotations.WithLabels(new Dictionary<string, string>(StringComparer.Ordinal) { ["zone"] = "a", ["rack"] = "7" })
                )
            )
        );
        _world.Advance(10);

        Assert.Equal(task, Assert.Single(_world.Running(id)).Id);
    }

    [Fact]
    public void NewConstraint_UpdateIsPaused_NewLeaderKeepsTheOldTask()
    {
        string id = StartZoned();
        string task = _world.MustRunIn(id, 1).Id;
        _world.UpdateService(id, static s => s.WithTask(s.Task.WithPlacement(new Placement { Constraints = { "node.labels.zone==b" } })));
        _world.Advance(10);
        Assert.Equal(UpdateStatus.Types.UpdateState.Paused, _world.Service(id).UpdateStatus.State);

        _world.StartNewTerm();
        _world.Advance(10);

        Assert.Equal(task, Assert.Single(_world.Running(id)).Id);
    }

    [Fact]
    public void NodeHasLessMemory_NewestTasksMove()
    {
        _world.AddNode("n1");
        string first = CreateReserved("first");
        _world.Advance(1);
        string second = CreateReserved("second");
        _world.Advance(1);
        _world.AddNode("n2");
        _world.ChangeNode("n1", static n =>
            n.WithDescription(n.Description.WithResources(new Resources { NanoCpus = 4_000_000_000, MemoryBytes = 4L << 30 }))
        );
        _world.Advance(10);

        Assert.Equal("n1", Assert.Single(_world.Running(first)).NodeId);
        Assert.Equal("n2", Assert.Single(_world.Running(second)).NodeId);
    }

    [Fact]
    public void NodeCannotStartTheTask_TaskMovesOnce()
    {
        _world.AddNode("n1");
        string id = _world.CreateService(TestSpecs.Replicated("web", 1, static s => s.Restart(Condition.Any, delay: 5, attempts: 1)));
        _world.AddNode("n2");

        string first = Wait(id, "n1");
        Assert.Equal(
            (TaskState.Rejected, "assigned node cannot start the task right now"),
            (_world.Get(first).ObservedState(), _world.Get(first).Status.Err)
        );
        string second = Wait(id, "n2");
        Assert.Equal(TaskState.Assigned, _world.Get(second).ObservedState());
        _world.Advance(10);

        Assert.Equal(second, Assert.Single(_world.Running(id)).Id);
        Assert.Equal(2, _world.Tasks(id).Count);
    }

    [Theory]
    [InlineData(Condition.None, 5, Availability.Active)]
    [InlineData(Condition.Any, 1, Availability.Active)]
    [InlineData(Condition.Any, 5, Availability.Pause)]
    public void NodeCannotStartTheTask_NoReplacementIsPossible_TaskWaits(Condition restart, long history, Availability other)
    {
        _world.Do(tx =>
            tx.Update(
                tx.Get<Cluster>(World.Cluster)!
                    .WithSpec(
                        new ClusterSpec
                        {
                            Annotations = new Annotations { Name = SwarmDefaults.ClusterName },
                            Orchestration = new OrchestrationConfig { TaskHistoryRetentionLimit = history },
                        }
                    )
            )
        );
        _world.AddNode("n1");
        string id = _world.CreateService(TestSpecs.Replicated("web", 1, s => s.Restart(restart, delay: 5, attempts: 0)));
        _world.AddNode("n2");
        _world.SetAvailability("n2", other);

        Assert.Equal(TaskState.Assigned, _world.Get(Wait(id, "n1")).ObservedState());
    }

    // The node reports that it cannot proceed with the service's task.
    private string Wait(string id, string node)
    {
        ClusterTask task = _world.MustRunIn(id, 1);
        Assert.Equal((node, TaskState.Assigned), (task.NodeId, task.ObservedState()));
        _world.Do(tx => tx.Update(task.WithStatus(task.Status.WithErr("disk is full"))));
        Assert.Equal(task.Id, _world.MustRunIn(id, 1).Id); // The scheduler would choose the same node again.
        _world.ChangeNode(node, static n =>
            n.WithDescription(n.Description.WithEngine(new EngineDescription { Labels = { [NodeProblems.Label] = "disk is full" } }))
        );
        return task.Id;
    }

    private string StartZoned()
    {
        _world.AddNodes(2);
        _world.SetLabel("n1", "zone", "a");
        string id = _world.CreateService(TestSpecs.Replicated("web", 1, static s =>
            {
                s.Constrain("node.labels.zone==a");
                s.Restart(Condition.Any, delay: 5, attempts: 1);
            }));
        _world.RunAgents();
        Assert.Equal("n1", Assert.Single(_world.Running(id)).NodeId);
        return id;
    }

    private string CreateReserved(string name) =>
        _world.CreateService(
            TestSpecs.Replicated(name, 1, static s =>
                s.Task.Resources = new ResourceRequirements { Reservations = new Resources { MemoryBytes = 3L << 30 } }
            )
        );
}
