// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Hosting.Tests.Sandboxes;
using static Swarm.Hosting.Tests.Snapshots.SnapshotWorld;

namespace Swarm.Hosting.Tests.Snapshots;

/// <summary>No node leaves with the last copy of anything, unless it is forced to.</summary>
public sealed class LastCopyTests : IDisposable
{
    private const string OnWorker = "node.hostname==worker";

    private readonly SnapshotWorld _world = Create();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Remove_OfAManagerWithADatabase_IsRefused_AndTheAdviceKeepsTheRows()
    {
        SandboxMachine source = _world.StartDatabase("rows", static s => s.Constraint("node.role==manager"));
        string id = _world.IdOf(source);

        SwarmException refusal = Refuse(() => _world.Client.Nodes.RemoveAsync(id));

        MessageAssert.Mentions(refusal.Message, "volume rows", $"node drain --move-data {source.Name}", $"node demote {source.Name}");
        Drain(id);
        _world.RemoveNode(_world.Destroy(source), force: false);
        _world.AssertDatabase(_world.Machines.Single(m => m != source && m.Engine.Volumes.Has("rows", "")), "rows");
    }

    [Fact]
    public void Remove_RightAfterDemotingADeadManager_Works()
    {
        SandboxMachine source = _world.StartDatabase("rows", static s => s.Constraint("node.role==manager"));
        string id = _world.Destroy(source);
        MessageAssert.Mentions(Refuse(() => _world.Client.Nodes.RemoveAsync(id, force: true)).Message, "demoted");

        _world.Call(async () =>
        {
            await _world.Client.Nodes.UpdateAsync(id, static spec => spec.DesiredRole = NodeRole.Worker);
            await _world.Client.Nodes.RemoveAsync(id, force: true);
        });

        Assert.Null(_world.State.Get<Node>(id));
    }

    [Fact]
    public void Remove_OfADeadNodeWithADatabase_NeedsForce_AndTheSnapshotThenRestoresIt()
    {
        SandboxMachine source = _world.StartDatabase("rows");
        DataSnapshot snapshot = _world.Call(static c => c.Volumes.SnapshotAsync("rows"));
        _world.WaitForDatabase();
        string id = _world.Destroy(source);

        SwarmException refusal = Assert.Throws<SwarmException>(() => _world.RemoveNode(id, force: false));

        MessageAssert.Mentions(refusal.Message, "volume rows", "start the node", $"node rm --force {source.Name}", "volume restore");
        Assert.DoesNotContain(snapshot.Id, refusal.Message);
        _world.RemoveNode(id, force: true);
        _world.Call(() => _world.Client.Volumes.RestoreAsync("rows", snapshot));
        Assert.Equal("rows"u8.ToArray(), _world.WaitForDatabase().Files["/data/table"]);
    }

    [Fact]
    public void Remove_OfTheLastHolderOfASnapshot_IsRefused_UntilItHasAnotherCopy()
    {
        Sandbox box = _world.Open(Workspace.Constraint(OnWorker));
        _world.Machines.SkipLast(1).ToList().ForEach(static machine => machine.Layers.Quota = 0);
        DataSnapshot snapshot = _world.Call(_ => box.SnapshotAsync());
        _world.Call(() => box.RemoveAsync());
        string id = StopWorker();

        MessageAssert.Mentions(Refuse(() => _world.Client.Nodes.RemoveAsync(id)).Message, $"snapshot {snapshot.Id}");

        _world.Machines.ForEach(static machine => machine.Layers.Quota = long.MaxValue);
        _world.Start(_world.Worker);
        _world.RunFor(30);
        Drain(id);
        _world.RemoveNode(StopWorker(), force: false);
        Assert.NotEmpty(Assert.Single(_world.Call(static c => c.Snapshots.ListAsync())).NodeIds.Except([id]));
    }

    [Fact]
    public void Remove_OfTheLastHolderOfALostWorkspace_IsRefused()
    {
        Sandbox box = _world.Suspend("old");
        _world.Write(box, "new");
        string home = box.NodeId;
        SandboxMachine holder = _world.MachineOf(_world.Protection(box).Snapshot!.NodeIds.Single(id => id != home));
        _world.Machines.Where(m => m != holder).ToList().ForEach(static machine => machine.Layers.Quota = 0);
        _world.RemoveNode(_world.Destroy(_world.MachineOf(home)), force: true);
        _world.RunFor(5);

        MessageAssert.Mentions(Refuse(() => _world.Client.Nodes.RemoveAsync(_world.IdOf(holder))).Message, "workspace 'alice'");
    }

    [Fact]
    public void Remove_OfANodeWithTheVolumeOfARun_IsRefused_UntilTheVolumeIsRemoved()
    {
        Sandbox box = _world.Open(SandboxWorld.Box.Container(static c => c.Volume("results", "/out")));
        _world.Call(() => box.RemoveAsync());
        string id = _world.IdOf(_world.Worker);

        MessageAssert.Mentions(Refuse(() => _world.Client.Nodes.RemoveAsync(id)).Message, "volume results");

        Assert.True(_world.Call(static c => c.Volumes.RemoveLocalAsync("results")));
        _world.RemoveNode(StopWorker(), force: false);
    }

    [Fact]
    public void Remove_OfTheOnlyNodeOfAGlobalService_IsRefused_WithoutAdvisingADrain()
    {
        Deploy(ServiceBuilder.Global("db").Constraint(OnWorker), "rows");
        _world.RunFor(30);
        string id = StopWorker();

        SwarmException refusal = Refuse(() => _world.Client.Nodes.RemoveAsync(id));

        MessageAssert.Mentions(refusal.Message, "volume rows", "--force");
        Assert.DoesNotContain("--move-data", refusal.Message);
    }

    [Fact]
    public void Remove_OfANodeWithOnlyReplaceableData_NeedsNoForce()
    {
        Deploy(ServiceBuilder.Replicated("cache").Label("swarm.data.stay", "false").Constraint(OnWorker), "cache");
        string removed = Deploy(ServiceBuilder.Replicated("former").Label("swarm.data.stay", "false").Constraint(OnWorker), "former");
        Deploy(ServiceBuilder.Global("agent"), "positions");
        Deploy(ServiceBuilder.Replicated("web").Replicas(4), "sessions");
        _world.Worker.Engine.Volumes.Create("foreign", "someone", []);
        _world.Open(SandboxWorld.Box.Label("swarm.data.stay", "false").Container(static c => c.Volume("packages", "/packages")), "build");
        Sandbox box = _world.Suspend("files", Workspace.Constraint(OnWorker).Container(static c => c.Volume("home", "/home")));
        _world.Call(_ => box.SnapshotAsync());
        _world.RunFor(30);
        _world.Call(() => _world.Client.Services.RemoveAsync(removed));

        _world.RemoveNode(StopWorker(), force: false);

        Assert.Equal(3, _world.State.All<Node>().Count());
    }

    [Theory]
    [InlineData("node.role==worker")]
    [InlineData("node.role==manager")]
    public void Leave_WithADatabase_IsRefused_AndTheAdviceKeepsTheRows(string constraint)
    {
        SandboxMachine source = _world.StartDatabase("rows", s => s.Constraint(constraint));
        string id = _world.IdOf(source);
        NodeRole role = _world.State.Get<Node>(id)!.Role;

        SwarmException refusal = Assert.Throws<SwarmException>(() => Leave(source, force: false));

        MessageAssert.Mentions(refusal.Message, "volume rows", $"node drain --move-data {source.Name}");
        Assert.Equal(role, _world.State.Get<Node>(id)!.Spec.DesiredRole);
        string service = _world.State.All<Service>().Single().Id;
        _world.Call(() => _world.Client.Services.RemoveAsync(service));
        Drain(id);
        Leave(source, force: false);
        Assert.Equal(SwarmNodeState.NoCluster, source.Node.Status.State);
        Assert.Single(_world.Machines, m => m != source && m.Engine.Volumes.Has("rows", ""));
    }

    [Fact]
    public void Leave_OfBothHoldersInARow_StopsAtTheSecond()
    {
        Sandbox box = _world.Open(Workspace.Constraint(OnWorker));
        _world.Machines[0].Layers.Quota = 0;
        DataSnapshot snapshot = _world.Call(_ => box.SnapshotAsync());
        _world.Call(() => box.RemoveAsync());
        SandboxMachine second = snapshot.NodeIds.Select(_world.MachineOf).Single(m => m != _world.Worker);
        _world.Machines.ForEach(static machine => machine.Layers.Quota = 0);

        Leave(_world.Worker, force: false);

        MessageAssert.Mentions(Assert.Throws<SwarmException>(() => Leave(second, force: false)).Message, $"snapshot {snapshot.Id}");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Leave_WithoutManagers_NeedsForceOnlyIfTheNodeHasData(bool hasData)
    {
        if (hasData)
        {
            _world.Suspend("files", Workspace.Constraint(OnWorker));
        }

        _world.Machines.SkipLast(1).ToList().ForEach(_world.CutPower);

        if (hasData)
        {
            MessageAssert.Mentions(Assert.Throws<SwarmException>(() => Leave(_world.Worker, force: false)).Message, "no manager");
            Assert.NotEqual(0, _world.Worker.Layers.UsedBytes);
        }

        Leave(_world.Worker, force: hasData);
        Assert.Equal(SwarmNodeState.NoCluster, _world.Worker.Node.Status.State);
    }

    private string Deploy(ServiceBuilder service, string volume)
    {
        ServiceSpec spec = service.Container(c => c.Image("box").Volume(volume, "/data")).Build();
        _world.Call(c => c.Services.CreateAsync(spec));
        return _world.State.GetByName<Service>(spec.Annotations.Name)!.Id;
    }

    private SwarmException Refuse(Func<Task> call) => Assert.Throws<SwarmException>(() => _world.Call(call));

    private void Drain(string id) => _world.Call(c => c.Drains.RunAsync([id], new DrainOptions { MoveData = true }));

    private void Leave(SandboxMachine machine, bool force) =>
        _world.Await(machine.Host.Create("caller").RunAsync(() => machine.Node.LeaveAsync(force)));

    private string StopWorker()
    {
        string id = _world.IdOf(_world.Worker);
        _world.CutPower(_world.Worker);
        _world.Until(() => _world.State.Get<Node>(id)!.Status.State == NodeStatus.Types.State.Down);
        return id;
    }
}
