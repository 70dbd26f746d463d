// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Manager.Internal;

namespace Swarm.Manager;

/// <summary>
/// The leases of the cluster in one leadership term: their holders, and when they end. It has no clock, timers or I/O.
/// Not thread-safe.
/// </summary>
internal sealed class LeaseTable
{
    private readonly Dictionary<string, Entry> _leases = new(StringComparer.OrdinalIgnoreCase);
    private readonly HashSet<string> _reserved = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>
    /// Creates the table after the start of a leadership term. Former leaders may have renewed the stored leases until their term ended. So
    /// each lease with a holder is valid for one more duration.
    /// </summary>
    /// <param name="stored">The names and the last holders of all leases, from the cluster state.</param>
    /// <param name="now">The current time.</param>
    public LeaseTable(IEnumerable<KeyValuePair<string, Lease>> stored, DateTimeOffset now)
    {
        foreach ((string name, Lease lease) in stored)
        {
            TimeSpan duration = LeaseRules.GetDuration(lease.DurationMs);
            _leases[name] = new Entry(
                new LeaseHolder(lease.NodeId, lease.HolderId),
                lease.Term,
                duration,
                lease.NodeId.Length > 0 ? now + duration : now
            );
        }
    }

    /// <summary>Gets the moves of leases between nodes.</summary>
    public LeaseSpreading Spreading { get; } = new();

    /// <summary>Renews a lease.</summary>
    /// <param name="name">The name of the lease.</param>
    /// <param name="caller">The program that requests the renewal.</param>
    /// <param name="now">The time at which the request was received.</param>
    /// <returns>The number of the term. Null if the caller does not hold the lease, or if the lease has already ended.</returns>
    public long? Renew(string name, LeaseHolder caller, DateTimeOffset now)
    {
        if (!_leases.TryGetValue(name, out Entry? lease) || lease.Holder != caller || lease.End <= now)
        {
            return null;
        }

        lease.End = now + lease.Duration;
        return lease.Term;
    }

    /// <summary>Gets the time until a lease of another holder ends, unless it is renewed. Null if there is no such lease.</summary>
    public TimeSpan? GetTimeLeft(string name, LeaseHolder caller, DateTimeOffset now) =>
        _leases.TryGetValue(name, out Entry? lease) && lease.Holder != caller && lease.End > now ? lease.End - now : null;

    /// <summary>Reserves a free lease, until the new holder is stored.</summary>
    /// <param name="name">The name of the lease.</param>
    /// <param name="now">The time at which the request was received.</param>
    /// <returns>False if the lease is not free.</returns>
    public bool TryReserve(string name, DateTimeOffset now) =>
        (!_leases.TryGetValue(name, out Entry? lease) || lease.End <= now) && _reserved.Add(name);

    /// <summary>Gives a reserved lease to its new holder.</summary>
    /// <param name="name">The name of the lease.</param>
    /// <param name="holder">The stored holder.</param>
    /// <param name="term">The number of the term.</param>
    /// <param name="received">The time at which the request was received.</param>
    /// <param name="durationMs">The duration that the holder requested.</param>
    public void Grant(string name, LeaseHolder holder, long term, DateTimeOffset received, uint durationMs = 0)
    {
        _reserved.Remove(name);
        TimeSpan duration = LeaseRules.GetDuration(durationMs);
        _leases[name] = new Entry(holder, term, duration, received + duration);
    }

    /// <summary>Cancels the reservation of a lease, because the new holder could not be stored.</summary>
    public void CancelReservation(string name) => _reserved.Remove(name);

    /// <summary>Ends a lease at the request of its holder.</summary>
    /// <param name="name">The name of the lease.</param>
    /// <param name="caller">The program that releases the lease.</param>
    /// <param name="term">The number of the term in which the caller held the lease.</param>
    /// <param name="now">The time at which the request was received.</param>
    /// <returns>False if the caller does not hold the lease in this term.</returns>
    public bool Release(string name, LeaseHolder caller, long term, DateTimeOffset now)
    {
        if (!_leases.TryGetValue(name, out Entry? lease) || lease.Holder != caller || lease.Term != term || lease.End <= now)
        {
            return false;
        }

        lease.End = now;
        return true;
    }

    private sealed class Entry(LeaseHolder holder, long term, TimeSpan duration, DateTimeOffset end)
    {
        public LeaseHolder Holder => holder;

        public long Term => term;

        public TimeSpan Duration => duration;

        public DateTimeOffset End { get; set; } = end;
    }
}

/// <summary>A running program that requests leases.</summary>
/// <param name="NodeId">The id of its node, from the certificate of the node.</param>
/// <param name="HostId">The id that the program selected at its start. So the same node is another holder after a restart.</param>
internal readonly record struct LeaseHolder(string NodeId, string HostId);
