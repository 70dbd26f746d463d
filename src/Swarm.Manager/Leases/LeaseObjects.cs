// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Stores the last holder of each lease as a resource in the cluster state. The name of the resource is the kind, a dot and the name of the
/// lease.
/// </summary>
internal static class LeaseObjects
{
    /// <summary>The kind of the resources, and the name of the extension that defines this kind.</summary>
    public const string Kind = "swarm.ext.v1.lease";

    /// <summary>Says that the cluster already has the maximum number of leases, and what to do.</summary>
    public static readonly string TooMany = string.Create(
        CultureInfo.InvariantCulture,
        $"the cluster has room for {LeaseRules.MaxLeases} leases, and one node can create half of them. "
            + $"Remove resources of the kind {Kind} that no program uses"
    );

    private const string NamePrefix = Kind + ".";

    // The node that created the lease.
    private const string CreatorLabel = "swarm.ext.v1.node";

    /// <summary>Reads all leases.</summary>
    /// <returns>The names of the leases, with their last holders.</returns>
    public static IEnumerable<KeyValuePair<string, Lease>> Read(IStoreReader state) =>
        state
            .ResourcesByKind(Kind)
            .Where(static r => r.Annotations?.Name.StartsWith(NamePrefix, StringComparison.OrdinalIgnoreCase) == true)
            .Select(static r => KeyValuePair.Create(r.Annotations.Name[NamePrefix.Length..], Unpack(r)));

    /// <summary>Stores a new holder.</summary>
    /// <returns>
    /// The number of the new term: the current time in milliseconds since 1970, or the last number plus one if that is higher. So the
    /// numbers also grow if the cluster is replaced by a new cluster. Null if this is a new lease, and there is no room for it. Then nothing is
    /// stored.
    /// </returns>
    public static long? Grant(IStoreTransaction tx, string name, LeaseHolder holder, uint durationMs = 0)
    {
        Resource? stored = tx.GetByName<Resource>(NamePrefix + name);
        long last = stored is null ? 0 : Unpack(stored).Term;
        var lease = new Lease
        {
            NodeId = holder.NodeId,
            HolderId = holder.HostId,
            DurationMs = durationMs,
            Term = Math.Max(last + 1, tx.Now.ToDateTimeOffset().ToUnixTimeMilliseconds()),
        };
        if (stored is not null)
        {
            tx.Update(stored.WithPayload(Any.Pack(lease)));
            return lease.Term;
        }

        // A node can create a lease only while there is room for as many leases of other nodes. So no node can take all of them.
        var creators = tx.ResourcesByKind(Kind).Select(static r => r.Annotations?.Labels.GetValueOrDefault(CreatorLabel) ?? "").ToList();
        if (
            creators.Count >= LeaseRules.MaxLeases
            || (holder.NodeId.Length > 0 && creators.Count(c => c == holder.NodeId) >= LeaseRules.MaxLeases - creators.Count)
        )
        {
            return null;
        }

        ManagedKinds.EnsureExists(tx, Kind, "The last holder of each lease. The managers write these resources.");
        tx.Create(
            new Resource
            {
                Id = tx.Ids.NewId(),
                Annotations = new Annotations { Name = NamePrefix + name, Labels = { [CreatorLabel] = holder.NodeId } },
                Kind = Kind,
                Payload = Any.Pack(lease),
            }
        );
        return lease.Term;
    }

    /// <summary>Stores that a lease has no holder. Does nothing if it has another holder.</summary>
    public static void Release(IStoreTransaction tx, string name, LeaseHolder holder)
    {
        if (tx.GetByName<Resource>(NamePrefix + name) is not { } stored)
        {
            return;
        }

        Lease lease = Unpack(stored);
        if (new LeaseHolder(lease.NodeId, lease.HolderId) == holder)
        {
            tx.Update(stored.WithPayload(Any.Pack(new Lease { Term = lease.Term })));
        }
    }

    // An invalid payload counts as a lease without a holder.
    private static Lease Unpack(Resource resource) => ManagedKinds.ReadPayload<Lease>(resource) ?? new Lease();
}
