// SPDX-License-Identifier: Apache-2.0
using Swarm.Hosting.Tests.Sandboxes;

namespace Swarm.Hosting.Tests.Snapshots;

/// <summary>Moves a volume between two nodes, neither of which leads.</summary>
public sealed class LayerCopyTests : IDisposable
{
    private const string Relayed = "pass through the leader";

    private readonly SnapshotWorld _world = SnapshotWorld.Create(managers: 2);
    private readonly SandboxMachine _source;
    private readonly SandboxMachine _target;

    public LayerCopyTests()
    {
        _source = _world.StartDatabase("rows");
        _target = _world.OtherThan(_source);
        _world.WaitForDatabase().Files["/data/large"] = SandboxWorld.RandomBytes(1_000_000);
        Assert.Same(_world.Machines[0], _world.FindLeader());
    }

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Bytes_NeverReachTheLeader()
    {
        _world.Network.DropLargeMessages(_source.Name, _world.Machines[0].Name, maxBytes: 16_000);

        MoveThereAndBack();

        Assert.Equal(0, _world.Logged(Relayed));
    }

    [Fact]
    public void NodesCannotReachEachOther_TheLeaderRelays_AndSaysSo()
    {
        _world.Network.Cut(_source.Name, _target.Name);

        MoveThereAndBack();

        Assert.Equal(2, _world.Logged(Relayed));
    }

    private void MoveThereAndBack()
    {
        foreach (SandboxMachine machine in (SandboxMachine[])[_target, _source])
        {
            _world.Call(c => c.Volumes.MoveAsync("rows", machine.Name));
            _world.AssertDatabase(machine, "rows");
        }
    }
}
