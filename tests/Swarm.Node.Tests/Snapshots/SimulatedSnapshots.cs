// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting.Tests.Sandboxes;
using Swarm.Manager;

namespace Swarm.Hosting.Tests.Snapshots;

internal enum SnapshotFault
{
    Crash,
    CrashLeader,
    CutPower,
    RestartEngine,
    Isolate,
    ResetConnections,
    Pause,
    Prune,
    Drain,
    FillStorage,
    FillEngine,
    Corrupt,
    Destroy,
    ReturnDuringRecovery,
    RestoreOnFullDisk,
    RestoreBackup,
}

/// <summary>Injects faults under a <see cref="SnapshotWorkload"/> and a <see cref="DatabaseWorkload"/>, mostly while data is on its way.</summary>
internal sealed class SimulatedSnapshots : SnapshotWorld
{
    private readonly SnapshotWorkload _workload;
    private readonly DatabaseWorkload _database;

    public SimulatedSnapshots(ulong seed, bool keepsLogs)
        : base(seed, keepsLogs, managers: 3)
    {
        Network.Options.MaxDelay = TimeSpan.FromMilliseconds(Pick(1, 5, 20));
        Machines.ForEach(machine => machine.Engine.Latency = TimeSpan.FromMilliseconds(Pick(0, 10, 100)));
        _workload = new SnapshotWorkload(this, Random.Fork());
        _database = new DatabaseWorkload(this, Random.Fork());
    }

    public void Simulate(IReadOnlyList<int> faults)
    {
        StartAll();
        _workload.Begin();
        _database.Begin();
        foreach (int index in faults)
        {
            // Each fault has its own generator, so leaving one out does not change the others.
            Inject(new SeededRandom(Loop.Seed, (ulong)index + 1));
        }

        Recover();
        Quiet();
        _database.Finish(_workload.HasDamagedCopies);
        _workload.Finish();
        foreach (DataSnapshot snapshot in Call(static c => c.Snapshots.ListAsync()).Where(static s => !s.IsAutomatic))
        {
            Call(c => c.Snapshots.RemoveAsync(snapshot.Id));
        }

        // Whatever the cluster has copied unasked goes with its workspace or its volume.
        Settle(() => SnapshotRecords.ReadAll(State).FirstOrDefault()?.Info.ToString(), 60);
        AssertCleansUp(seconds: 600);
        Settle(() => Machines.Find(static m => !m.Engine.Volumes.Identities.IsEmpty) is { } m ? $"{m.Name} still has a volume" : null, 600);
    }

    public override void RunFor(TimeSpan time)
    {
        TimeSpan step = Seconds(0.25);
        for (TimeSpan left = time; left > TimeSpan.Zero; left -= step)
        {
            _workload.Step();
            _database.Step();
            Loop.RunFor(left < step ? left : step);
        }
    }

    public void NoteState()
    {
        foreach (ClusterTask task in State.All<ClusterTask>())
        {
            Note($"task {task.Id} on {DataNodes.GetName(State, task.NodeId)} should be {task.DesiredState}: {task.Status}");
        }

        foreach (SandboxRecord record in State.ResourcesByKind(SandboxRecords.Kind).Select(SandboxRecords.Read))
        {
            WorkspaceProtection.Describe(record, State);
            Note($"workspace {record}");
        }

        State.ResourcesByKind(DataOperationRecords.Kind).ToList().ForEach(stored => Note($"operation {DataOperationRecords.Read(stored)}"));
        State.ResourcesByKind(DataLocationRecords.Kind).ToList().ForEach(stored => Note($"location {DataLocationRecords.Read(stored)}"));
        Machines.ForEach(m => Note($"{m.Name} is {IdOf(m)}, and has the volumes {string.Join(' ', m.Engine.Volumes.Identities)}"));
    }

    private void Inject(SeededRandom random)
    {
        var kind = (SnapshotFault)random.Next(Enum.GetValues<SnapshotFault>().Length);
        if (kind >= SnapshotFault.Destroy)
        {
            Recover();
        }

        if (kind > SnapshotFault.Destroy)
        {
            Note($"- {kind}");
            Quiet();
            Stage(kind, random);
            _workload.IsActive = true;
            _database.IsActive = true;
            return;
        }

        RunFor(random.NextTimeSpan(Seconds(0.1), Seconds(6)));
        SandboxMachine? machine = kind switch
        {
            SnapshotFault.CrashLeader => FindLeader(),
            SnapshotFault.Destroy => Worker,
            _ => Machines[random.Next(Machines.Count)],
        };

        // Nothing keeps a copy of a service's volume, and a prune deletes it while the service is stopped.
        bool isSpared = kind is SnapshotFault.Prune or SnapshotFault.Destroy && machine!.Engine.Volumes.Has(DatabaseWorkload.Rows, "");
        if (machine is { Responds: true } && !isSpared)
        {
            Note($"- {kind} {machine.Name}");
            CountEffect(kind);
            Execute(kind, machine, random);
        }

        RunFor(Seconds(random.Next(3) == 0 ? 45 : 4));
        if (random.Next(3) > 0)
        {
            Recover();
        }
    }

    private void Execute(SnapshotFault kind, SandboxMachine machine, SeededRandom random)
    {
        switch (kind)
        {
            case SnapshotFault.Crash or SnapshotFault.CrashLeader:
                Crash(machine);
                break;
            case SnapshotFault.CutPower:
                CutPower(machine);
                break;
            case SnapshotFault.RestartEngine:
                machine.Engine.CutPower();
                break;
            case SnapshotFault.Isolate:
                Isolate(machine);
                break;
            case SnapshotFault.ResetConnections:
                ResetConnections(machine);
                break;
            case SnapshotFault.Pause:
                machine.Host.Pause(random.NextTimeSpan(Seconds(1), Seconds(40)));
                break;
            case SnapshotFault.Prune:
                _workload.BeforePrune(machine);
                machine.Engine.Prune();
                break;
            case SnapshotFault.Drain when FindLeader() is not null:
                string id = IdOf(machine);
                _ = Begin(c => c.Nodes.UpdateAsync(id, static spec => spec.Availability = NodeSpec.Types.Availability.Drain), machine);
                break;
            case SnapshotFault.FillStorage:
                machine.Layers.Quota = machine.Layers.UsedBytes + random.Next(2_000);
                break;
            case SnapshotFault.FillEngine:
                machine.Engine.IsDiskFull = true;
                break;
            case SnapshotFault.Corrupt:
                _workload.HasDamagedCopies = true;
                Corrupt(machine);
                break;
            case SnapshotFault.Destroy:
                Replace(machine);
                break;
        }
    }

    // These need several things to happen in order, which random faults rarely bring about.
    private void Stage(SnapshotFault kind, SeededRandom random)
    {
        bool isStaged = kind switch
        {
            SnapshotFault.ReturnDuringRecovery => ReturnDuringRecovery(random),
            SnapshotFault.RestoreOnFullDisk => _database.RestoreOnFullDisk(),
            _ => _database.RestoreBackup(Seconds(random.Next(2) * 30)),
        };
        if (isStaged)
        {
            CountEffect(kind);
        }
    }

    private bool ReturnDuringRecovery(SeededRandom random)
    {
        if (_workload.SuspendSharing() is not { } home)
        {
            return false;
        }

        string id = IdOf(home);
        SandboxMachine[] others = [.. Machines.Where(machine => machine != home)];
        TimeSpan[] latencies = [.. others.Select(static machine => machine.Engine.Latency)];
        Isolate(home);
        Settle(() => State.Get<Node>(id) is { Status.State: NodeStatus.Types.State.Down } ? null : "the node is not down", 300);

        // The other engines are slow, as when they load a large image.
        Array.ForEach(others, machine => machine.Engine.Latency = random.NextTimeSpan(Seconds(1), Seconds(20)));
        _workload.WriteShared(0, others[0]);
        RunFor(random.NextTimeSpan(Seconds(0.5), Seconds(20)));
        Recover();
        _workload.WriteShared(1, others[0]);
        RunFor(20);
        Array.ForEach([.. others.Zip(latencies)], static slow => slow.First.Engine.Latency = slow.Second);
        return true;
    }

    private void Quiet()
    {
        _workload.IsActive = false;
        _database.IsActive = false;
        Settle(() => _workload.FindCall() ?? _database.FindCall(), 900);
    }

    private void Replace(SandboxMachine machine)
    {
        string id = IdOf(machine);
        _workload.BeforeLoss(machine);
        CutPower(machine);
        machine.Engine.Dispose();
        machine.Engine.Prune();
        RunFor(40);
        Call(() => Client.Nodes.RemoveAsync(id, force: true));
        LoseDirectory(machine);
    }

    private void Recover()
    {
        Note("- all faults end");
        StopFaults();
        PowerOnAll();
        foreach (SandboxMachine machine in Machines)
        {
            machine.Layers.Quota = long.MaxValue;
            machine.Engine.IsDiskFull = false;
        }

        Settle(() => Machines.Find(m => !IsReady(m)) is { } late ? $"{late.Name} is not ready: {late.Node.Status}" : null, seconds: 900);
        foreach (Node node in State.All<Node>().Where(DataNodes.IsDrained))
        {
            Call(c => c.Nodes.UpdateAsync(node.Id, static spec => spec.Availability = NodeSpec.Types.Availability.Active));
        }
    }

    private bool IsReady(SandboxMachine machine) =>
        machine is { Responds: true, Started.IsCompletedSuccessfully: true, Node.Status.IsReady: true }
        && State.Get<Node>(machine.Node.NodeId) is { Status.State: NodeStatus.Types.State.Ready };
}
