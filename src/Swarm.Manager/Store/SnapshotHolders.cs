// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Text;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Decides which nodes should hold a snapshot.</summary>
internal static class SnapshotHolders
{
    public const int Copies = 2;

    /// <summary>Gets whether a node that is still in the cluster has a copy.</summary>
    public static bool Exists(SnapshotRecord? snapshot, IStoreReader state) =>
        snapshot?.Info.NodeIds.Any(id => state.Get<Node>(id) is not null) == true;

    /// <summary>Gets the holders that can be read from.</summary>
    public static string[] GetLive(SnapshotRecord snapshot, IStoreReader state) =>
        [.. snapshot.Info.NodeIds.Where(id => !DataNodes.IsDown(state.Get<Node>(id)))];

    /// <summary>Gets the holders that count toward <see cref="Copies"/>.</summary>
    public static string[] GetLasting(SnapshotRecord snapshot, IStoreReader state) =>
        [.. snapshot.Info.NodeIds.Where(id => DataNodes.KeepsData(state.Get<Node>(id)))];

    /// <summary>Untrusted work runs on reserved nodes, so data never crosses that line in either direction.</summary>
    public static bool MayHold(Node node, string reservation) => DataNodes.KeepsData(node) && ReservedNodes.Of(node) == reservation;

    /// <summary>Gets whether another copy is needed, and can be made.</summary>
    public static bool NeedsCopy(SnapshotRecord snapshot, IStoreReader state) =>
        !SnapshotRecords.IsTemporary(snapshot)
        && GetLasting(snapshot, state).Length < Copies
        && GetLive(snapshot, state).Length > 0
        && GetCandidates(snapshot, state).Any();

    /// <summary>Gets the nodes for another copy, best first. A source's snapshots get the same order, because they share layers.</summary>
    public static IEnumerable<Node> Rank(SnapshotRecord snapshot, IStoreReader state)
    {
        IList<string> previous = SnapshotRecords.Find(state, snapshot.PreviousId)?.Info.NodeIds ?? [];
        string source = snapshot.Info.SandboxId + snapshot.Info.Volume + snapshot.Image?.Fingerprint;
        return GetCandidates(snapshot, state)
            .OrderByDescending(node => previous.Contains(node.Id))
            .ThenBy(node => BitConverter.ToUInt64(SHA256.HashData(Encoding.UTF8.GetBytes(source + node.Id))));
    }

    private static IEnumerable<Node> GetCandidates(SnapshotRecord snapshot, IStoreReader state) =>
        state.All<Node>().Where(node => MayHold(node, snapshot.Reservation) && !snapshot.Info.NodeIds.Contains(node.Id));
}
