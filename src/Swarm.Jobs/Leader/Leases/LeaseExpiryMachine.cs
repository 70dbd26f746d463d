// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.Jobs;

/// <summary>Decides when host leases expire. A deterministic state machine on the leader, with no clock or I/O. Not thread-safe.</summary>
/// <remarks>Expiration times are kept only in memory, so renewals need no write. The feature's README explains why this is safe.</remarks>
internal sealed class LeaseExpiryMachine : ILeaderMachine
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    // Longer than any renewal interval, so the timer that detects stalls fires only if no host is renewing.
    private static readonly TimeSpan StallCheckInterval = TimeSpan.FromSeconds(1.5);
    private static readonly TimeSpan MinStall = TimeSpan.FromSeconds(2);

    // The leases that can still be renewed.
    private readonly Dictionary<string, HostLease> _valid = new(StringComparer.Ordinal);
    private readonly Dictionary<(string Id, bool IsLong), Expiry> _expiries = [];
    private readonly SortedSet<Expiry> _byTime = new(Comparer<Expiry>.Create(Compare));
    private bool _isAlone;
    private bool _isLeading;
    private DateTimeOffset _lastActive;

    public IReadOnlyCollection<ObjectKind> Kinds { get; } = [ObjectKind.Node, ObjectKind.Resource];

    public MachineOutputs Outputs { get; } = new();

    public DateTimeOffset? NextTimer
    {
        get
        {
            DateTimeOffset? due = _byTime.Min?.Due;
            DateTimeOffset check = _lastActive + StallCheckInterval;
            return !_isAlone && check < due ? check : due;
        }
    }

    /// <summary>Gets the expirations that the adapter must store.</summary>
    public Queue<Expiry> Expired { get; } = new();

    /// <summary>Gets the lease most recently renewed by this manager's process. It never expires in a single-node cluster.</summary>
    public string OwnLeaseId { get; private set; } = "";

    // The previous leader may have just renewed any lease, so give each a full duration.
    public void StartLeading(IStoreReader view, DateTimeOffset now)
    {
        StopLeading();
        _isLeading = true;
        _lastActive = now;
        _isAlone = view.Count<Node>() == 1;
        foreach (HostLease lease in ClaimRecords.GetAllLeases(view))
        {
            Extend(lease, now);
        }
    }

    public void StopLeading()
    {
        _isLeading = false;
        _valid.Clear();
        _expiries.Clear();
        _byTime.Clear();
    }

    public void OnChanges(IStoreReader view, IEnumerable<StoreChange> changes, DateTimeOffset now)
    {
        if (!_isLeading)
        {
            return;
        }

        bool wasAlone = _isAlone;
        _isAlone = view.Count<Node>() == 1;
        if (wasAlone && !_isAlone && _valid.TryGetValue(OwnLeaseId, out HostLease? own))
        {
            // The host has been relying on its lease up to now, so treat it as just renewed.
            Extend(own, now);
        }

        foreach (StoreChange change in changes)
        {
            if (ClaimRecords.ReadLease(change.Subject as Resource) is not { } lease)
            {
                continue;
            }

            if (change.Action == ChangeAction.Remove || lease.IsExpired)
            {
                if (IsSuspended(lease.Id))
                {
                    Extend(lease, now);
                }

                _valid.Remove(lease.Id);
                ClearExpiry(lease.Id, isLong: false);
                if (change.Action == ChangeAction.Remove || lease.IsLongExpired)
                {
                    ClearExpiry(lease.Id, isLong: true);
                }
            }
            else if (change.Action == ChangeAction.Create)
            {
                Extend(lease, now);
            }
            else if (_valid.ContainsKey(lease.Id))
            {
                _valid[lease.Id] = lease;
            }
        }
    }

    public void OnTimer(DateTimeOffset now)
    {
        PostponeAfterStall(now);
        ExpireDue(isLong: false, now);
        ExpireDue(isLong: true, now);
    }

    /// <summary>Renews a lease.</summary>
    /// <returns>The lease, or null if it is no longer valid or belongs to another node.</returns>
    public HostLease? Renew(string leaseId, string nodeId, bool isOwn, DateTimeOffset now)
    {
        PostponeAfterStall(now);
        if (!_valid.TryGetValue(leaseId, out HostLease? lease) || lease.NodeId != nodeId)
        {
            return null;
        }

        // A new lease can replace the one that this process was holding without a timer.
        if (isOwn && IsSuspended(OwnLeaseId))
        {
            Extend(_valid[OwnLeaseId], now);
        }

        OwnLeaseId = isOwn && lease.ProcessOutcome != HostLease.Types.ProcessOutcome.Survived ? leaseId : OwnLeaseId;
        Extend(lease, now);
        return lease;
    }

    private static int Compare(Expiry x, Expiry y)
    {
        int order = (x.Due, x.IsLong).CompareTo((y.Due, y.IsLong));
        return order != 0 ? order : string.CompareOrdinal(x.Id, y.Id);
    }

    // In a single-node cluster the local lease cannot expire, so it needs no timers while the host sleeps.
    private bool IsSuspended(string id) => _valid.ContainsKey(id) && !_expiries.ContainsKey((id, false));

    // A stalled leader has not read the renewals in its queue. Hosts that stalled with it, such as the one in its own process, are only now
    // canceling their work, and need the last third of their lease to stop. The time that a lease had left before the stall never grows, so
    // repeated stalls cannot keep a dead host's lease alive.
    private void PostponeAfterStall(DateTimeOffset now)
    {
        TimeSpan stall = now - _lastActive;
        _lastActive = now;
        if (_isAlone || stall < MinStall)
        {
            return;
        }

        foreach (Expiry expiry in _byTime.Where(e => e.Due < now + (e.Duration / 3)).ToArray())
        {
            TimeSpan left = expiry.Due + stall - now;
            TimeSpan stopTime = expiry.Duration / 3;
            SetExpiry(expiry with { Due = now + (left < stopTime ? left : stopTime) });
        }
    }

    private void SetExpiry(string id, bool isLong, DateTimeOffset now, TimeSpan duration) =>
        SetExpiry(new Expiry(id, isLong, now + duration, duration));

    private void SetExpiry(Expiry expiry)
    {
        ClearExpiry(expiry.Id, expiry.IsLong);
        _expiries.Add((expiry.Id, expiry.IsLong), expiry);
        _byTime.Add(expiry);
    }

    private void ClearExpiry(string id, bool isLong)
    {
        if (_expiries.Remove((id, isLong), out Expiry? previous))
        {
            _byTime.Remove(previous);
        }
    }

    private void ExpireDue(bool isLong, DateTimeOffset now)
    {
        foreach (Expiry expiry in _byTime.TakeWhile(e => e.Due <= now).Where(e => e.IsLong == isLong).ToArray())
        {
            string id = expiry.Id;
            ClearExpiry(id, isLong);
            if (_isAlone && id == OwnLeaseId && _valid.ContainsKey(id))
            {
                ClearExpiry(id, !isLong);
                continue;
            }

            _valid.Remove(id);
            Expired.Enqueue(expiry);

            // Retry in case the write fails. A successful commit cancels this timer.
            SetExpiry(id, isLong, now, RetryDelay);
        }
    }

    private void Extend(HostLease lease, DateTimeOffset now)
    {
        if (!lease.IsExpired)
        {
            _valid[lease.Id] = lease;
            SetExpiry(lease.Id, isLong: false, now, TimeSpan.FromMilliseconds(lease.DurationMs));
        }

        if (!lease.IsLongExpired)
        {
            uint longest = Math.Max(lease.DurationMs, lease.LongDurationMs);
            SetExpiry(lease.Id, isLong: true, now, TimeSpan.FromMilliseconds(longest));
        }
    }

    /// <summary>When a lease expires for its ordinary claims, or for its long ones.</summary>
    public sealed record Expiry(string Id, bool IsLong, DateTimeOffset Due, TimeSpan Duration);
}
