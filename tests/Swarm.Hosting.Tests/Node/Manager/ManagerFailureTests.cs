// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Raft.Storage;

namespace Swarm.Hosting.Tests;

/// <summary>Tests managers whose log fails: the disk is full, or the disk lost entries.</summary>
public sealed class ManagerFailureTests : IAsyncDisposable
{
    private const int NoSpace = 28;
    private readonly ManagerKit _kit = new();

    public ValueTask DisposeAsync() => _kit.DisposeAsync();

    [Fact]
    public Task DisksOfTwoOfThreeFull_SpaceFreed_ClusterAcceptsWritesAgain() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace[] places = [_kit.Place("a"), _kit.Place("b"), _kit.Place("c")];
            SwarmNode[] nodes = await _kit.StartAsync(places);
            SwarmNode leader = nodes.Single(n => n.Manager!.Writer.IsLeading);
            SwarmNode[] full = [.. nodes.Where(n => n != leader)];
            foreach (SwarmNode node in full)
            {
                places[Array.IndexOf(nodes, node)].Disk.Fault = static (operation, path, _) =>
                    operation is DiskOperation.Write or DiskOperation.Flush && path.Contains("/raft/", StringComparison.Ordinal)
                        ? NoSpace
                        : 0;
            }

            Task write = LabelAsync(leader, "during");
            await _kit.WaitUntilAsync("both manager parts have stopped", () => full.All(n => n.Manager is null));
            Array.ForEach(places, static place => place.Disk.Fault = null);

            await _kit.WaitUntilAsync("all managers work again", () =>
                nodes.All(n => n.Status is { HasManager: true, HasLeader: true, ManagerProblem: "" })
            );
            await write.ContinueWith(static _ => { }, CancellationToken.None, TaskContinuationOptions.None, TaskScheduler.Default);
            await LabelAsync(nodes[0], "after");
            await _kit.WaitUntilAsync("all managers have the write", () => nodes.All(n => HasLabel(n, nodes[0], "after")));
        });

    [Fact]
    public Task DirectoryIsAnOlderCopy_TheLeaderShowsTheLoss_AndTheManagerRepairsItself() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace[] places = [_kit.Place("a"), _kit.Place("b"), _kit.Place("c")];
            SwarmNode[] nodes = await _kit.StartAsync(places);
            SwarmNode leader = nodes.Single(n => n.Manager!.Writer.IsLeading);
            int damaged = Array.FindIndex(nodes, n => n != leader);
            SimulatedDisk before = places[damaged].Disk.Copy(9);
            await LabelAsync(leader, "lost");
            await _kit.WaitUntilAsync("it has the entry", () => HasLabel(nodes[damaged], leader, "lost"));
            await nodes[damaged].DisposeAsync();
            places[damaged].Disk = before;

            SwarmNode node = await _kit.StartAsync(places[damaged]);

            await _kit.WaitUntilAsync("it has the entry again, and is healthy", () =>
                HasLabel(node, leader, "lost") && node.Status is { HasLeader: true, ManagerProblem: "" }
            );
            Assert.Contains(_kit.Lines, static l =>
                l.StartsWith("Error: The log of this manager cannot be used", StringComparison.Ordinal)
            );
        });

    private static Task LabelAsync(SwarmNode node, string label) =>
        node.Client.Nodes.UpdateAsync(node.NodeId, s => s.Annotations.Labels[label] = "yes", TestContext.Current.CancellationToken);

    private static bool HasLabel(SwarmNode at, SwarmNode node, string label) =>
        at.Manager?.Writer.Committed.Get<Node>(node.NodeId)?.Spec.Annotations.Labels.ContainsKey(label) == true;
}
