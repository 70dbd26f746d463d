// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Keeps leader-only work exclusive during an upgrade, while leaders with and without claims follow each other.</summary>
/// <remarks>
/// A leader without claims stores one lease for each leader-only work. It waits 15 s for a stored holder, and continues above its token. So each
/// claim of leader-only work is also stored in that form, and a claim waits for a lease that such a leader has granted.
/// </remarks>
internal static class PreviousVersionLeases
{
    public const string Kind = "swarm.ext.v1.lease";

    private const string ClaimHolder = "claim";

    // The longest lease, and the largest step of the clock that controllers do not notice.
    private static readonly TimeSpan Wait = ClaimLimits.MaxLeaseDuration + TimeSpan.FromSeconds(5);

    /// <summary>Gets the time from which no lease of the previous version can be valid for leader-only work.</summary>
    public static DateTimeOffset GetEnd(IStoreReader state, string work, ControllerTime time) =>
        Find(state, work) is { NodeId.Length: > 0, HolderId: not ClaimHolder } ? time.Since + Wait : DateTimeOffset.MinValue;

    /// <summary>Grants a claim of leader-only work, in both forms.</summary>
    public static void Grant(ClaimTransaction claims, Claim claim, HostLease holder)
    {
        claim.FencingToken = Math.Max(claim.FencingToken, Find(claims.Store, claim.Work)?.Term ?? 0);
        claims.Grant(claim, holder);
        var lease = new Lease
        {
            NodeId = holder.NodeId,
            HolderId = ClaimHolder,
            Term = claim.FencingToken,
        };
        ManagedKinds.Write(
            claims.Store,
            Kind,
            "The last holder of each lease. The managers write these resources.",
            GetName(claim.Work),
            lease
        );
    }

    public static void Remove(IStoreTransaction tx, string work)
    {
        if (tx.GetByName<Resource>(GetName(work)) is { Kind: Kind } stored)
        {
            tx.Remove<Resource>(stored.Id);
        }
    }

    private static string GetName(string work) => $"{Kind}.{ClaimIds.GetName(work)}";

    private static Lease? Find(IStoreReader state, string work) =>
        ManagedKinds.ReadPayload<Lease>(state.GetByName<Resource>(GetName(work)));
}
