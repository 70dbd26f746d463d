// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Store;
using Level = Swarm.Api.Ext.Protection.Types.Level;

namespace Swarm.Manager;

/// <summary>Works out what the copies of snapshots would survive, in one state of the store. Not thread-safe.</summary>
internal sealed class SnapshotProtection(IStoreReader state)
{
    // Looking for another holder can visit every node, and most snapshots have the same answer.
    private readonly Dictionary<(string Holders, string Reservation, bool IsKept, bool IsTemporary), bool> _needsCopy = [];

    /// <summary>Gets whether a user took a snapshot, or it can undo a restore. The others serve an export, a move or a resume.</summary>
    public static bool IsKept(SnapshotRecord snapshot) => SnapshotRecords.IsUsers(snapshot) || snapshot.Info.IsUndo;

    /// <summary>Combines the parts of one piece of data, which is as safe as the weakest of them.</summary>
    public static Protection Combine(IReadOnlyList<Protection> parts)
    {
        Protection weakest = parts.MinBy(static part => part.Level)!;
        return new Protection
        {
            Level = weakest.Level,
            Message = weakest.Message,
            IsPending = parts.Any(static part => part.IsPending),
            SoleNodeIds = { parts.SelectMany(static part => part.SoleNodeIds).Distinct() },
            StrandedNodeIds = { parts.SelectMany(static part => part.StrandedNodeIds).Distinct() },
            SaveError = parts.Max(static part => part.SaveError),
            CopyError = parts.Max(static part => part.CopyError),
        };
    }

    /// <summary>Describes a snapshot together with its named volumes and the copy of its image.</summary>
    public Protection Describe(SnapshotRecord snapshot, string name = "the snapshot")
    {
        List<Protection> parts = [DescribeCopies(snapshot, name)];
        if (SnapshotRecords.Find(state, snapshot.ImageRecordId) is { } image)
        {
            parts.Add(DescribeCopies(image, "its image"));
        }

        parts.AddRange(
            from volume in snapshot.Volumes
            let files = SnapshotRecords.Find(state, volume.SnapshotId)
            where files is not null
            select DescribeCopies(files, $"its volume {volume.Name}")
        );
        Protection protection = Combine(parts);
        protection.Snapshot = ToReadable(snapshot);
        protection.IsSnapshotCurrent = protection.Snapshot is not null;
        return protection;
    }

    /// <summary>Describes files that have no current snapshot.</summary>
    /// <param name="nodeId">The node that has them, or an empty string if none does.</param>
    /// <param name="older">Their latest snapshot. Once the files are out of reach, it is all that is left.</param>
    public Protection DescribeUnsaved(string message, string nodeId, SnapshotRecord? older)
    {
        Node? node = state.Get<Node>(nodeId);
        var protection = new Protection { Message = message, Snapshot = ToReadable(older) };
        if (node is not null)
        {
            protection.SoleNodeIds.Add(nodeId);
            protection.StrandedNodeIds.Add(Stays(nodeId) ? [] : [nodeId]);
        }

        if (older is not null && DataNodes.IsDown(node))
        {
            Protection rest = Describe(older);
            protection.SoleNodeIds.Add(rest.SoleNodeIds.Where(id => id != nodeId));
            protection.StrandedNodeIds.Add(rest.StrandedNodeIds.Where(id => id != nodeId));
        }

        return protection;
    }

    /// <summary>Gets a snapshot with only the holders that are up, or null if there are none.</summary>
    public SnapshotInfo? ToReadable(SnapshotRecord? snapshot) =>
        snapshot is not null && SnapshotHolders.GetLive(snapshot, state) is { Length: > 0 } live ? snapshot.Info.WithNodeIds(live) : null;

    private bool Stays(string nodeId) => state.Get<Node>(nodeId) is { } node && !DataNodes.IsDown(node) && !DataNodes.IsDrained(node);

    private Protection DescribeCopies(SnapshotRecord snapshot, string name)
    {
        string[] holders = [.. snapshot.Info.NodeIds.Where(id => state.Get<Node>(id) is not null)];
        string[] live = SnapshotHolders.GetLive(snapshot, state);
        bool needsCopy = NeedsCopy(snapshot);
        var protection = new Protection
        {
            Level = live.Length >= SnapshotHolders.Copies ? Level.Replicated : Level.Local,
            IsPending = needsCopy && snapshot.CopyError.Length == 0,
            CopyError = needsCopy ? snapshot.CopyError : "",
            StrandedNodeIds = { Array.Exists(live, Stays) ? [] : holders },
        };
        if (protection.Level == Level.Local)
        {
            protection.SoleNodeIds.Add(live.Length > 0 ? live : holders);
            string reason = (needsCopy, snapshot.CopyError) switch
            {
                (false, _) => "no other node can hold a copy",
                (_, "") => "a second copy is being made",
                (_, string error) => $"the second copy failed: {error}",
            };
            protection.Message = live is [string only]
                ? $"only node {DataNodes.GetName(state, only)} has {name}, and {reason}"
                : $"no node that has {name} is up";
        }

        return protection;
    }

    private bool NeedsCopy(SnapshotRecord snapshot)
    {
        var key = (string.Join(' ', snapshot.Info.NodeIds), snapshot.Reservation, IsKept(snapshot), SnapshotRecords.IsTemporary(snapshot));
        if (!_needsCopy.TryGetValue(key, out bool needsCopy))
        {
            needsCopy = SnapshotHolders.NeedsCopy(snapshot, state);
            _needsCopy[key] = needsCopy;
        }

        return needsCopy;
    }
}
