// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Scheduler.Tests;

public sealed class NodeOrderTests
{
    [Theory]
    [InlineData(10)]
    [InlineData(3000)]
    public void Nodes_AfterManyMoves_AreStillInOrder(int count)
    {
        var random = new SeededRandom(1);
        var order = new NodeOrder();
        List<NodeInfo> nodes = [.. Enumerable.Range(0, count).Select(static i => new NodeInfo($"n{i:D4}"))];
        nodes.ForEach(order.Add);
        for (int move = 0; move < 20_000; move++)
        {
            NodeInfo node = nodes[random.Next(nodes.Count)];
            order.Remove(node);
            Assert.False(order.Contains(node));
            if (random.Next(20) == 0)
            {
                nodes.Remove(node);
                nodes.Add(node = new NodeInfo($"n{count + move:D5}"));
            }

            node.CountActive("", node.ActiveTasks > 0 && random.Next(2) == 0 ? -1 : 1);
            order.Add(node);
        }

        NodeInfo[] expected = [.. nodes.OrderBy(static n => n.ActiveTasks).ThenBy(static n => n.Id, StringComparer.Ordinal)];
        Assert.Equal(count, order.Count);
        Assert.Equal(expected, order.Nodes);
        Assert.All(nodes, n => Assert.True(order.Contains(n)));
        Assert.Equal(expected[^1], order.Before(int.MaxValue, ""));
        Assert.Equal(expected[0], order.Before(expected[1].ActiveTasks, expected[1].Id));
        Assert.Null(order.Before(expected[0].ActiveTasks, expected[0].Id));
    }

    [Fact]
    public void Cursor_NodesMoveBehindIt_ReturnsAllOthersOnce()
    {
        var order = new NodeOrder();
        List<NodeInfo> nodes = [.. Enumerable.Range(0, 1500).Select(static i => new NodeInfo($"n{i:D4}"))];
        nodes.ForEach(order.Add);
        var cursor = new NodeCursor(order);
        for (int i = 0; i < nodes.Count; i++)
        {
            NodeInfo? node = cursor.Next();
            Assert.Same(nodes[i], node);
            if (i % 3 == 0)
            {
                order.Remove(node!);
                node!.CountActive("", 1);
                order.Add(node);
            }
        }

        Assert.Same(nodes[0], cursor.Next());
    }
}
