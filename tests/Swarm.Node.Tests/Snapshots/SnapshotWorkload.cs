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
    LossAccepted,
    VolumeMoved,
    VolumeRestored,
    RestoreUndone,
    MoveFailed,
}

/// <summary>
/// Writes to workspaces while it saves, restores, forks and moves them. One has its own volume, and two share one. Every start must be
/// alone, and find all acknowledged files, including those that another workspace wrote. A workspace may be lost only if its protection
/// said so beforehand, and then must say so instead of starting.
/// </summary>
internal sealed class SnapshotWorkload(SnapshotWorld world, SeededRandom random)
{
    private const string Shared = "shared";

    private readonly Subject[] _workspaces = [new("own", "home"), new("first", Shared), new("second", Shared), new("plain", null)];
    private readonly List<string> _violations = [];
    private int _numbers;

    public bool IsActive { get; set; }

    /// <summary>Gets or sets whether the protection may count a copy that is useless.</summary>
    public bool HasDamagedCopies { get; set; }

    private Subject[] Sharing => _workspaces[1..3];

    public void Begin()
    {
        foreach (Subject workspace in _workspaces)
        {
            ContainerSandboxBuilder spec = Anywhere.Command(world.Install(p => RunMainAsync(p, workspace))).SuspendWhenIdle(Seconds(3));
            world.Open(workspace.Volume is { } volume ? spec.Container(c => c.Volume(volume, "/data")) : spec, workspace.Id);
        }

        IsActive = true;
    }

    public string? FindCall() =>
        Array.Find(_workspaces, static s => s.Call is not null) is { } s ? $"a call to {s.Id} has not returned" : null;

    public void BeforePrune(SandboxMachine machine)
    {
        foreach (Subject workspace in _workspaces.Where(w => machine.Engine.Containers.All(c => !c.IsRunning || !IsOf(c, w))))
        {
            bool isThere = machine.Engine.Containers.Any(c => IsOf(c, workspace)) || machine.Engine.Volumes.Has(workspace.Volume ?? "", "");
            workspace.MayBeLost |=
                isThere && (HasDamagedCopies || FindProtection(workspace) is not { Level: >= Protection.Types.Level.Local });
        }
    }

    public void BeforeLoss(SandboxMachine machine)
    {
        // A call in progress may be about to start it there, or another workspace that writes to its volume.
        foreach (Subject workspace in _workspaces)
        {
            workspace.MayBeLost |= HasDamagedCopies || FindProtection(workspace)?.SoleNodeIds.Contains(world.IdOf(machine)) != false;
            workspace.MayBeLost |= _workspaces.Any(w => w.Volume == workspace.Volume && w.Call is not null);
            workspace.Saved = null;
            workspace.Undo = null;
        }
    }

    /// <summary>Suspends the workspaces that share a volume. Returns its machine, or null if they could not get their copies.</summary>
    public SandboxMachine? SuspendSharing()
    {
        if (Sharing.Any(static workspace => workspace.MayBeLost))
        {
            return null;
        }

        Array.ForEach(Sharing, workspace => Start(workspace, Action.Suspend, world.Machines[0]));
        world.Settle(FindCall, 900);
        world.RunFor(5);
        return Sharing.All(workspace => FindProtection(workspace)?.Level == Protection.Types.Level.Replicated)
            ? world.MachineOf(VolumeUsers.GetLocations(world.State, Shared)[0].Location.NodeId)
            : null;
    }

    public void WriteShared(int index, SandboxMachine caller) => Start(Sharing[index], Action.WriteVolume, caller);

    public void Step()
    {
        foreach (Subject subject in _workspaces)
        {
            if (subject.Call is var (caller, result) && (result.IsCompleted || caller.Crashed))
            {
                subject.Call = null;
                Judge(subject, caller.Crashed ? null : result.Exception?.InnerException);
            }

            if (
                IsActive
                && subject is { Call: null, IsLost: false }
                && random.Next(14) == 0
                && world.GetCallers() is { Length: > 0 } callers
            )
            {
                Start(subject, (Action)random.Next(Enum.GetValues<Action>().Length), callers[random.Next(callers.Length)]);
            }
        }

        if (_violations.Count > 0)
        {
            throw new InvariantViolationException(_violations[0]);
        }
    }

    /// <summary>Checks on the healed cluster that everything has its files, or can be recovered as documented, and removes it all.</summary>
    public void Finish()
    {
        world.Settle(() => HasDamagedCopies ? null : world.State.ResourcesByKind(VolumeLockRecords.Kind).FirstOrDefault()?.Id, 900);
        foreach (Subject workspace in _workspaces)
        {
            try
            {
                // The first call may only repeat a restore.
                world.Call(client => CallAsync(client, workspace, Action.WriteVolume));
                world.Call(client => CallAsync(client, workspace, Action.WriteVolume));
            }
            catch (SwarmException e) when (workspace.MayBeLost || HasDamagedCopies)
            {
                Judge(workspace, e);
                AcceptLoss(workspace);
            }
        }

        Step();
        world.List().ForEach(box => world.Call(() => box.RemoveAsync()));
        world.RunFor(30);
        foreach (string volume in _workspaces.Select(static workspace => workspace.Volume).OfType<string>().Distinct())
        {
            world.RemoveVolume(volume);
        }
    }

    private static bool IsOf(FakeContainer container, Subject workspace) =>
        container.Definition.Spec.Container.Labels.GetValueOrDefault(OrphanedWorkspace.IdLabel) == workspace.Id;

    private static string[] FindMissing(FakeProcess process, Dictionary<string, int> files) =>
        [.. files.Keys.Where(path => !process.Files.TryGetValue(path, out byte[]? bytes) || BitConverter.ToInt32(bytes) != files[path])];

    private void Start(Subject subject, Action action, SandboxMachine caller) =>
        subject.Call = (caller.Host, world.Begin(client => CallAsync(client, subject, action), caller));

    // The one call that the manual names must bring back whatever has a snapshot, with its volume.
    private void AcceptLoss(Subject workspace)
    {
        Sandbox box = world.Find(workspace.Id)!;
        bool hasSavedVolume =
            workspace.Volume is null
            || VolumeUsers
                .GetLocations(world.State, workspace.Volume)
                .Any(l => WorkspaceProtection.FindLatest(l.Location.SnapshotId, world.State) is not null);
        if (box.Protection.Snapshot is not { } latest || !hasSavedVolume || HasDamagedCopies)
        {
            return;
        }

        workspace.Files.Clear();
        workspace.Restoring = null;
        Array.ForEach(Sharing, static other => other.SharedFiles.Clear());
        world.Call(() => box.RestoreAsync(latest));
        world.Call(client => CallAsync(client, workspace, Action.WriteVolume));
        world.CountEffect(SnapshotPath.LossAccepted);
    }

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
        if (!IsOf(process.Container, subject))
        {
            world.CountEffect(SnapshotPath.WorkspaceForked);
            return process.RunUntilKilledAsync();
        }

        Require(subject.Main is not { Exit: null }, subject, "is running twice");
        string[] missing = FindMissing(process, subject.Files);
        bool isRestored = subject.Restoring is { } saved && FindMissing(process, saved.Files).Length == 0;
        Require(missing.Length == 0 || isRestored, subject, $"has lost {string.Join(", ", missing)}");
        foreach (Subject writer in subject.Volume == Shared ? Sharing : [])
        {
            missing = FindMissing(process, writer.SharedFiles);
            Require(missing.Length == 0, subject, $"lacks {string.Join(", ", missing)}, which {writer.Id} wrote to their volume");
        }

        if (subject.Main is { } former && former.Container.Engine != process.Container.Engine)
        {
            world.CountEffect(SnapshotPath.WorkspaceMoved);
        }

        subject.Main = process;
        return process.RunUntilKilledAsync();
    }

    private async Task<bool> CallAsync(SwarmClient client, Subject subject, Action action)
    {
        Sandbox box = await client.Sandboxes.FindAsync(subject.Id) ?? throw new InvariantViolationException($"{subject.Id} has vanished");

        // A restore with an unknown outcome may still happen, so it is repeated until it has.
        switch (subject.Restoring is null ? action : Action.Restore)
        {
            case Action.Write or Action.WriteVolume:
                int number = _numbers++;
                bool isInVolume = subject.Volume is not null && action == Action.WriteVolume;
                string path = $"{(isInVolume ? "/data" : "")}/file-{number}";
                await box.Files.WriteAsync(path, BitConverter.GetBytes(number));
                (isInVolume && subject.Volume == Shared ? subject.SharedFiles : subject.Files)[path] = number;
                break;
            case Action.Suspend or Action.SuspendAgain:
                await box.SuspendAsync();
                break;
            case Action.Snapshot:
                subject.Saved = new Saved(await box.SnapshotAsync(), new(subject.Files));
                break;
            case Action.Restore when (subject.Restoring ?? subject.Saved) is { } saved:
                await RestoreAsync(box, subject, saved);
                break;
            case Action.Undo when subject.Undo is { } undo:
                await CheckForkAsync(client, subject, undo);
                world.CountEffect(SnapshotPath.RestoreUndone);
                break;
            case Action.Fork when subject.Saved is { } saved:
                await CheckForkAsync(client, subject, saved);
                break;
            case Action.Move when subject.Volume is { } volume:
                await client.Volumes.MoveAsync(volume);
                break;
        }

        return true;
    }

    private async Task RestoreAsync(Sandbox box, Subject subject, Saved saved)
    {
        // While the other workspace doesn't write, the volume can go back too. That undoes only this one's writes.
        bool isFirstAttempt = subject.Restoring is null;
        subject.SharedFiles.Clear();
        subject.Restoring = saved;
        subject.Undo = null;
        RestoreResult result = await box.RestoreAsync(saved.Snapshot);
        string[] kept = [.. subject.Files.Keys.Except(saved.Files.Keys).Where(subject.Main!.Files.ContainsKey)];
        Require(kept.Length == 0, subject, $"has kept {string.Join(", ", kept)} through a restore");
        Require(result.Undo is not null || subject.MayBeLost || HasDamagedCopies, subject, "can't undo its restore");
        subject.Undo = isFirstAttempt && !subject.MayBeLost && result.Undo is { } undo ? new Saved(undo, subject.Files) : null;
        subject.Files = new(saved.Files);
        subject.Restoring = null;
        world.CountEffect(SnapshotPath.WorkspaceRestored);
    }

    private async Task CheckForkAsync(SwarmClient client, Subject subject, Saved saved)
    {
        await using TemporarySandbox fork = await client.Sandboxes.CreateAsync(Sandbox.FromSnapshot(saved.Snapshot));
        foreach (
            string file in saved.Files.Keys.GroupBy(
                static path => path.Contains("/data/", StringComparison.Ordinal),
                static (_, all) => all.Last()
            )
        )
        {
            Require(await fork.Files.GetInfoAsync(file) is not null, subject, $"has a fork without {file}");
        }
    }

    private void Judge(Subject subject, Exception? error)
    {
        if (error is null)
        {
            return;
        }

        world.Note($"{subject.Id}: {error.Message}");
        Require(error is SwarmException, subject, $"failed: {error}");
        if (error is SandboxStoppedException && FindRecord(subject)?.Info.Exit is not null)
        {
            // A snapshot that the user has gone back to is the only copy of its files.
            Require(subject.MayBeLost || HasDamagedCopies, subject, $"was lost without a cause: {error.Message}");
            world.CountEffect(SnapshotPath.LossReported);
            subject.IsLost = subject.MayBeLost = true;
        }
    }

    private enum Action
    {
        Write,
        WriteVolume,
        Suspend,
        SuspendAgain,
        Snapshot,
        Restore,
        Undo,
        Fork,
        Move,
    }

    private sealed record Saved(DataSnapshot Snapshot, Dictionary<string, int> Files);

    private sealed class Subject(string id, string? volume)
    {
        public string Id => id;
        public string? Volume => volume;
        public Dictionary<string, int> Files { get; set; } = [];
        public Dictionary<string, int> SharedFiles { get; } = [];
        public FakeProcess? Main { get; set; }
        public (SimulatedHost Caller, Task Result)? Call { get; set; }
        public Saved? Saved { get; set; }
        public Saved? Restoring { get; set; }
        public Saved? Undo { get; set; }
        public bool MayBeLost { get; set; }
        public bool IsLost { get; set; }
    }
}
