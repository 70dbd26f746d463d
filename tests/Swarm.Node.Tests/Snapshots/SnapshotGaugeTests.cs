// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;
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

        IEnumerable<string> Observe(string name) => Read(world, name);
    }

    [Fact]
    public void FailingSnapshot_IsLoggedOnce_AndCountedUntilItSucceeds()
    {
        const string Failing = "swarm.cluster.snapshots.failing";
        using var world = SnapshotWorld.Create();
        world.Machines.ForEach(static machine => machine.Layers.Quota = 0);

        Assert.Throws<SwarmException>(() => world.Suspend("kept"));
        world.RunFor(60);

        Assert.Equal(["step=copy 0", "step=save 1"], Read(world, Failing));
        Assert.Equal(1, world.Logged("snapshot of workspace 'alice'"));

        Sandbox box = world.Find()!;
        world.MachineOf(box.NodeId).Layers.Quota = long.MaxValue;
        world.Settle(() => Read(world, Failing).Contains("step=copy 1") ? null : "the copy has not failed", 300);
        world.Call(() => box.SuspendAsync());

        world.Machines.ForEach(static machine => machine.Layers.Quota = long.MaxValue);
        world.Settle(() => world.Protection(box).Message, 600);
        Assert.Equal(["step=copy 0", "step=save 0"], Read(world, Failing));
    }

    private static IEnumerable<string> Read(SnapshotWorld world, string name) =>
        new SandboxFeature()
            .Declared.Gauges.Concat(new ProtectionFeature().Gauges)
            .Single(gauge => gauge.Name == name)
            .Observe(world.State)
            .Select(static m => $"{m.Tags[0].Key}={m.Tags[0].Value} {m.Value}")
            .Order(StringComparer.Ordinal);
}
