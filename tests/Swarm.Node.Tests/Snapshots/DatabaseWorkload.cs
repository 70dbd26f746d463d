// SPDX-License-Identifier: Apache-2.0
using System.Formats.Tar;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting.Tests.Sandboxes;
using Swarm.Manager;
using Swarm.Testing;
using static Swarm.Hosting.Tests.Sandboxes.SandboxWorld;

namespace Swarm.Hosting.Tests.Snapshots;

/// <summary>
/// Writes to a database while it moves, saves and restores its volume. Every start must be alone, and find exactly its last rows or those
/// of a restore. Every restore must be undoable. After a failure, the database runs again, or the error says what to do.
/// </summary>
internal sealed class DatabaseWorkload(SnapshotWorld world, SeededRandom random)
{
    public const string Rows = "rows";

    private readonly List<string> _violations = [];

    // The restores that may still take effect.
    private readonly List<Dictionary<string, int>> _restoring = [];
    private Dictionary<string, int> _files = [];
    private (DataSnapshot Snapshot, Dictionary<string, int> Files)? _saved;
    private (DataSnapshot Snapshot, Dictionary<string, int> Files)? _undo;
    private (SimulatedHost Caller, Task Result)? _call;
    private FakeProcess? _main;
    private bool _isSaving;
    private bool _mustBeRestored;
    private int _numbers;

    public bool IsActive { get; set; }

    private IEnumerable<DataOperationRecord> Operations =>
        world
            .State.ResourcesByKind(DataOperationRecords.Kind)
            .Select(DataOperationRecords.Read)
            .Where(static operation => operation.Volumes.Any(static volume => volume.Name == Rows));

    private SandboxMachine? Home => world.Machines.Find(machine => machine.Engine == _main?.Container.Engine);

    public void Begin()
    {
        string program = world.Install(RunMainAsync);
        ServiceBuilder service = ServiceBuilder.Replicated("db").Container(c => c.Image("box").Command(program).Volume(Rows, "/data"));
        world.Call(c => c.Services.CreateAsync(service.Build()));
        world.WaitForDatabase();
        IsActive = true;
    }

    public string? FindCall() => _call is null && !IsBusy() ? null : "a call about the database has not returned";

    public void Step()
    {
        if (_main is { Exit: null } && !_main.Container.Engine.IsDiskFull && !_isSaving)
        {
            string row = $"/data/row-{_numbers++ % 50}";
            _main.Files[row] = BitConverter.GetBytes(_numbers);
            _files[row] = _numbers;
        }

        if (_call is var (caller, result) && (result.IsCompleted || caller.Crashed))
        {
            _call = null;
            _isSaving = false;
            Judge(caller.Crashed ? null : result.Exception?.InnerException);
        }

        if (IsActive && _call is null && random.Next(30) == 0 && world.GetCallers() is { Length: > 0 } callers && !IsBusy())
        {
            SandboxMachine machine = callers[random.Next(callers.Length)];
            int kind = random.Next(8);
            _call = (machine.Host, world.Begin(client => CallAsync(client, kind, machine.Host.Time), machine));
        }

        if (FindLockHolder() is { Status.Step: DataOperation.Types.Step.Finished } holder)
        {
            Require(
                holder.Status.Error.Contains("restore or import", StringComparison.Ordinal),
                $"stays stopped without advice: {holder.Status}"
            );
        }

        if (_violations.Count > 0)
        {
            throw new InvariantViolationException(_violations[0]);
        }
    }

    /// <summary>Restores a snapshot while the engine's disk is full. The database must go on without anyone freeing space.</summary>
    public bool RestoreOnFullDisk()
    {
        if (!TryWaitForDatabase())
        {
            return false;
        }

        DataSnapshot snapshot = world.Call(static c => c.Volumes.SnapshotAsync(Rows));
        world.WaitForDatabase();
        Home!.Engine.IsDiskFull = true;
        Assert.Throws<SwarmException>(() => world.Call(() => world.Client.Volumes.RestoreAsync(Rows, snapshot)));
        world.Settle(() => _main is { Exit: null } ? null : "a restore that was refused for a full disk has left the database stopped", 60);
        Home.Engine.IsDiskFull = false;
        return true;
    }

    /// <summary>Removes the service and its volume, and restores both from a backup of the same cluster.</summary>
    public bool RestoreBackup(TimeSpan delay)
    {
        using var directory = new TemporaryDirectory();
        string path = directory.At("backup");
        try
        {
            _isSaving = TryWaitForDatabase();
            world.RunFor(25);
            world.Call(c => BackupWorld.GetBackups(c).SaveAsync(path, new() { Unencrypted = true, WithData = _isSaving }));
        }
        catch (SwarmException e)
        {
            // A workspace may have lost its files.
            world.Note($"no backup: {e.Message}");
            _isSaving = false;
        }

        if (!_isSaving)
        {
            return false;
        }

        Remove();
        world.RunFor(delay);
        world.Call(c => BackupWorld.GetBackups(c).RestoreAsync(path, new() { Merge = true, AllowPartial = true }));
        world.Settle(() => _main is { Exit: null } ? null : "the database from the backup has not started", 120);
        _isSaving = false;
        return true;
    }

    /// <summary>Checks on the healed cluster that the database has its rows, and removes it.</summary>
    /// <param name="hasDamagedCopies">Whether the snapshot that would undo a failed restore may be useless.</param>
    public void Finish(bool hasDamagedCopies)
    {
        if (!TryWaitForDatabase())
        {
            Require(hasDamagedCopies, "was not rolled back");
            FollowAdvice();
        }

        world.WaitForDatabase();
        Step();
        Remove();
    }

    private static bool Has(FakeProcess process, Dictionary<string, int> files) =>
        process.Files.Keys.Count(static path => path.StartsWith("/data/", StringComparison.Ordinal)) == files.Count
        && files.All(file =>
            process.Files.TryGetValue(file.Key, out byte[]? bytes) && bytes.SequenceEqual(BitConverter.GetBytes(file.Value))
        );

    // Otherwise, a start just before the restore could not be told from the one after it.
    private bool CanTellRestore(Dictionary<string, int> files) =>
        !files.ToHashSet().SetEquals(_files) && (_main is { Exit: null } || FindLockHolder() is not null);

    private bool IsBusy() => world.FindLeader() is null || Operations.Any(static o => o.Status.Step != DataOperation.Types.Step.Finished);

    private DataOperationRecord? FindLockHolder()
    {
        string nodeId = VolumeUsers.GetLocations(world.State, Rows).Select(static found => found.Location.NodeId).FirstOrDefault("");
        return DataOperationRecords.Find(world.State, DataOperationRecords.FindLock(world.State, nodeId, Rows) ?? "");
    }

    private bool TryWaitForDatabase()
    {
        for (int waited = 0; waited < 120 && (FindLockHolder() is not null || _main is not { Exit: null }); waited++)
        {
            world.RunFor(1);
        }

        return FindLockHolder() is null && world.WaitForDatabase() is not null;
    }

    private void FollowAdvice()
    {
        using var archive = new MemoryStream();
        using (var writer = new TarWriter(archive, leaveOpen: true))
        {
            writer.WriteEntry(
                new GnuTarEntry(TarEntryType.RegularFile, "imported") { DataStream = new MemoryStream(BitConverter.GetBytes(-1)) }
            );
        }

        _restoring.Add(new() { ["/data/imported"] = -1 });
        world.Call(() => world.Client.Volumes.ImportAsync(Rows, new MemoryStream(archive.ToArray())));
    }

    private void Remove()
    {
        world.Call(async () => await world.Client.Services.RemoveAsync((await world.Client.Services.ResolveAsync("db")).Id));
        world.Settle(() => world.State.ResourcesByKind(VolumeLockRecords.Kind).FirstOrDefault(IsAboutRows)?.Id, 900);
        world.RemoveVolume(Rows);
        _undo = null;

        static bool IsAboutRows(Resource locks) => VolumeLockRecords.Read(locks)!.Operations.ContainsKey(Rows);
    }

    private void Require(bool holds, string problem)
    {
        if (!holds)
        {
            _violations.Add($"the database {problem}");
        }
    }

    private Task<int> RunMainAsync(FakeProcess process)
    {
        Require(_main is not { Exit: null }, "is running twice");
        Dictionary<string, int>? restored = _restoring.Find(files => Has(process, files));
        Require(restored is not null || (Has(process, _files) && !_mustBeRestored), "has neither its last rows nor those of a restore");
        if (restored is not null && !Has(process, _files))
        {
            SnapshotInfo[] undo =
            [
                .. SnapshotRecords
                    .ReadAll(world.State)
                    .Select(static s => s.Info)
                    .Where(static s => s is { Volume: Rows, IsAutomatic: true }),
            ];
            Require(undo.Length == 1 || world.FindLeader() is null, $"has {undo.Length} snapshots that undo its restore");
            _undo = undo is [SnapshotInfo only] && _restoring.Count == 1 ? (new DataSnapshot(only.Id), _files) : null;
            _files = new(restored);
            world.CountEffect(SnapshotPath.VolumeRestored);
        }

        if (restored is not null)
        {
            _restoring.Clear();
            _mustBeRestored = false;
        }

        if (_main is not null && _main.Container.Engine != process.Container.Engine)
        {
            world.CountEffect(SnapshotPath.VolumeMoved);
        }

        _main = process;
        return process.RunUntilKilledAsync();
    }

    private async Task<bool> CallAsync(SwarmClient client, int kind, TimeProvider time)
    {
        using var cancel = new CancellationTokenSource(Seconds(kind is 0 or 2 ? 0.1 * (1 + random.Next(12)) : 900), time);
        if (kind == 1 && _restoring.Count == 0)
        {
            _isSaving = true;
            _saved = (await client.Volumes.SnapshotAsync(Rows), new(_files));
        }
        else if (kind is 2 or 3 or 4 && (kind == 4 ? _undo : _saved) is var (snapshot, files) && CanTellRestore(files))
        {
            _restoring.Add(files);
            await client.Volumes.RestoreAsync(Rows, snapshot, cancellationToken: cancel.Token);
            _mustBeRestored = _restoring.Contains(files);
            world.CountEffect(kind == 4 ? SnapshotPath.RestoreUndone : SnapshotPath.VolumeRestored);
        }
        else
        {
            await client.Volumes.MoveAsync(Rows, cancellationToken: cancel.Token);
        }

        return true;
    }

    private void Judge(Exception? error)
    {
        if (error is not null)
        {
            world.Note($"db: {error.Message}");
            Require(error is SwarmException, $"failed: {error}");
            world.CountEffect(SnapshotPath.MoveFailed);
        }
    }
}
