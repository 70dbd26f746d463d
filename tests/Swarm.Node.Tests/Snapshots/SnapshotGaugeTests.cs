// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Manager;

namespace Swarm.Hosting.Tests.Snapshots;

/// <summary>The gauges that tell an operator whether workspaces would survive their machines.</summary>
public sealed class SnapshotGaugeTests
{
    [Fact]
    public void Gauges_FollowTheCopiesOfASuspendedWorkspace()
    {
        using var world = SnapshotWorld.Create();
        Sandbox box = world.Suspend("kept");
        world.RunFor(5);
        DataSnapshot snapshot = world.Protection(box).Snapshot!;

        Assert.Equal(["protection=replicated 1"], Observe("swarm.cluster.workspaces"));
        Assert.Equal(["copies=2 1"], Observe("swarm.cluster.snapshots"));
        Assert.Equal(
            snapshot.NodeIds.Select(id => $"node={world.MachineOf(id).Name}").Order(StringComparer.Ordinal),
            Observe("swarm.cluster.snapshots.size")
                .Where(static m => !m.EndsWith(" 0", StringComparison.Ordinal))
                .Select(static m => m.Split(' ')[0])
        );

        world.Destroy(world.MachineOf(box.NodeId));

        Assert.Equal(["protection=local 1"], Observe("swarm.cluster.workspaces"));
        Assert.Equal(["copies=1 1"], Observe("swarm.cluster.snapshots"));

        IEnumerable<string> Observe(string name) =>
            new SandboxFeature()
                .Declared.Gauges.Single(gauge => gauge.Name == name)
                .Observe(world.State)
                .Select(static m => $"{m.Tags[0].Key}={m.Tags[0].Value} {m.Value}")
                .Order(StringComparer.Ordinal);
    }
}
