// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Hosting.Tests.Sandboxes;
using Swarm.Manager;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Snapshots;

/// <summary>Machines that all run containers. The first one only calls, so that tests can break any other.</summary>
internal class SnapshotWorld : SandboxWorld
{
    protected SnapshotWorld(ulong seed, bool keepsLogs, int managers)
        : base(seed, keepsLogs, managers) { }

    public static ContainerSandboxBuilder Workspace { get; } =
        Anywhere.Constraint("node.hostname!=host-1").SuspendWhenIdle(TimeSpan.FromHours(1));

    public SwarmClient Client => Machines[0].Node.Client;

    public static new SnapshotWorld Create(int managers = 3)
    {
        var world = new SnapshotWorld(seed: 1, keepsLogs: true, managers);
        world.StartAll();
        return world;
    }

    public SandboxMachine MachineOf(string nodeId) => Machines.Single(m => m.Name == State.Get<Node>(nodeId)!.Description.Hostname);

    public string IdOf(SandboxMachine machine) =>
        State.All<Node>().Where(n => n.Description?.Hostname == machine.Name).MaxBy(static n => n.Meta.CreatedAt)!.Id;

    /// <summary>Creates a workspace with one file, and suspends it.</summary>
    public Sandbox Suspend(string text, SandboxBuilder? spec = null, string id = "alice", string path = "/work/note")
    {
        Sandbox box = Open(spec ?? Workspace, id);
        Write(box, text, path);
        Call(() => box.SuspendAsync());
        return box;
    }

    public void Write(Sandbox box, string text, string path = "/work/note") => Call(() => box.Files.WriteAsync(path, text));

    public string Read(Sandbox box, string path = "/work/note") => Call(_ => box.Files.ReadTextAsync(path));

    public SandboxProtection Protection(Sandbox box)
    {
        Call(() => box.RefreshAsync());
        return box.Protection;
    }

    public void Drain(SandboxMachine machine) =>
        Call(c => c.Nodes.UpdateAsync(IdOf(machine), static spec => spec.Availability = NodeSpec.Types.Availability.Drain));

    /// <summary>Loses a machine for good, and waits until the managers have noticed.</summary>
    public string Destroy(SandboxMachine machine)
    {
        string id = IdOf(machine);
        CutPower(machine);
        machine.Engine.Dispose();
        Until(() => FindLeader() is not null && DataNodes.IsDown(State.Get<Node>(id)));
        return id;
    }

    public void RemoveNode(string id, bool force)
    {
        if (State.Get<Node>(id)!.Role == NodeRole.Manager)
        {
            Call(c => c.Nodes.UpdateAsync(id, static spec => spec.DesiredRole = NodeRole.Worker));
            Until(() => State.Get<Node>(id)?.Role == NodeRole.Worker);
        }

        Call(() => Client.Nodes.RemoveAsync(id, force));
    }

    /// <summary>Damages every layer that a machine has.</summary>
    public static void Corrupt(SandboxMachine machine)
    {
        foreach ((string name, long length) in machine.Layers.List().Where(static file => file.Value > 0))
        {
            machine.Layers.FlipBit(name, (int)(length / 2));
        }
    }

    /// <summary>Starts a service that mounts the volume "rows" at /data, and returns its machine.</summary>
    public SandboxMachine StartDatabase(string rows, Func<ServiceBuilder, ServiceBuilder>? change = null)
    {
        ServiceBuilder spec = ServiceBuilder
            .Replicated("db")
            .Container(static c => c.Image("box").Volume("rows", "/data"))
            .Constraint("node.hostname!=host-1");
        Call(c => c.Services.CreateAsync((change?.Invoke(spec) ?? spec).Build()));
        FakeProcess database = WaitForDatabase();
        database.Files["/data/table"] = Encoding.UTF8.GetBytes(rows);
        RunFor(2);
        return Machines.Single(m => m.Engine == database.Container.Engine);
    }

    public IEnumerable<FakeProcess> Databases => Started.Where(static p => p.Exit is null && p.Container.Definition.ServiceId.Length > 0);

    public FakeProcess WaitForDatabase()
    {
        Until(() =>
            Databases.Any(p =>
                State.Get<ClusterTask>(p.Container.Definition.Id) is { DesiredState: TaskState.Running, Status.State: TaskState.Running }
            )
        );
        return Assert.Single(Databases);
    }

    public void AssertDatabase(SandboxMachine machine, string rows)
    {
        FakeProcess database = WaitForDatabase();
        Assert.Same(machine.Engine, database.Container.Engine);
        Assert.Equal(rows, Encoding.UTF8.GetString(database.Files["/data/table"]));
        Settle(
            () =>
                string.Join(
                    ", ",
                    Machines.Where(m => m != machine && !m.IsOff && m.Engine.Volumes.Has("rows", "")).Select(static m => m.Name)
                ),
            60
        );
    }

    /// <summary>Removes a volume. A node may still be reconnecting after a partition, so this follows the advice to try again, once.</summary>
    public void RemoveVolume(string name)
    {
        try
        {
            Call(c => c.Volumes.RemoveLocalAsync(name));
        }
        catch (Core.SwarmException e) when (e.Message.EndsWith("not responding. Try again later", StringComparison.Ordinal))
        {
            RunFor(30);
            Call(c => c.Volumes.RemoveLocalAsync(name));
        }
    }

    /// <summary>Gets the managers that can make a call now.</summary>
    public SandboxMachine[] GetCallers() =>
        [.. Machines.Where(m => m != Worker && m is { Responds: true, Started.IsCompletedSuccessfully: true })];

    public SandboxMachine OtherThan(SandboxMachine machine) => Machines.Skip(1).Last(m => m != machine);
}
