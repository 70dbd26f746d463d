// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Decides on the leader when the lease of a host ends. Deterministic state machine without clock or I/O. Not thread-safe.</summary>
/// <remarks>The ends are only in memory, so a renewal writes nothing. The README of this feature explains why this is safe.</remarks>
internal sealed class LeaseExpiryMachine : ILeaderMachine
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    // The leases that can still be renewed.
    private readonly Dictionary<string, HostLease> _valid = new(StringComparer.Ordinal);
    private readonly TimerQueue<string> _ends = new();
    private readonly TimerQueue<string> _longEnds = new();
    private bool _isAlone;
    private bool _isLeading;

    public IReadOnlyCollection<ObjectKind> Kinds { get; } = [ObjectKind.Node, ObjectKind.Resource];

    public DateTimeOffset? NextTimer => TimerQueue.Earliest(_ends.Next, _longEnds.Next);

    public MachineOutputs Outputs { get; } = new();

    /// <summary>Gets the last lease that the process of this manager has renewed. It does not end while this node is the whole cluster.</summary>
    public string OwnLeaseId { get; private set; } = "";

    // A former leader may have renewed each lease until now.
    public void StartLeading(IStoreReader view, DateTimeOffset now)
    {
        StopLeading();
        _isLeading = true;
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
        _ends.Clear();
        _longEnds.Clear();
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
            // The host has relied on its lease until now, as after a renewal.
            Extend(own, now);
        }

        foreach (StoreChange change in changes)
        {
            if (ClaimRecords.ReadLease(change.Subject as Resource) is not { } lease)
            {
                continue;
            }

            if (change.Action == ChangeAction.Remove || lease.HasEnded)
            {
                _valid.Remove(lease.Id);
                _ends.Set(lease.Id, null);
                if (change.Action == ChangeAction.Remove || lease.HasLongEnded)
                {
                    _longEnds.Set(lease.Id, null);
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
        EndDue(_ends, isLong: false, now);
        EndDue(_longEnds, isLong: true, now);
    }

    /// <summary>Renews a lease.</summary>
    /// <returns>The lease. Null if it has ended, or belongs to another node.</returns>
    public HostLease? Renew(string leaseId, string nodeId, bool isOwn, DateTimeOffset now)
    {
        if (!_valid.TryGetValue(leaseId, out HostLease? lease) || lease.NodeId != nodeId)
        {
            return null;
        }

        OwnLeaseId = isOwn && lease.Fate != HostLease.Types.Fate.Survived ? leaseId : OwnLeaseId;
        Extend(lease, now);
        return lease;
    }

    private void EndDue(TimerQueue<string> ends, bool isLong, DateTimeOffset now)
    {
        while (ends.TryTakeDue(now, out string? id))
        {
            if (_isAlone && id == OwnLeaseId && _valid.TryGetValue(id, out HostLease? own))
            {
                Extend(own, now);
                continue;
            }

            _valid.Remove(id);
            Outputs.Add(new EndLease(id, isLong));

            // The write can fail. Its commit cancels this timer.
            ends.Set(id, now + RetryDelay);
        }
    }

    private void Extend(HostLease lease, DateTimeOffset now)
    {
        if (!lease.HasEnded)
        {
            _valid[lease.Id] = lease;
            _ends.Set(lease.Id, now + TimeSpan.FromMilliseconds(lease.DurationMs));
        }

        if (!lease.HasLongEnded)
        {
            uint longest = Math.Max(lease.DurationMs, lease.LongDurationMs);
            _longEnds.Set(lease.Id, now + TimeSpan.FromMilliseconds(longest));
        }
    }

    /// <summary>Store that a lease has ended, perhaps also for its long claims.</summary>
    public sealed record EndLease(string Id, bool IsLong) : MachineOutput;
}
