// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.Orchestration.Support;
using MountType = Swarm.Api.Mount.Types.Type;
using State = Swarm.Api.Ext.RebalanceStatus.Types.State;

namespace Swarm.Manager.Tests.Orchestration;

/// <summary>Tests moving running tasks to other nodes on request.</summary>
public sealed class RebalanceTests : IAsyncDisposable
{
    private readonly World _world = new();

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Fact]
    public void NewNode_WithoutARequest_GetsNoRunningTask()
    {
        string id = StartOnTwoNodes(6);
        _world.Advance(600);

        Assert.DoesNotContain(_world.Running(id), static t => t.NodeId == "n3");
        Assert.Equal(State.None, Status.State);
    }

    [Fact]
    public void Plan_ShowsTheGain_AndMovesNothing()
    {
        StartOnTwoNodes(6);
        int writes = _world.Writes;

        RebalancePlan plan = Plan();

        Assert.Equal(2, plan.Moves.Count);
        Assert.Equal([("n1", 3u, 2u), ("n2", 3u, 2u), ("n3", 0u, 2u)], plan.Nodes.Select(static n => (n.NodeId, n.Before, n.After)));
        Assert.Equal(writes, _world.Writes);
    }

    [Fact]
    public void Start_MovesOneTaskAtATime_AndStopsItOnlyWhenTheNewTaskRuns()
    {
        string id = StartOnTwoNodes(6);
        _world.OnRun = static t => t.NodeId == "n3" ? TaskState.Starting : TaskState.Running;
        Start(Plan());
        _world.Advance(30);

        ClusterTask starting = Assert.Single(_world.MustRun(id), static t => t.NodeId == "n3");
        Assert.Equal(6, _world.Running(id).Count);
        Assert.Contains(_world.Running(id), t => t.Slot == starting.Slot);
        Assert.Single(Status.InProgress);

        _world.OnRun = static _ => TaskState.Running;
        _world.Advance(5);

        Assert.Equal([2, 2, 2], _world.Running(id).GroupBy(static t => t.NodeId).Select(static g => g.Count()));
        Assert.Equal(6, _world.MustRun(id).Count);
        Assert.Equal((State.Completed, 2u, 0u), (Status.State, Status.Moved, Status.Skipped));
        Assert.Empty(Plan().Moves);
    }

    [Fact]
    public void Start_NewTaskFails_KeepsTheOldTaskAndStopsTheOtherMoves()
    {
        string id = StartOnTwoNodes(6);
        string[] before = [.. _world.Running(id).Select(static t => t.Id)];
        _world.OnRun = static t => t.NodeId == "n3" ? TaskState.Failed : TaskState.Running;
        Start(Plan());
        _world.Advance(60);

        Assert.Equal(before, _world.Running(id).Select(static t => t.Id));
        Assert.Equal((State.Stopped, 0u), (Status.State, Status.Moved));
        Assert.Contains("failed", Status.Message, StringComparison.Ordinal);
        Assert.Single(_world.Tasks(id), static t => t.NodeId == "n3");
    }

    [Fact]
    public void Start_NewTaskNeverRuns_IsRemovedAfterTheTimeLimit()
    {
        string id = StartOnTwoNodes(6);
        _world.OnRun = static t => t.NodeId == "n3" ? TaskState.Starting : TaskState.Running;
        Start(Plan());
        _world.Advance(601);

        Assert.Equal(State.Stopped, Status.State);
        Assert.DoesNotContain(_world.MustRun(id), static t => t.NodeId == "n3");
        Assert.Equal(6, _world.Running(id).Count);
    }

    [Fact]
    public void Start_TwoMovesAreStuck_TheEarlierOneTimesOutOnTime()
    {
        _world.AddNodes(1);
        string[] names = ["a", "b", "c"];
        string[] services = [.. names.Select(name => _world.CreateService(TestSpecs.Replicated(name, 2)))];
        _world.RunAgents();
        _world.AddNode("new");
        _world.OnRun = static _ => TaskState.Starting;
        RebalancePlan plan = Plan();
        Assert.Equal(services.Length, plan.Moves.Count);
        _world.Do(tx => RebalanceRequests.Start(tx, plan.Moves, 2));
        _world.Advance(300);

        // Completing the second move starts the third, whose deadline is five minutes after the first one's.
        _world.Report(Status.InProgress[1].NewTaskId, TaskState.Running);
        _world.Advance(299);
        Assert.Equal((State.Running, 1u, 2), (Status.State, Status.Moved, Status.InProgress.Count));
        _world.Advance(2);

        Assert.Equal(State.Stopped, Status.State);
    }

    [Fact]
    public void Service_InvalidPlacementOptions_AreRejected() =>
        Assert.ThrowsAny<ArgumentException>(() => new RebalanceService(_world.Writer, _world.Time, new() { MaxScoredNodes = 0 }));

    [Fact]
    public void Start_TargetIsDrained_SkipsTheMoves()
    {
        string id = StartOnTwoNodes(6);
        RebalancePlan plan = Plan();
        _world.SetAvailability("n3", NodeSpec.Types.Availability.Drain);
        Start(plan);
        _world.Advance(5);

        Assert.Equal((State.Completed, 0u, 2u), (Status.State, Status.Moved, Status.Skipped));
        Assert.Equal(6, _world.Running(id).Count);
    }

    [Fact]
    public void Start_NodeOfTheOldTaskFailsDuringTheMove_KeepsTheNewTask()
    {
        string id = StartOnTwoNodes(6);
        _world.OnRun = static t => t.NodeId == "n3" ? TaskState.Starting : TaskState.Running;
        Start(Plan());
        _world.Advance(1);
        ClusterTask moved = Assert.Single(_world.MustRun(id), static t => t.NodeId == "n3");
        string from = Status.InProgress[0].Move.FromNodeId;
        _world.TakeDown(from);
        _world.OnRun = static _ => TaskState.Running;
        _world.Advance(60);

        Assert.Equal(6, _world.Running(id).Count);
        Assert.Equal(moved.Id, _world.MustRunIn(id, moved.Slot).Id);
    }

    [Fact]
    public void Start_UpdateDuringTheMove_ReplacesAllTasksAndSkipsTheMove()
    {
        string id = StartOnTwoNodes(6);
        _world.OnRun = static t => t is { NodeId: "n3", Spec.Container.Image: "web:1" } ? TaskState.Starting : TaskState.Running;
        Start(Plan());
        _world.Advance(1);
        _world.UpdateService(id, static s => s.WithImage("web:2"));
        _world.Advance(120);

        Assert.Equal(6, _world.Running(id).Count(static t => t.Spec.Container.Image == "web:2"));
        Assert.Equal(6, _world.MustRun(id).Count);
        Assert.Equal((State.Completed, 0u), (Status.State, Status.Moved));
    }

    [Fact]
    public void Stop_FinishesOnlyTheMoveInProgress()
    {
        string id = StartOnTwoNodes(6);
        _world.OnRun = static t => t.NodeId == "n3" ? TaskState.Starting : TaskState.Running;
        Start(Plan());
        _world.Advance(1);
        _world.Do(static tx => RebalanceRequests.Stop(tx, "enough"));
        _world.OnRun = static _ => TaskState.Running;
        _world.Advance(10);

        Assert.Equal((State.Stopped, "enough", 1u), (Status.State, Status.Message, Status.Moved));
        Assert.Single(_world.Running(id), static t => t.NodeId == "n3");
        Assert.NotNull(Status.EndedAt);
    }

    [Fact]
    public void Start_EarlierRequestHasNotEnded_IsRejected()
    {
        StartOnTwoNodes(6);
        _world.OnRun = static t => t.NodeId == "n3" ? TaskState.Starting : TaskState.Running;
        RebalancePlan plan = Plan();
        Start(plan);
        SwarmException? error = null;
        _world.Do(tx => error = Assert.Throws<SwarmException>(() => RebalanceRequests.Start(tx, plan.Moves, 1)));

        Assert.Equal(SwarmErrorCode.FailedPrecondition, error!.Code);
    }

    [Fact]
    public void NewLeader_AfterALongTime_DoesNotContinue()
    {
        string id = StartOnTwoNodes(6);
        _world.OnRun = static t => t.NodeId == "n3" ? TaskState.Starting : TaskState.Running;
        Start(Plan());
        _world.Time.Advance(RebalanceController.MaxIdleTime);
        _world.StartNewTerm();
        _world.OnRun = static _ => TaskState.Running;
        _world.Advance(60);

        Assert.Equal(State.Stopped, Status.State);
        Assert.Contains("no progress", Status.Message, StringComparison.Ordinal);
        Assert.Single(_world.Running(id), static t => t.NodeId == "n3");
    }

    [Fact]
    public void Plan_ServicesThatMustStay_AreListedWithTheReason()
    {
        _world.AddNodes(1);
        string data = _world.CreateService(TestSpecs.Replicated("data", 4, static s => s.Task.Container.Mounts.Add(
                    new Mount
                    {
                        Type = MountType.Volume,
                        Source = "data",
                        Target = "/data",
                    }
                )));
        string single = _world.CreateService(
            TestSpecs.Replicated("single", 4, static s => s.Annotations.Labels[RebalanceLabels.Service] = "never")
        );
        string packed = _world.CreateService(
            TestSpecs.Replicated("packed", 4, static s => s.Annotations.Labels[TaskSettings.BinPackLabel.Name] = "binpack")
        );
        string allowed = _world.CreateService(TestSpecs.Replicated("allowed", 4, static s =>
            {
                s.Annotations.Labels[RebalanceLabels.Service] = "always";
                s.Task.Container.Mounts.Add(
                    new Mount
                    {
                        Type = MountType.Volume,
                        Source = "data",
                        Target = "/data",
                    }
                );
            }));
        _world.RunAgents();
        _world.AddNode("n2");

        RebalancePlan plan = Plan();

        Assert.Equal(new[] { data, packed, single }.Order(), plan.ExcludedServices.Select(static s => s.ServiceId));
        Assert.All(plan.ExcludedServices, static s => Assert.NotEmpty(s.Reason));
        Assert.Equal([allowed], plan.Moves.Select(static m => m.ServiceId).Distinct());
    }

    [Fact]
    public Task LeaderIsKilledAfterEachEntry_TheNextLeaderFinishesTheMoves() =>
        new LeaderKills
        {
            Before = static world => StartOnTwoNodes(world, 6),
            Command = static world =>
            {
                RebalancePlan plan = RebalancePlans.Create(world.View, [], 100, world.Time.GetUtcNow());
                world.Do(tx => RebalanceRequests.Start(tx, plan.Moves, 1));
            },
        }.RunAsync(
            static (world, where) =>
            {
                List<ClusterTask> running = world.Running("svc-web");
                Assert.True(running.Count == 6 && world.MustRun("svc-web").Count == 6, $"{where}: {running.Count} of 6 tasks run");
                Assert.True(running.Count(static t => t.NodeId == "n3") == 2, $"{where}: the tasks have not moved");
                Assert.True(RebalanceRequests.Read(world.View).State == State.Completed, $"{where}: {RebalanceRequests.Read(world.View)}");
            }
        );

    private RebalanceStatus Status => RebalanceRequests.Read(_world.View);

    private string StartOnTwoNodes(ulong replicas) => StartOnTwoNodes(_world, replicas);

    private static string StartOnTwoNodes(World world, ulong replicas)
    {
        world.AddNodes(2);
        string id = world.CreateService(TestSpecs.Replicated("web", replicas));
        world.RunAgents();
        world.AddNode("n3");
        return id;
    }

    private RebalancePlan Plan() => RebalancePlans.Create(_world.View, [], 100, _world.Time.GetUtcNow());

    private void Start(RebalancePlan plan) => _world.Do(tx => RebalanceRequests.Start(tx, plan.Moves, 1));
}
