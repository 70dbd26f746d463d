// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Hosting;

/// <summary>
/// Decides for a leader whether its cluster must stop for another one. README.md in this folder explains the rules. Deterministic state machine
/// without clock or I/O. Not thread-safe.
/// </summary>
internal sealed class OtherClusterMachine
{
    // One round can miss a cluster that elects a leader. And a cluster that has just stopped has leases for some more seconds.
    private const int RoundsBeforeRelease = 2;

    private int _calmRounds;

    public static ClusterRank GetRank(Cluster cluster) =>
        new()
        {
            Priority = OtherCluster.GetPriority(cluster.Spec?.Annotations),
            CreatedAt = cluster.Meta?.CreatedAt,
            IsStopped = OtherCluster.Find(cluster.Spec?.Annotations) is { Wins: true },
            Version = cluster.Meta?.Version?.Index ?? 0,
        };

    /// <summary>Ends a round of calls to the peers.</summary>
    /// <returns>What the cluster must store.</returns>
    public OtherCluster? EndRound(Cluster cluster, IEnumerable<PeerReply> replies)
    {
        OtherCluster? stored = OtherCluster.Find(cluster.Spec?.Annotations);
        ClusterRank own = GetRank(cluster);
        PeerReply[] others =
        [
            .. replies
                .Where(r => r.State is { Rank: not null } state && state.ClusterId != cluster.Id && ObjectNaming.IsId(state.ClusterId))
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
            _calmRounds = 0;
            return stored;
        }

        bool releases = stored is not null && (found is null || (stored.Wins && !loses));
        _calmRounds = releases ? _calmRounds + 1 : 0;
        return releases && _calmRounds < RoundsBeforeRelease ? stored : found;
    }

    // Each round can reach another manager first. That must not cause a write.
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
