// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting.Tests.Sandboxes;
using Swarm.Manager;
using Swarm.Testing;
using static Swarm.Hosting.Tests.Sandboxes.SandboxWorld;

namespace Swarm.Hosting.Tests.Snapshots;

internal enum SnapshotPath
{
    WorkspaceMoved,
    WorkspaceRestored,
    WorkspaceForked,
    LossReported,
    VolumeMoved,
    MoveFailed,
}

/// <summary>
/// Writes to workspaces and a database while it saves, restores and moves them. Every start must find all acknowledged files, and run
/// alone. A workspace may be lost only if its protection said so beforehand, and then must say so instead of starting.
/// </summary>
internal sealed class SnapshotWorkload(SnapshotWorld world, SeededRandom random)
{
    public const string Rows = "rows";

    private readonly List<Subject> _subjects = [];
    private readonly List<string> _violations = [];
    private readonly Subject _database = new("db");
    private bool _isActive;
    private int _numbers;

    /// <summary>Gets or sets whether the protection may count a copy that is useless.</summary>
    public bool HasDamagedCopies { get; set; }

    private IEnumerable<Subject> Workspaces => _subjects.Where(subject => subject != _database);

    public void Begin()
    {
        for (int i = 0; i < 3; i++)
        {
            var workspace = new Subject($"workspace-{i}") { HasVolume = i == 0 };
            ContainerSandboxBuilder spec = Anywhere.Command(world.Install(p => RunMainAsync(p, workspace))).SuspendWhenIdle(Seconds(3));
            world.Open(workspace.HasVolume ? spec.Container(c => c.Volume(workspace.Id, "/data")) : spec, workspace.Id);
            _subjects.Add(workspace);
        }

        string program = world.Install(p => RunMainAsync(p, _database));
        ServiceBuilder service = ServiceBuilder.Replicated("db").Container(c => c.Image("box").Command(program).Volume(Rows, "/data"));
        world.Call(c => c.Services.CreateAsync(service.Build()));
        world.WaitForDatabase();
        _subjects.Add(_database);
        _isActive = true;
    }

    public void BeforePrune(SandboxMachine machine)
    {
        foreach (Subject workspace in Workspaces.Where(w => machine.Engine.Containers.All(c => !c.IsRunning || !IsOf(c, w))))
        {
            bool isThere = machine.Engine.Containers.Any(c => IsOf(c, workspace)) || machine.Engine.Volumes.Has(workspace.Id, "");
            workspace.MayBeLost |=
                isThere && (HasDamagedCopies || FindProtection(workspace) is not { Level: >= Protection.Types.Level.Local });
        }
    }

    public void BeforeLoss(SandboxMachine machine)
    {
        // A call in progress may be about to start it there.
        foreach (Subject workspace in Workspaces)
        {
            workspace.MayBeLost |= HasDamagedCopies || FindProtection(workspace)?.SoleNodeIds.Contains(world.IdOf(machine)) != false;
            workspace.MayBeLost |= workspace.Call is not null && FindRecord(workspace)?.Info.State != SandboxInfo.Types.State.Suspended;
            workspace.Saved = null;
        }
    }

    public void Step()
    {
        if (_database.Main is { Exit: null } database && !database.Container.Engine.IsDiskFull)
        {
            string row = $"/data/row-{_numbers++ % 50}";
            database.Files[row] = BitConverter.GetBytes(_numbers);
            _database.Files[row] = _numbers;
        }

        SandboxMachine[] callers =
        [
            .. world.Machines.Where(static m => m is { Responds: true, Started.IsCompletedSuccessfully: true, Name: not "worker" }),
        ];
        foreach (Subject subject in _subjects)
        {
            if (subject.Call is var (caller, result) && (result.IsCompleted || caller.Crashed))
            {
                subject.Call = null;
                Judge(subject, caller.Crashed ? null : result.Exception?.InnerException);
            }

            if (
                _isActive
                && subject is { Call: null, IsLost: false }
                && callers.Length > 0
                && random.Next(subject == _database ? 30 : 14) == 0
            )
            {
                SandboxMachine machine = callers[random.Next(callers.Length)];
                int kind = random.Next(7);
                subject.Call = (machine.Host, world.Begin(client => CallAsync(client, subject, kind, machine.Host.Time), machine));
            }
        }

        if (_violations.Count > 0)
        {
            throw new InvariantViolationException(_violations[0]);
        }
    }

    /// <summary>Checks on the healed cluster that everything has its files, and removes it all.</summary>
    public void Finish()
    {
        _isActive = false;
        world.Settle(() => _subjects.Find(static s => s.Call is not null) is { } s ? $"a call to {s.Id} has not returned" : null, 900);
        world.Settle(() => world.State.ResourcesByKind(VolumeLockRecords.Kind).FirstOrDefault()?.Id, 900);
        foreach (Subject workspace in Workspaces)
        {
            try
            {
                world.Call(client => CallAsync(client, workspace, kind: 0, world.Machines[0].Host.Time));
            }
            catch (SwarmException e) when (workspace.MayBeLost || (workspace.Restoring is not null && HasDamagedCopies))
            {
                Judge(workspace, e);
            }
        }

        world.WaitForDatabase();
        Step();
        world.Call(async () => await world.Client.Services.RemoveAsync((await world.Client.Services.ResolveAsync("db")).Id));
        world.List().ForEach(box => world.Call(() => box.RemoveAsync()));
        world.RunFor(30);
        foreach (DataSnapshot snapshot in world.Call(static c => c.Snapshots.ListAsync()).Where(static s => !s.IsAutomatic))
        {
            world.Call(c => c.Snapshots.RemoveAsync(snapshot.Id));
        }

        world.Call(static c => c.Volumes.RemoveLocalAsync(Rows));
        world.Call(c => c.Volumes.RemoveLocalAsync(_subjects[0].Id));
    }

    private static bool IsOf(FakeContainer container, Subject workspace) =>
        container.Definition.Spec.Container.Labels.GetValueOrDefault(OrphanedWorkspace.IdLabel) == workspace.Id;

    private static bool Has(FakeProcess process, KeyValuePair<string, int> file) =>
        process.Files.TryGetValue(file.Key, out byte[]? bytes) && bytes.SequenceEqual(BitConverter.GetBytes(file.Value));

    private SandboxRecord? FindRecord(Subject workspace) => SandboxRecords.Find(world.State, SandboxRecords.GetKey(workspace.Id));

    private Protection? FindProtection(Subject workspace) =>
        FindRecord(workspace) is { } record ? WorkspaceProtection.Describe(record, world.State).Protection : null;

    private void Require(bool holds, Subject subject, string problem)
    {
        if (!holds)
        {
            _violations.Add($"{subject.Id} {problem}");
        }
    }

    private Task<int> RunMainAsync(FakeProcess process, Subject subject)
    {
        if (subject != _database && !IsOf(process.Container, subject))
        {
            world.CountEffect(SnapshotPath.WorkspaceForked);
            return process.RunUntilKilledAsync();
        }

        Require(subject.Main is not { Exit: null }, subject, "is running twice");
        string[] missing = [.. subject.Files.Where(file => !Has(process, file)).Select(static file => file.Key)];
        bool isRestored = subject.Restoring?.Files.All(file => Has(process, file)) == true;
        Require(missing.Length == 0 || isRestored, subject, $"has lost {string.Join(", ", missing)}");
        if (subject.Main is { } former && former.Container.Engine != process.Container.Engine)
        {
            world.CountEffect(subject == _database ? SnapshotPath.VolumeMoved : SnapshotPath.WorkspaceMoved);
        }

        subject.Main = process;
        return process.RunUntilKilledAsync();
    }

    private async Task<bool> CallAsync(SwarmClient client, Subject subject, int kind, TimeProvider time)
    {
        if (subject == _database)
        {
            using var cancel = new CancellationTokenSource(Seconds(kind == 0 ? 0.3 : 900), time);
            await (kind == 1 ? (Task)client.Volumes.SnapshotAsync(Rows) : client.Volumes.MoveAsync(Rows, cancellationToken: cancel.Token));
            return true;
        }

        Sandbox box = await client.Sandboxes.FindAsync(subject.Id) ?? throw new InvariantViolationException($"{subject.Id} has vanished");

        // A restore with an unknown outcome may still happen, so it is repeated until it has.
        switch (subject.Restoring is null ? kind : 5)
        {
            case 0 or 1:
                int number = _numbers++;
                string path = $"{(subject.HasVolume && kind == 0 ? "/data" : "")}/file-{number}";
                await box.Files.WriteAsync(path, BitConverter.GetBytes(number));
                subject.Files[path] = number;
                break;
            case 2 or 3:
                await box.SuspendAsync();
                break;
            case 4:
                subject.Saved = new Saved(await box.SnapshotAsync(), new(subject.Files));
                break;
            case 5 when (subject.Restoring ?? (subject.HasVolume ? null : subject.Saved)) is { } saved:
                subject.Restoring = saved;
                await box.RestoreAsync(saved.Snapshot);
                string[] kept = [.. subject.Files.Keys.Except(saved.Files.Keys).Where(subject.Main!.Files.ContainsKey)];
                Require(kept.Length == 0, subject, $"has kept {string.Join(", ", kept)} through a restore");
                subject.Files = new(saved.Files);
                subject.Restoring = null;
                world.CountEffect(SnapshotPath.WorkspaceRestored);
                break;
            case 6 when subject is { HasVolume: false, Saved: { } saved }:
                await using (TemporarySandbox fork = await client.Sandboxes.CreateAsync(Sandbox.FromSnapshot(saved.Snapshot)))
                {
                    foreach (string file in saved.Files.Keys.TakeLast(1))
                    {
                        Require(await fork.Files.GetInfoAsync(file) is not null, subject, $"has a fork without {file}");
                    }
                }

                break;
            case 6 when subject.HasVolume:
                await client.Volumes.MoveAsync(subject.Id);
                break;
        }

        return true;
    }

    private void Judge(Subject subject, Exception? error)
    {
        if (error is null)
        {
            return;
        }

        world.Note($"{subject.Id}: {error.Message}");
        Require(error is SwarmException, subject, $"failed: {error}");
        if (subject == _database)
        {
            world.CountEffect(SnapshotPath.MoveFailed);
        }
        else if (error is SandboxStoppedException && FindRecord(subject)?.Info.Exit is not null)
        {
            // A snapshot that the user has gone back to is the only copy of its files.
            Require(subject.MayBeLost || HasDamagedCopies, subject, $"was lost without a cause: {error.Message}");
            world.CountEffect(SnapshotPath.LossReported);
            subject.IsLost = subject.MayBeLost = true;
        }
    }

    private sealed record Saved(DataSnapshot Snapshot, Dictionary<string, int> Files);

    private sealed class Subject(string id)
    {
        public string Id => id;
        public bool HasVolume { get; init; }
        public Dictionary<string, int> Files { get; set; } = [];
        public FakeProcess? Main { get; set; }
        public (SimulatedHost Caller, Task Result)? Call { get; set; }
        public Saved? Saved { get; set; }
        public Saved? Restoring { get; set; }
        public bool MayBeLost { get; set; }
        public bool IsLost { get; set; }
    }
}
