// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Scheduler.Tests;

public sealed class BinPackTests
{
    [Fact]
    public void Place_BinPack_FillsANodeBeforeTheNext()
    {
        NodeSet nodes = Make.Nodes(Make.Node("a"), Make.Node("b"), Make.Node("c"));

        Assert.Equal(["a", "a", "b", "b", "c"], Place(nodes, 5, Make.Reserving(3)));
    }

    [Fact]
    public void Place_BinPack_PrefersTheNodeWithTheLargestReservedShare()
    {
        NodeSet nodes = Make.Nodes(Make.Node("a"), Make.Node("b"), Make.Node("c"));
        nodes.AddOrUpdateTask(Make.On("a", "x", "db", with: Make.Reserving(1)), Make.Now);
        nodes.AddOrUpdateTask(Make.On("a", "y", "db", with: Make.Reserving(1)), Make.Now);
        nodes.AddOrUpdateTask(Make.On("b", "z", "db", with: Make.Reserving(6)), Make.Now);

        Assert.Equal(["b", "a"], Place(nodes, 2, Make.Reserving(2)));
    }

    [Fact]
    public void Place_BinPackWithMaxReplicas_UsesTheNextNodeAtTheLimit()
    {
        NodeSet nodes = Make.Nodes(Make.Node("a"), Make.Node("b"));

        Assert.Equal(["a", "a", "b", "b", ""], Place(nodes, 5, static t => t.Spec.Placement.MaxReplicas = 2));
    }

    [Fact]
    public void Place_BinPackWithPreference_SpreadsOverTheLabelFirst()
    {
        static Action<Node> In(string zone) => n => n.Spec.Annotations.Labels.Add("zone", zone);
        NodeSet nodes = Make.Nodes(
            Make.Node("a", with: In("east")),
            Make.Node("b", with: In("east")),
            Make.Node("c", with: In("west")),
            Make.Node("d", with: In("west"))
        );

        Assert.Equal(
            ["a", "c", "a", "c"],
            Place(nodes, 4, static t =>
                t.Spec.Placement.Preferences.Add(
                    new PlacementPreference { Spread = new SpreadOver { SpreadDescriptor = "node.labels.zone" } }
                )
            )
        );
    }

    [Fact]
    public void Place_BinPackOnManyNodes_UsesAsFewAsPossible()
    {
        NodeSet nodes = Make.Nodes([.. Enumerable.Range(0, 1000).Select(static i => Make.Node($"n{i:D3}"))]);

        Assert.Equal(25, Place(nodes, 100, Make.Reserving(2)).Distinct().Count());
        Assert.Equal(25, nodes.Nodes.Count(static n => n.ActiveTasks > 0));

        // Another service fills a new node, because these nodes are full.
        Assert.Single(Place(nodes, 4, Make.Reserving(2), service: "db").Distinct());
        Assert.Equal(26, nodes.Nodes.Count(static n => n.ActiveTasks > 0));
    }

    private static List<string> Place(NodeSet nodes, int count, Action<ClusterTask> with, string service = "web")
    {
        var annotations = new Annotations { Labels = { [TaskSettings.BinPackLabel.Name] = "binpack" } };
        ClusterTask[] tasks =
        [
            .. Enumerable
                .Range(1, count)
                .Select(i => Make.Pending(service + i, service, (ulong)i, with: t =>
                    {
                        t.ServiceAnnotations = annotations;
                        with(t);
                    })),
        ];
        return [.. new TaskPlacer(nodes).Place(tasks, Make.Now).Select(static d => d.NodeId)];
    }
}
