// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Manager.Tests.Orchestration.Support;
using Swarm.Scheduler;

namespace Swarm.Manager.Tests.Orchestration;

/// <summary>Tests that application work is rebalanced automatically.</summary>
public sealed class AutomaticMovesTests : IAsyncDisposable
{
    private const string Mailer = "svc-mailer";
    private const string Program = ApplicationLabels.ServicePrefix + "work";

    private readonly World _world = new();

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Fact]
    public void NodesJoin_OneAfterTheOther_EachTaskMovesAtMostOnce_AndThenNothingIsWritten()
    {
        Start(_world);
        AddHost(_world, "n2");
        _world.Advance(6);
        AddHost(_world, "n3");
        _world.Advance(9);
        Assert.Equal("n1=6", Spread(_world));

        _world.Advance(2);
        Assert.Equal("n1=2 n2=2 n3=2", Spread(_world));
        Assert.Equal(4, MovesTo("n2") + MovesTo("n3"));

        int writes = _world.Writes;
        _world.Advance(600);
        Assert.Equal(writes, _world.Writes);
    }

    [Fact]
    public void ManyServices_ThreeMoveAtATime_AndTheOldTasksRunUntilTheNewTasksRun()
    {
        AddHost(_world, "n1");
        string[] ids = [.. Enumerable.Range(1, 10).Select(i => _world.CreateService(Work($"work{i}", 1)))];
        _world.RunAgents();
        _world.OnRun = static _ => TaskState.Starting;
        AddHost(_world, "n2");
        _world.Advance(30);
        Assert.Equal(3, MovesTo("n2"));
        Assert.All(ids, id => Assert.Single(_world.Running(id)));

        _world.OnRun = static _ => TaskState.Running;
        _world.Advance(1);
        Assert.Equal(5, ids.Count(id => Assert.Single(_world.MustRun(id)).NodeId == "n2"));
    }

    [Fact]
    public void NodeFailsEachMinute_SoonGetsNoTasks_UntilItStays()
    {
        Start(_world);
        AddHost(_world, "n2");
        for (int i = 0; i < 10; i++)
        {
            _world.Advance(50);
            _world.TakeDown("n2");
            _world.Advance(10);
            _world.BringBack("n2");
        }

        Assert.Equal(3 * 3, MovesTo("n2"));
        _world.Advance(81);
        Assert.Equal("n1=3 n2=3", Spread(_world));
    }

    [Fact]
    public void NewTasksFailOnOneNode_ItIsTriedMoreAndMoreRarely_AndTheOtherNodeGetsTasks()
    {
        Start(_world);
        _world.OnRun = static t => t.NodeId == "n2" ? TaskState.Failed : TaskState.Running;
        AddHost(_world, "n2");
        AddHost(_world, "n3");
        _world.Advance(600);

        Assert.Equal("n1=3 n3=3", Spread(_world));
        Assert.InRange(MovesTo("n2"), 2, 6);
    }

    [Fact]
    public void JobRunsOnOneNode_NothingMoves()
    {
        AddHost(_world, "n1");
        AddHost(_world, "n2");
        _world.CreateService(Work("a", 1));
        _world.CreateService(Work("b", 1));
        _world.CreateService(TestSpecs.ReplicatedBatchJob("import", 4, 4, static s => s.Constrain("node.id==n1")));
        _world.Advance(60);

        Assert.Equal(0, MovesTo("n2"));
    }

    [Theory]
    [InlineData("label of the service")]
    [InlineData("no restart")]
    [InlineData("n1")]
    [InlineData("n2")]
    public void SwitchedOff_NothingMoves(string where)
    {
        Start(_world, s =>
        {
            s.Restart(where == "no restart" ? RestartPolicy.Types.RestartCondition.None : RestartPolicy.Types.RestartCondition.Any);
            s.Annotations.Labels[RebalanceLabels.Service] =
                where == "label of the service" ? RebalanceLabels.Never : RebalanceLabels.Always;
        });
        AddHost(_world, "n2");
        if (_world.View.Get<Node>(where)?.Clone() is { } node)
        {
            node.Description.Engine.Labels[RebalanceLabels.Engine] = RebalanceLabels.Never;
            _world.ChangeNode(where, n => n.WithDescription(node.Description));
        }

        _world.Advance(120);

        Assert.Equal("n1=6", Spread(_world));
    }

    [Fact]
    public async Task PluginThrows_TheLeaderContinues()
    {
        await using var world = new World(
            new OrchestrationOptions { Placement = new PlacementOptions().WithPlugins([new FailsOnSecondNode()]) }
        );
        Start(world);
        ulong term = world.Writer.LeadingTerm;
        AddHost(world, "n2");
        world.Advance(30);

        Assert.Equal((term, "n1=6"), (world.Writer.LeadingTerm, Spread(world)));
    }

    [Fact]
    public Task LeaderIsKilledAfterEachEntry_TheNextLeaderSpreadsTheTasks() =>
        new LeaderKills { Before = static world => Start(world), Command = static world => AddHost(world, "n2") }.RunAsync(
            static (world, where) => Assert.True(Spread(world) == "n1=3 n2=3", $"{where}: {Spread(world)}")
        );

    private static ServiceSpec Work(string name, ulong replicas, Action<ServiceSpec>? change = null) =>
        TestSpecs.Replicated(name, replicas, s =>
        {
            s.Constrain($"engine.labels.{Program} == 1.0.0");
            change?.Invoke(s);
        });

    private static void AddHost(World world, string id) =>
        world.AddNode(id, static n => n.Description.Engine = new EngineDescription { Labels = { [Program] = "1.0.0" } });

    private static void Start(World world, Action<ServiceSpec>? change = null)
    {
        AddHost(world, "n1");
        world.CreateService(Work("mailer", 6, change));
        world.Advance(30);
    }

    private static string Spread(World world) =>
        string.Join(
            ' ',
            world.Running(Mailer).CountBy(static t => t.NodeId).Select(static n => $"{n.Key}={n.Value}").Order(StringComparer.Ordinal)
        );

    private int MovesTo(string nodeId) =>
        _world.Changes.Count(c =>
            c is { Old: null, New: ClusterTask task } && task.NodeId == nodeId && RebalanceLabels.GetReplaced(task).Length > 0
        );

    private sealed class FailsOnSecondNode : IFilterPlugin
    {
        public string Name => "fails";

        public IReadOnlyList<QueueingHint> QueueingHints => [];

        public string? Filter(PlacementContext context, NodeInfo node) =>
            node.Id == "n2" ? throw new InvalidOperationException("a bug") : null;
    }
}
