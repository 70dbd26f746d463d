// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Removes the records and the layers that nothing needs. Runs only in the switchboard's mailbox.</summary>
internal sealed class SnapshotSweeper(SnapshotContext context, SnapshotTransfers transfers)
{
    /// <summary>How long a finished operation's result is kept.</summary>
    public static readonly TimeSpan KeepOperations = TimeSpan.FromMinutes(10);

    private const int BatchSize = 100;

    public static Timestamp GetExpiry(IStoreTransaction tx) => tx.Now + TimeSpan.FromDays(1).ToDuration();

    /// <summary>Gets the snapshots that an operation is working with, which need no second copy.</summary>
    public static IEnumerable<string> GetTransient(IStoreReader state) =>
        from operation in state.ResourcesByKind(DataOperationRecords.Kind).Select(DataOperationRecords.Read)
        where IsActive(operation, state)
        from volume in operation.Volumes
        select volume.TakenId;

    /// <summary>Updates the records, and returns the snapshots that need another copy.</summary>
    public async Task<string[]> SweepAsync(CancellationToken stop)
    {
        // The transaction looks again, but only if the committed state shows that there is something to do.
        while (FindChanges(context.State).Any())
        {
            await context.UpdateAsync("snapshot.sweep", tx => FindChanges(tx).Take(BatchSize).ToList().ForEach(change => change(tx)), stop);
        }

        StoreView state = context.State;
        HashSet<string> skipped = [.. GetTransient(state), .. SnapshotRecords.ReadAll(state).Select(static s => s.PreviousId)];
        return
        [
            .. SnapshotRecords
                .ReadAll(state)
                .Where(s => !skipped.Contains(s.Info.Id) && SnapshotHolders.NeedsCopy(s, state))
                .Select(static s => s.Info.Id),
        ];
    }

    /// <summary>Deletes a node's unneeded layers, and stops counting on those that it has lost.</summary>
    /// <remarks>
    /// The state is read after the listing. Whatever a leader wrote before the listing is then in a record, pinned here, or abandoned. The
    /// node itself keeps what was written since.
    /// </remarks>
    public async Task<bool> CollectAsync(string nodeId, CancellationToken stop)
    {
        StoreView before = context.State;
        if (!WorkspaceFiles.CanSnapshot(before.Get<Node>(nodeId)))
        {
            return true;
        }

        using NodeDataClient.Call call = await context.Nodes.OpenAsync(nodeId, new NodeDataRequest { Collect = true }, stop);
        NodeDataResult listing = await call.ReadResultAsync();
        HashSet<string> needed = [.. context.PinnedLayers];
        await context.UpdateAsync("snapshot.wait", static _ => { }, stop);
        await context.Manager.Group.ConfirmLeadershipAsync(context.Manager.Writer.LeadingTerm, TimeSpan.Zero);
        stop.ThrowIfCancellationRequested();
        bool hasPins = context.PinnedLayers.Union(needed).Intersect(listing.LayerIds.Concat(listing.PartialLayerIds)).Any();
        needed.UnionWith(context.PinnedLayers);

        // A node that is about to get a copy keeps the layers that it shares with the previous snapshot, which names it as a holder.
        needed.UnionWith(GetHeld(context.State, nodeId).SelectMany(SnapshotRecords.GetLayers).Select(static layer => layer.Id));
        await call.SendAsync(new NodeDataResult { LayerIds = { listing.LayerIds.Concat(listing.PartialLayerIds).Except(needed) } });
        await call.ReadResultAsync();

        HashSet<string> present = [.. listing.LayerIds];
        foreach (SnapshotRecord lost in GetHeld(before, nodeId).Where(s => !SnapshotRecords.GetLayers(s).All(l => present.Contains(l.Id))))
        {
            await transfers.DropHolderAsync(lost.Info.Id, nodeId, stop);
        }

        return !hasPins;
    }

    // Every node is collected after an election, so the other nodes' records aren't parsed.
    private static IEnumerable<SnapshotRecord> GetHeld(IStoreReader state, string nodeId)
    {
        byte[] id = Encoding.UTF8.GetBytes(nodeId);
        return state
            .ResourcesByKind(SnapshotRecords.Kind)
            .Where(stored => stored.Payload.Value.Span.IndexOf(id) >= 0)
            .Select(SnapshotRecords.Read)
            .Where(snapshot => snapshot.Info.NodeIds.Contains(nodeId));
    }

    private static bool IsActive(DataOperationRecord operation, IStoreReader state) =>
        operation.Status.Step != DataOperation.Types.Step.Finished
        || DataOperationRecords.HasLocks(state, operation, operation.Status.Spec.TargetNodeId)
        || operation.Volumes.Any(volume => DataOperationRecords.HasLocks(state, operation, volume.NodeId));

    private IEnumerable<Action<IStoreTransaction>> FindChanges(IStoreReader state)
    {
        HashSet<string> used = [];
        DateTimeOffset now = context.Manager.Writer.Clock.GetUtcNow();
        foreach (DataOperationRecord operation in state.ResourcesByKind(DataOperationRecords.Kind).Select(DataOperationRecords.Read))
        {
            if (IsActive(operation, state))
            {
                used.UnionWith(operation.Volumes.SelectMany(static volume => (string[])[volume.TakenId, volume.SnapshotId]));
            }
            else if ((now - operation.StepSince.ToDateTimeOffset()).Duration() >= KeepOperations)
            {
                yield return tx => tx.Remove<Resource>(DataOperationRecords.GetKey(operation.Status.Spec.Id));
            }
        }

        SnapshotRecord[] snapshots = [.. SnapshotRecords.ReadAll(state)];
        used.UnionWith(snapshots.Where(snapshot => IsUsed(snapshot, state, now)).Select(static snapshot => snapshot.Info.Id));
        used.UnionWith([.. snapshots.Where(s => used.Contains(s.Info.Id)).Select(static s => s.PreviousId)]);
        used.UnionWith([.. snapshots.Where(s => used.Contains(s.Info.Id)).Select(static s => s.ImageRecordId)]);
        foreach (SnapshotRecord snapshot in snapshots)
        {
            SnapshotRecord trimmed = Trim(snapshot, state);
            if (!used.Contains(snapshot.Info.Id) && !(snapshot.IsImage && context.ImagesInUse.Contains(snapshot.Info.Id)))
            {
                yield return tx => SnapshotRecords.Remove(tx, snapshot.Info.Id);
            }
            else if (!trimmed.Equals(snapshot))
            {
                yield return tx => SnapshotRecords.Save(tx, trimmed);
            }
        }
    }

    private static bool IsUsed(SnapshotRecord snapshot, IStoreReader state, DateTimeOffset now)
    {
        SnapshotInfo info = snapshot.Info;
        return info switch
        {
            _ when snapshot.IsImage => false,
            { IsAutomatic: false } => snapshot.ExpiresAt is null || snapshot.ExpiresAt.ToDateTimeOffset() > now,
            { SandboxId.Length: > 0 } => SandboxRecords.Find(state, SandboxRecords.GetKey(info.SandboxId)) is { } record
                && (record.SnapshotId == info.Id || WorkspaceFiles.GetRestoreId(record) == info.Id),
            _ => DataLocationRecords.Read(state.Get<Resource>(DataLocationRecords.GetStandaloneId(info.Volume)))?.SnapshotId == info.Id,
        };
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
}
