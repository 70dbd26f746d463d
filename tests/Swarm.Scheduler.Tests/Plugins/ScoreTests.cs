// SPDX-License-Identifier: Apache-2.0
using CsCheck;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Scheduler.Tests;

public sealed class ScoreTests
{
    [Fact]
    public void Place_PluginWithEqualScores_DecidesAsTheModelDoes() =>
        Gen.Select(Gen.ULong, Gen.Int[0, 9], Gen.Int[0, 40], Gen.Int[1, 12])
            .Seeded()
            .Sample(
                (seed, nodeCount, oldCount, taskCount) =>
                {
                    var cluster = new RandomCluster(seed);
                    Node[] nodes = [.. Enumerable.Range(0, nodeCount).Select(i => cluster.Node("n" + i))];
                    Action<ClusterTask> oldShape = cluster.Shape();
                    ClusterTask[] old =
                        nodeCount == 0 ? [] : [.. Enumerable.Range(0, oldCount).Select(_ => cluster.Old(cluster.Pick(nodes).Id, oldShape))];
                    NodeSet set = Scored(1 + cluster.Next(12), new TestScore(static _ => 50), nodes);
                    foreach (ClusterTask task in old)
                    {
                        set.AddOrUpdateTask(task, Make.Now);
                    }

                    var model = new Model(nodes, old, Make.Now);
                    foreach (string service in RandomCluster.Services)
                    {
                        List<ClusterTask> group = cluster.Group(service, taskCount, cluster.Shape());
                        Assert.Equal(
                            model.Place(group).Select(static line => line.Split(' ')[1]),
                            new TaskPlacer(set).Place(group, Make.Now).Select(static d => d.Failure is null ? d.NodeId : "no")
                        );
                    }
                },
                iter: TestSeeds.Size(fast: 400, all: 1000)
            );

    [Theory]
    [InlineData("spread")]
    [InlineData("binpack")]
    public void Place_AnyScores_SelectsTheBestOfAllSuitableNodes(string strategy) =>
        Gen.Select(Gen.ULong, Gen.Int[1, 9], Gen.Int[0, 40], Gen.Int[1, 12])
            .Seeded()
            .Sample(
                (seed, nodeCount, oldCount, taskCount) =>
                {
                    var cluster = new RandomCluster(seed);
                    Node[] nodes = [.. Enumerable.Range(0, nodeCount).Select(i => cluster.Node("n" + i))];
                    NodeSet set = Scored(100, new TestScore(static n => ((n.Id[^1] * 37) + (n.ActiveTasks * 11)) % 101), nodes);
                    Action<ClusterTask> shape = cluster.Shape();
                    for (int i = 0; i < oldCount; i++)
                    {
                        set.AddOrUpdateTask(cluster.Old(cluster.Pick(nodes).Id, shape), Make.Now);
                    }

                    List<ClusterTask> group = cluster.Group(cluster.Pick(RandomCluster.Services), taskCount, t =>
                    {
                        shape(t);
                        t.Spec.Placement.Preferences.Clear();
                        t.ServiceAnnotations = new Annotations { Labels = { [TaskSettings.BinPackLabel.Name] = strategy } };
                    });
                    PlacementFailure? failure = new TaskPlacer(set).Place(group, Make.Now, decision =>
                    {
                        Assert.Equal(FindBest(set, decision.Task)?.Id, decision.NodeId);
                        return PlacementResult.Applied;
                    });
                    Assert.Equal(failure is null, group.TrueForAll(t => set.ContainsTask(t.Id)));
                    Assert.True(failure is null || FindBest(set, group[^1]) is null);
                },
                iter: TestSeeds.Size(fast: 400, all: 1000)
            );

    [Fact]
    public void Place_OneNodeIsPreferred_GetsTasksUntilItIsFull()
    {
        NodeSet set = Scored(32, new TestScore(static n => n.Id == "c" ? 100 : 0), Make.Node("a"), Make.Node("b"), Make.Node("c", cpus: 3));

        Assert.Equal(["c", "c", "c", "a", "b", "a"], Place(set, 6, Make.Reserving(1)));
    }

    [Fact]
    public void Place_SeveralPlugins_AddUpWithTheirWeights()
    {
        var first = new TestScore(static n => n.Id == "a" ? 60 : 0, weight: 1, "first");
        var second = new TestScore(static n => n.Id == "b" ? 40 : 0, weight: 2, "second");
        NodeSet set = Scored(32, [first, second], Make.Node("a"), Make.Node("b"));

        // b scores 80 and a scores 60. Spread adds 100 for the first task on a node and 50 for the second.
        Assert.Equal(["b", "a", "b"], Place(set, 3));
    }

    [Fact]
    public void Place_NodeWithAProblem_ComesLastAlsoWithTheBestScore()
    {
        Node full = Make.Node("a", with: static n => n.Description.Engine.Labels["swarm.ext.v1.problem"] = "disk full");
        NodeSet set = Scored(32, new TestScore(static n => n.Id == "a" ? 100 : 0), full, Make.Node("b", cpus: 1));

        Assert.Equal(["b", "a"], Place(set, 2, Make.Reserving(1)));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(10)]
    [InlineData(100)]
    public void Place_ManyNodes_ScoresABoundedNumber(int tasks)
    {
        var plugin = new TestScore(static n => n.Id.Length);
        NodeSet set = Scored(20, plugin, [.. Enumerable.Range(0, 1000).Select(static i => Make.Node($"n{i:D3}"))]);

        Assert.Equal(tasks, Place(set, tasks).Count());

        // The first task scores every node. Each subsequent task needs just one new score.
        Assert.Equal(20 + tasks - 1, plugin.Calls);
    }

    [Fact]
    public void Place_OnlyDefaultPlugins_ComputesNoScore()
    {
        // The nodes are already sorted by the strategy's score.
        var set = new PluginSet(PlacementPlugins.Default);

        Assert.Empty(set.ScoresFor(isBinPacked: false));
        Assert.Equal(["binpack"], set.ScoresFor(isBinPacked: true).Select(static s => s.Name));
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(101)]
    public void Place_ScoreOutOfRange_IsAnErrorWithTheNameOfThePlugin(int score)
    {
        NodeSet set = Scored(32, new TestScore(_ => score), Make.Node("a"));

        string error = Assert.Throws<InvalidOperationException>(() => Place(set, 1)).Message;

        MessageAssert.Mentions(error, "plugin test", $"score {score}", "0 to 100");
    }

    /// <summary>Compares all nodes from scratch, ignoring the order that the scheduler maintains.</summary>
    private static NodeInfo? FindBest(NodeSet set, ClusterTask task)
    {
        bool isBinPacked = TaskSettings.BinPackLabel.Get(task.ServiceAnnotations) == true;
        var plugins = new PluginSet(set.Options.Plugins);
        var context = new PlacementContext(task);
        return set
            .Nodes.Where(n => plugins.Filter(context, n, out _) is null)
            .OrderBy(static n => n.HasProblem)
            .ThenBy(n => set.Failures.Weight(n, TaskDemands.VersionOf(task), Make.Now))
            .ThenByDescending(n => plugins.ScoresFor(isBinPacked).Sum(s => s.Score(context, n) * s.Weight))
            .ThenBy(n => isBinPacked ? -n.ActiveTasks : n.GetActiveTaskCount(task.ServiceId))
            .ThenBy(static n => n.ActiveTasks)
            .ThenBy(static n => n.Id, StringComparer.Ordinal)
            .FirstOrDefault();
    }

    private static IEnumerable<string> Place(NodeSet set, int count, Action<ClusterTask>? with = null) =>
        new TaskPlacer(set)
            .Place([.. Enumerable.Range(1, count).Select(i => Make.Pending("t" + i, slot: (ulong)i, with: with))], Make.Now)
            .Select(static d => d.NodeId);

    private static NodeSet Scored(int maxNodes, TestScore plugin, params Node[] nodes) => Scored(maxNodes, [plugin], nodes);

    private static NodeSet Scored(int maxNodes, TestScore[] plugins, params Node[] nodes)
    {
        PlacementOptions options = new PlacementOptions { MaxScoredNodes = maxNodes }.WithPlugins(plugins);
        var set = new NodeSet(options);
        Array.ForEach(nodes, n => set.AddOrUpdateNode(n));
        return set;
    }
}
