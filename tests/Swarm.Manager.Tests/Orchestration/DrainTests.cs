// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Tests.Orchestration.Support;
using Swarm.Store;
using static Swarm.Manager.Tests.Orchestration.Support.TestSpecs;
using Availability = Swarm.Api.NodeSpec.Types.Availability;

namespace Swarm.Manager.Tests.Orchestration;

/// <summary>All services start on n1. Then n2 joins.</summary>
public sealed class DrainTests : IAsyncDisposable
{
    private const string Web = "svc-web";

    private readonly World _world = new();

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Theory]
    [InlineData(2, "", true)]
    [InlineData(1, "start-first", true)]
    [InlineData(2, "read-only", true)]
    [InlineData(1, "", false)]
    [InlineData(2, "writable", false)]
    [InlineData(2, "never two", false)]
    public void Replacement_StartsSlowly_TheOldTaskRunsOnlyIfItStartsFirst(int replicas, string kind, bool startsFirst)
    {
        Start(_world, Replicated("web", (ulong)replicas, s =>
            {
                s.Update = kind == "start-first" ? new UpdateConfig { Order = UpdateConfig.Types.UpdateOrder.StartFirst } : null;
                new ServiceBuilder(s).Rebalance(kind == "never two" ? false : null);
                if (kind is "read-only" or "writable")
                {
                    s.MountVolume("cache").Readonly = kind == "read-only";
                }
            }));
        _world.OnRun = static _ => TaskState.Starting;
        _world.Drain("n1");
        _world.Advance(30);
        Assert.Equal(startsFirst ? replicas : 0, _world.Running(Web).Count);

        _world.OnRun = static _ => TaskState.Running;
        _world.RunAgents();
        Assert.Equal(Enumerable.Repeat("n2", replicas), _world.Running(Web).Select(static t => t.NodeId));
        Assert.Empty(_world.View.Get<Node>("n1")!.Spec.Annotations.Labels);
    }

    [Fact]
    public void Service_IsScaledToOneDuringTheDrain_KeepsItsLastReadyTask()
    {
        Start(_world, Replicated("web", 2));
        _world.OnRun = static _ => TaskState.Starting;
        _world.Drain("n1");
        _world.Advance(5);
        _world.Edit(Web, static s => s.Replicated.Replicas = 1);
        _world.Advance(30);
        Assert.Equal("n1", Assert.Single(_world.Running(Web)).NodeId);
    }

    [Fact]
    public void StopFirst_TheOldTaskStopsSlowly_TheyNeverRunTogether()
    {
        Start(_world, Replicated("web", 1));
        _world.Stops = static _ => false;
        _world.Drain("n1");
        _world.Advance(30);
        Assert.Equal(TaskState.Ready, _world.MustRunIn(Web, 1).DesiredState);
    }

    [Fact]
    public void AllNodes_AreDrained_NothingStopsBeforeTheDeadline()
    {
        Start(
            _world,
            Replicated("web", 2),
            Replicated("single", 1),
            Global("logs"),
            Replicated("db", 1, static s => s.MountVolume("rows"))
        );
        _world.Drain("n2");
        _world.Drain("n1", seconds: 100);
        _world.Advance(50);
        _world.StartNewTerm();
        _world.Drain("n1");
        _world.Advance(48);
        Assert.Equal(5, CountRunning("n1"));
        _world.Advance(2);
        Assert.Equal(0, CountRunning("n1"));
    }

    [Theory]
    [InlineData("deadline")]
    [InlineData("new node")]
    public void AllNodes_AreDrained_ADatabaseOnItsOwnNodeStopsLast(string end)
    {
        Start(_world, Replicated("db", 1, static s => s.MountVolume("rows")));
        _world.CreateService(Replicated("web", 2, static s => s.Constrain("node.id!=n1")));
        _world.RunAgents();
        _world.Drain("n2", seconds: 100);
        _world.Drain("n1");
        _world.Advance(50);
        _world.StartNewTerm();
        Assert.Equal((1, 2), (CountRunning("n1"), CountRunning("n2")));

        if (end == "new node")
        {
            _world.AddNode("n3");
        }

        _world.Advance(end == "deadline" ? 60 : 10);
        Assert.Equal((0, 0), (CountRunning("n1"), CountRunning("n2")));
    }

    [Fact]
    public void Deadline_IsShortenedToZero_TheTasksStopNow()
    {
        Start(_world, Replicated("web", 2, static s => s.Constrain("node.id==n1")));
        _world.Drain("n1");
        _world.Drain("n1", seconds: 0);
        _world.RunAgents();
        Assert.Equal(0, CountRunning("n1"));
    }

    [Fact]
    public void Constraint_IsRemovedDuringTheDrain_TheTaskMoves()
    {
        Start(_world, Replicated("web", 1, static s => s.Constrain("node.id==n1")));
        _world.Drain("n1");
        _world.Edit(Web, static s => s.Task.Placement = null);
        _world.Advance(20);
        Assert.Equal("n2", Assert.Single(_world.Running(Web)).NodeId);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Node_IsActivatedDuringTheDrain_ItsTasksStay(int replicas)
    {
        Start(_world, Replicated("web", (ulong)replicas, static s => s.Constrain("node.id==n1")));
        string[] before = [.. _world.Running(Web).Select(static t => t.Id)];
        _world.Drain("n1");
        _world.SetAvailability("n1", Availability.Active);
        _world.Advance(20);
        Assert.Equal(before, _world.MustRun(Web).Select(static t => t.Id));
    }

    [Fact]
    public void Replacement_FailsAgainAndAgain_TheOldTaskRunsAndAttemptsAreDelayed()
    {
        Start(_world, Replicated("web", 2));
        _world.OnRun = static t => t.NodeId == "n2" ? TaskState.Failed : TaskState.Running;
        _world.Drain("n1");
        _world.Advance(50);
        Assert.Equal(2, CountRunning("n1"));
        Assert.Equal(2 + (2 * 11), _world.Changes.Count(static c => c is { Old: null, New: ClusterTask }));
    }

    [Fact]
    public void Update_HasFailed_TheDrainKeepsTheSpecThatWorks()
    {
        Start(_world, Replicated("web", 3));
        _world.OnRun = static t => t.Spec.Container.Image == "bad" ? TaskState.Failed : TaskState.Running;
        _world.Edit(Web, static s => s.Task.Container.Image = "bad");
        _world.Advance(10);
        _world.Drain("n1");
        _world.Advance(10);
        Assert.Equal(2, CountRunning("n2"));
    }

    // nomad#7887: jobs did not move after a drain.
    [Fact]
    public void Job_RunsOnTheNode_StartsAgainAfterTheOthersHaveMoved()
    {
        Start(_world, Replicated("web", 2), ReplicatedBatchJob("job", 1, 1));
        _world.Drain("n1");
        _world.Advance(10);
        Assert.Equal(3, CountRunning("n2"));
    }

    // nomad#670 and #800: a drain stopped after its first task.
    [Fact]
    public Task Leader_IsKilledAfterEachStep_TheDrainEnds() =>
        new LeaderKills
        {
            Before = static world => Start(world, Replicated("web", 2), Replicated("single", 1), Global("logs")),
            Command = static world => world.Drain("n1"),
            Seconds = 10,
        }.RunAsync(
            static (world, where) =>
                Assert.True(
                    world
                        .View.All<ClusterTask>()
                        .Where(static t => t.MustRun())
                        .Select(static t => t.NodeId)
                        .SequenceEqual(["n2", "n2", "n2", "n2"]),
                    where
                )
        );

    private static void Start(World world, params ServiceSpec[] specs)
    {
        world.AddNode("n1");
        Array.ForEach(specs, spec => world.CreateService(spec));
        world.AddNode("n2");
        world.Advance(1);
    }

    private int CountRunning(string node) => _world.View.TasksByNode(node).Count(static t => t.ObservedState() == TaskState.Running);
}
