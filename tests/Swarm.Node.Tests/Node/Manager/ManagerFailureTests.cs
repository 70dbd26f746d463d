// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Raft.Storage;

namespace Swarm.Hosting.Tests;

/// <summary>Tests managers whose log fails because the disk is full or has lost entries.</summary>
public sealed class ManagerFailureTests : IDisposable
{
    private const int NoSpace = 28;
    private readonly NodeWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void DisksOfTwoOfThreeFull_SpaceFreed_ClusterAcceptsWritesAgain() =>
        _world.Run(async () =>
        {
            SimulatedMachine[] machines = [_world.AddMachine("a"), _world.AddMachine("b"), _world.AddMachine("c")];
            SwarmNode[] nodes = await _world.StartAsync(machines);
            SwarmNode leader = nodes.Single(n => n.Manager!.Writer.IsLeading);
            SwarmNode[] full = [.. nodes.Where(n => n != leader)];
            foreach (SwarmNode node in full)
            {
                machines[Array.IndexOf(nodes, node)].Directory.Disk.Fault = static (operation, path, _) =>
                    operation is DiskOperation.Write or DiskOperation.Flush && path.Contains("/raft/", StringComparison.Ordinal)
                        ? NoSpace
                        : 0;
            }

            Task write = LabelAsync(leader, "during");
            await _world.WaitUntilAsync("both manager parts have stopped", () => full.All(n => n.Manager is null));
            Array.ForEach(machines, static machine => machine.Directory.Disk.Fault = null);

            await _world.WaitUntilAsync("all managers work again", () =>
                nodes.All(n => n.Status is { HasManager: true, HasLeader: true, ManagerProblem: "" })
            );
            await _world.WaitUntilAsync(() => write.IsCompleted);
            await LabelAsync(nodes[0], "after");
            await _world.WaitUntilAsync("all managers have the write", () => nodes.All(n => HasLabel(n, nodes[0], "after")));
        });

    [Fact]
    public void DirectoryIsAnOlderCopy_TheLeaderShowsTheLoss_AndTheManagerRepairsItself() =>
        _world.Run(async () =>
        {
            SimulatedMachine[] machines = [_world.AddMachine("a"), _world.AddMachine("b"), _world.AddMachine("c")];
            SwarmNode[] nodes = await _world.StartAsync(machines);
            SwarmNode leader = nodes.Single(n => n.Manager!.Writer.IsLeading);
            int damaged = Array.FindIndex(nodes, n => n != leader);
            SimulatedDisk before = machines[damaged].Directory.Disk.Copy(9);
            await LabelAsync(leader, "lost");
            await _world.WaitUntilAsync("it has the entry", () => HasLabel(nodes[damaged], leader, "lost"));
            await nodes[damaged].DisposeAsync();
            machines[damaged].Directory = machines[damaged].Directory with { Disk = before };

            SwarmNode node = await _world.StartAsync(machines[damaged]);

            await _world.WaitUntilAsync("it has the entry again, and is healthy", () =>
                HasLabel(node, leader, "lost") && node.Status is { HasLeader: true, ManagerProblem: "" }
            );
            Assert.Contains(_world.Log, static l => l.Contains("Error: This manager's log is unusable", StringComparison.Ordinal));
        });

    private static Task LabelAsync(SwarmNode node, string label) =>
        node.Client.Nodes.UpdateAsync(node.NodeId, s => s.Annotations.Labels[label] = "yes", TestContext.Current.CancellationToken);

    private static bool HasLabel(SwarmNode at, SwarmNode node, string label) =>
        at.Manager?.Writer.Committed.Get<Node>(node.NodeId)?.Spec.Annotations.Labels.ContainsKey(label) == true;
}
