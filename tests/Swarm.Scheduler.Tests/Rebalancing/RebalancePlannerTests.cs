// SPDX-License-Identifier: Apache-2.0
using CsCheck;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Scheduler.Internal;
using Scope = Swarm.Api.VolumeAccessMode.Types.Scope;
using Sharing = Swarm.Api.VolumeAccessMode.Types.Sharing;

namespace Swarm.Scheduler.Tests;

/// <summary>Tests which running tasks move to other nodes.</summary>
public sealed class RebalancePlannerTests
{
    [Fact]
    public void Plan_NewNode_GetsItsShareOfEachService()
    {
        ClusterTask[] tasks = [.. Tasks("a", "web", 4), .. Tasks("b", "web", 4), .. Tasks("c", "web", 4)];

        IReadOnlyList<(ClusterTask Task, string ToNodeId)> moves = Plan(["a", "b", "c", "d"], tasks, out NodeSet nodes);

        Assert.Equal(["a", "b", "c"], moves.Select(static m => m.Task.NodeId).Order());
        Assert.All(moves, static m => Assert.Equal("d", m.ToNodeId));
        Assert.All(nodes.Nodes, static n => Assert.Equal(3, n.ActiveTasks));
    }

    [Fact]
    public void Plan_ServicesWithOneTask_MakesTheTotalNumbersEqual()
    {
        ClusterTask[] tasks = [.. Enumerable.Range(0, 6).SelectMany(static i => Tasks("a", "s" + i, 1))];

        IReadOnlyList<(ClusterTask Task, string ToNodeId)> moves = Plan(["a", "b"], tasks, out NodeSet nodes);

        Assert.Equal(3, moves.Count);
        Assert.All(nodes.Nodes, static n => Assert.Equal(3, n.ActiveTasks));
    }

    [Theory]
    [InlineData(2, 2)]
    [InlineData(3, 2)]
    [InlineData(1, 0)]
    public void Plan_NoMoveWouldHelp_IsEmpty(int onA, int onB) =>
        Assert.Empty(Plan(["a", "b"], [.. Tasks("a", "web", onA), .. Tasks("b", "web", onB)], out _));

    [Fact]
    public void Plan_PlacementPreference_BalancesTheZonesFirst()
    {
        static void Spread(ClusterTask task) =>
            task.Spec.Placement.Preferences.Add(
                new PlacementPreference { Spread = new SpreadOver { SpreadDescriptor = "node.labels.zone" } }
            );
        ClusterTask[] tasks = [.. Tasks("a1", "web", 2, Spread), .. Tasks("a2", "web", 2, Spread)];

        IReadOnlyList<(ClusterTask Task, string ToNodeId)> moves = Plan(["a1", "a2", "b1"], tasks, out _);

        Assert.Equal(["b1", "b1"], moves.Select(static m => m.ToNodeId));
        Assert.Equal(["a1", "a2"], moves.Select(static m => m.Task.NodeId).Order());
    }

    [Fact]
    public void Plan_Constraint_UsesOnlySuitableNodes()
    {
        ClusterTask[] tasks = Tasks("a", "web", 4, Make.Constrained("node.labels.zone!=c"));

        Assert.Equal(["b", "b"], Plan(["a", "b", "c"], tasks, out _).Select(static m => m.ToNodeId));
    }

    [Fact]
    public void Plan_NodeWithoutFreeResources_GetsNoTask()
    {
        ClusterTask[] tasks = [.. Tasks("a", "web", 4, Make.Reserving(1)), .. Tasks("b", "large", 1, Make.Reserving(7))];

        (ClusterTask Task, string ToNodeId) move = Assert.Single(Plan(["a", "b"], tasks, out _));

        Assert.Equal(("a", "b"), (move.Task.NodeId, move.ToNodeId));
    }

    [Theory]
    [InlineData(Scope.SingleNode, 0)]
    [InlineData(Scope.MultiNode, 1)]
    public void Plan_ClusterVolume_MovesOnlyIfSeveralNodesCanUseIt(Scope scope, int expected)
    {
        static Node WithPlugin(string id) =>
            Make.Node(id, with: static n => n.Description.CsiInfo.Add(new NodeCSIInfo { PluginName = "nfs", NodeId = "csi" }));
        NodeSet nodes = Make.Nodes(WithPlugin("a"), WithPlugin("b"));
        nodes.AddOrUpdateVolume(
            new Volume
            {
                Id = "data",
                Spec = new VolumeSpec
                {
                    Annotations = new Annotations { Name = "data" },
                    Driver = new Driver { Name = "nfs" },
                    AccessMode = new VolumeAccessMode { Scope = scope, Sharing = Sharing.All },
                },
                VolumeInfo = new VolumeInfo { VolumeId = "plugin-data" },
            }
        );
        ClusterTask[] tasks = Tasks("a", "db", 2, static task =>
        {
            task.Spec.Container.Mounts.Add(
                new Mount
                {
                    Type = Mount.Types.Type.Cluster,
                    Source = "data",
                    Target = "/data",
                }
            );
            task.Volumes.Add(
                new VolumeAttachment
                {
                    Id = "data",
                    Source = "data",
                    Target = "/data",
                }
            );
        });
        Array.ForEach(tasks, task => nodes.AddOrUpdateTask(task, Make.Now));

        Assert.Equal(expected, new RebalancePlanner(new TaskPlacer(nodes)).Plan(tasks, 100, Make.Now).Count);
    }

    [Fact]
    public void Plan_MaximumNumber_IsKept() => Assert.Equal(2, Plan(["a", "b"], Tasks("a", "web", 10), out _, maxMoves: 2).Count);

    [Fact]
    public void Plan_Repeated_EndsWithoutAMove() =>
        Gen.Select(Gen.ULong, Gen.Int[1, 6], Gen.Int[0, 30])
            .Seeded()
            .Sample(
                (seed, nodeCount, taskCount) =>
                {
                    var random = new SeededRandom(seed);
                    string[] names = [.. Enumerable.Range(0, nodeCount).Select(i => $"{"abc"[random.Next(3)]}{i}")];
                    var shapes = new Dictionary<string, Action<ClusterTask>>(StringComparer.Ordinal)
                    {
                        ["plain"] = static _ => { },
                        ["zones"] = static t =>
                            t.Spec.Placement.Preferences.Add(
                                new PlacementPreference { Spread = new SpreadOver { SpreadDescriptor = "node.labels.zone" } }
                            ),
                        ["reserved"] = Make.Reserving(1),
                        ["not-c"] = Make.Constrained("node.labels.zone!=c"),
                        ["limited"] = static t => t.Spec.Placement.MaxReplicas = 2,
                    };
                    ClusterTask[] tasks =
                    [
                        .. Enumerable
                            .Range(0, taskCount)
                            .Select(i =>
                            {
                                string service = shapes.Keys.ElementAt(random.Next(shapes.Count));
                                return Make.On(names[random.Next(nodeCount)], $"t{i:D2}", service, with: shapes[service]);
                            }),
                    ];
                    for (int round = 0; ; round++)
                    {
                        Assert.True(round < 100, "the plans never end");
                        IReadOnlyList<(ClusterTask Task, string ToNodeId)> moves = Plan(names, tasks, out _);
                        if (moves.Count == 0)
                        {
                            return;
                        }

                        Assert.Equal(moves.Count, moves.Select(static m => m.Task.Id).Distinct().Count());
                        Dictionary<string, string> targets = moves.ToDictionary(static m => m.Task.Id, static m => m.ToNodeId);
                        tasks = [.. tasks.Select(t => targets.TryGetValue(t.Id, out string? to) ? t.WithNodeId(to) : t)];
                    }
                },
                iter: 500
            );

    private static ClusterTask[] Tasks(string node, string service, int count, Action<ClusterTask>? with = null) =>
        [.. Enumerable.Range(0, count).Select(i => Make.On(node, $"{service}-{node}-{i}", service, with: with))];

    // The first letter of a node's name is its zone.
    private static IReadOnlyList<(ClusterTask Task, string ToNodeId)> Plan(
        string[] names,
        ClusterTask[] tasks,
        out NodeSet nodes,
        int maxMoves = 100
    )
    {
        nodes = Make.Nodes([.. names.Select(static name => Make.Node(name, with: n => n.Spec.Annotations.Labels["zone"] = name[..1]))]);
        foreach (ClusterTask task in tasks)
        {
            nodes.AddOrUpdateTask(task, Make.Now);
        }

        return new RebalancePlanner(new TaskPlacer(nodes)).Plan(tasks, maxMoves, Make.Now);
    }
}
