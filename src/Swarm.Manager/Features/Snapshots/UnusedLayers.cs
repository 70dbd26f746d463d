// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Deletes the layers that no record needs. Runs only in the switchboard's mailbox.</summary>
internal sealed class UnusedLayers(SnapshotContext context, SnapshotTransfers transfers)
{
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
}
