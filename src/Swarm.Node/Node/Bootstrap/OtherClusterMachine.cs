// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Hosting;

/// <summary>
/// Decides, on the leader, whether this cluster must stop and yield to another. See README.md in this folder for the rules. A deterministic
/// state machine with no clock or I/O. Not thread-safe.
/// </summary>
internal sealed class OtherClusterMachine
{
    // A single round can miss a cluster that is mid-election, and a cluster that just stopped still holds leases for a few seconds.
    private const int RoundsBeforeRelease = 2;

    private int _conflictFreeRounds;

    public static ClusterRank GetRank(Cluster cluster) =>
        new()
        {
            Priority = OtherCluster.GetPriority(cluster.Spec?.Annotations),
            CreatedAt = cluster.Meta?.CreatedAt,
            IsStopped = OtherCluster.Find(cluster.Spec?.Annotations) is { Wins: true },
            Version = cluster.Meta?.Version?.Index ?? 0,
        };

    /// <summary>Evaluates a round of peer replies.</summary>
    /// <returns>The competing cluster to record, or null if there is none.</returns>
    public OtherCluster? EndRound(Cluster cluster, IEnumerable<PeerReply> replies)
    {
        OtherCluster? stored = OtherCluster.Find(cluster.Spec?.Annotations);
        ClusterRank own = GetRank(cluster);
        PeerReply[] others =
        [
            .. replies
                .Where(r => r.State?.Rank is not null && r.State.ClusterId != cluster.Id && ObjectNaming.IsId(r.State.ClusterId))
                .OrderByDescending(static r => r.State!.Rank.Version)
                .DistinctBy(static r => r.State!.ClusterId),
        ];
        PeerReply? first = others.MinBy(static r => GetOrder(r.State!.Rank, r.State.ClusterId));
        bool loses = first is not null && GetOrder(first.State!.Rank, first.State.ClusterId).CompareTo(GetOrder(own, cluster.Id)) < 0;
        OtherCluster? found = first is null ? null : Describe(first, loses, stored);

        bool mustStayStopped =
            stored is { Wins: true } && (own.Priority <= stored.Priority || others.Any(static r => !r.State!.Rank.IsStopped));
        if (mustStayStopped && !loses)
        {
            _conflictFreeRounds = 0;
            return stored;
        }

        bool releases = stored is not null && (found is null || (stored.Wins && !loses));
        _conflictFreeRounds = releases ? _conflictFreeRounds + 1 : 0;
        return releases && _conflictFreeRounds < RoundsBeforeRelease ? stored : found;
    }

    // Keep the stored address, so that reaching a different manager each round doesn't cause a write.
    private static OtherCluster Describe(PeerReply reply, bool wins, OtherCluster? stored) =>
        new(reply.State!.ClusterId, reply.State.Rank.Priority, stored?.Id == reply.State.ClusterId ? stored.Address : reply.Address, wins);

    private static Order GetOrder(ClusterRank rank, string id) =>
        new(rank.Priority, rank.CreatedAt.ToTime() ?? DateTimeOffset.MaxValue, id);

    private sealed record Order(long Priority, DateTimeOffset CreatedAt, string Id) : IComparable<Order>
    {
        public int CompareTo(Order? other)
        {
            if (Priority != other!.Priority)
            {
                return other.Priority.CompareTo(Priority);
            }

            return CreatedAt != other.CreatedAt ? CreatedAt.CompareTo(other.CreatedAt) : string.CompareOrdinal(Id, other.Id);
        }
    }
}
