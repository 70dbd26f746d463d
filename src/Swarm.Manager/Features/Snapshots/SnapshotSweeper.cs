// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Looks at the records that a change concerns. It removes those that nothing needs, and asks for missing copies. Not thread-safe.</summary>
/// <param name="isPinned">Gets whether a snapshot that is being taken will name the copy of an image.</param>
/// <param name="replicate">Asks for another copy of a snapshot.</param>
internal sealed class SnapshotSweeper(Func<string, bool> isPinned, Action<string> replicate)
{
    private const string BatchTimer = "sweep";
    private const string RecordTimer = "snapshot/";
    private const int MaxPerTurn = 200;

    // Changes come in bursts, and a copy that was just made for a restore must not be trimmed before it is used.
    private static readonly TimeSpan BatchDelay = TimeSpan.FromSeconds(2);

    private readonly WorkQueue<string> _changed = new();
    private readonly WorkQueue<string> _due = new();

    // The records that would get another copy if there were a node for it.
    private readonly SortedSet<string> _lacking = new(StringComparer.Ordinal);
    private bool _isBatching;

    public SnapshotIndex Index { get; } = new();

    public void Check(IEnumerable<string> ids)
    {
        foreach (string id in ids.Where(static id => id.Length > 0))
        {
            _changed.Add(id);
        }
    }

    /// <summary>Like <see cref="Check"/>, without waiting for more changes.</summary>
    public void CheckNow(IEnumerable<string> ids) => ids.ToList().ForEach(_due.Add);

    public void CheckNode(string nodeId) => Check(Index.HeldBy(nodeId).Concat(_lacking));

    /// <summary>Returns true if there is more to do in the next turn.</summary>
    public bool Reconcile(IControllerContext context)
    {
        foreach (string timer in context.DueTimers)
        {
            while (timer == BatchTimer && _changed.TryTake(out string? id))
            {
                _due.Add(id);
            }

            _isBatching &= timer != BatchTimer;
            if (timer.StartsWith(RecordTimer, StringComparison.Ordinal))
            {
                _due.Add(timer[RecordTimer.Length..]);
            }
        }

        // Removing a record frees those that it names, in the same batch.
        int count = 0;
        bool isDone = _due.TryProcessAll(context, (turn, id) => count++ < MaxPerTurn && TrySweep(turn, id));
        if (_changed.Count > 0 && !_isBatching)
        {
            _isBatching = true;
            context.SetTimer(BatchTimer, context.Now + BatchDelay);
        }

        return !isDone;
    }

    private static bool HasOwner(SnapshotRecord snapshot, IStoreReader state)
    {
        SnapshotInfo info = snapshot.Info;
        SandboxRecord? workspace = info.SandboxId.Length > 0 ? SandboxRecords.Find(state, SandboxRecords.GetKey(info.SandboxId)) : null;
        return info switch
        {
            _ when snapshot.IsImage || snapshot.IsPart => false,
            { IsAutomatic: false } or { IsUndo: true, Volume.Length: > 0 } => true,
            { IsUndo: true } => Equals(workspace?.Info.CreatedAt, snapshot.Sandbox.Info.CreatedAt),
            { SandboxId.Length: > 0 } => workspace is not null
                && (workspace.SnapshotId == info.Id || WorkspaceFiles.GetRestoreId(workspace) == info.Id),
            _ => OwnVolumes.FindLocation(state, info.Volume)?.SnapshotId == info.Id,
        };
    }

    private static DateTimeOffset? GetExpiry(SnapshotRecord snapshot, ControllerTime time)
    {
        TimeSpan lifetime = snapshot.Info.IsUndo ? KeptSnapshots.UndoTime : KeptSnapshots.TemporaryTime;
        return snapshot.ExpiresAt is null ? null : time.GetStart(snapshot.ExpiresAt.ToDateTimeOffset() - lifetime) + lifetime;
    }

    // The newest holders stay, because the node that has restored a snapshot needs it for the next one. A node that is down keeps its copy.
    private static SnapshotRecord Trim(SnapshotRecord snapshot, IStoreReader state)
    {
        string[] lasting = SnapshotHolders.GetLasting(snapshot, state);
        bool hasEnough = lasting.Length >= SnapshotHolders.Copies;
        string home = snapshot.Sandbox is null
            ? ""
            : SandboxRecords.Find(state, SandboxRecords.GetKey(snapshot.Info.SandboxId))?.Info.NodeId ?? "";
        string[] kept = [.. lasting.OrderBy(id => id == home).TakeLast(SnapshotHolders.Copies)];
        SnapshotRecord trimmed = snapshot.Clone();
        trimmed.Info.NodeIds.Clear();
        trimmed.Info.NodeIds.Add(
            snapshot.Info.NodeIds.Where(id =>
                state.Get<Node>(id) is { } node && (!hasEnough || kept.Contains(id) || DataNodes.IsDown(node))
            )
        );
        trimmed.PreviousId = hasEnough || SnapshotRecords.Find(state, snapshot.PreviousId) is null ? "" : snapshot.PreviousId;
        return trimmed;
    }

    private bool TrySweep(IControllerContext context, string id)
    {
        context.CancelTimer(RecordTimer + id);
        _lacking.Remove(id);
        if (SnapshotRecords.Find(context.Head, id) is not { } snapshot)
        {
            return true;
        }

        DateTimeOffset? expiry = GetExpiry(snapshot, context.Time);
        if (!Index.IsNamed(id) && (expiry <= context.Now || !HasOwner(snapshot, context.Head)))
        {
            if (snapshot.IsImage && isPinned(id))
            {
                _changed.Add(id);
                return true;
            }

            SnapshotIndex.GetReferences(snapshot).ToList().ForEach(_due.Add);
            return context.TryUpdate(tx => SnapshotRecords.Remove(tx, id));
        }

        if (expiry > context.Now)
        {
            context.SetTimer(RecordTimer + id, expiry.Value);
        }

        // An automatic snapshot that is only kept for its successor needs no copies of its own.
        SnapshotRecord trimmed = Trim(snapshot, context.Head);
        bool isSuperseded = snapshot.Info.IsAutomatic && !HasOwner(snapshot, context.Head);
        if (!isSuperseded && SnapshotHolders.GetLasting(trimmed, context.Head).Length < SnapshotHolders.Copies)
        {
            _lacking.Add(id);
            if (SnapshotHolders.NeedsCopy(trimmed, context.Head))
            {
                replicate(id);
            }
        }

        if (trimmed.PreviousId != snapshot.PreviousId)
        {
            _due.Add(snapshot.PreviousId);
        }

        return trimmed.Equals(snapshot) || context.TryUpdate(tx => SnapshotRecords.Save(tx, trimmed));
    }
}
