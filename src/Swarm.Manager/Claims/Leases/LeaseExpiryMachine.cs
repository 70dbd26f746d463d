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
    private bool _isLeading;

    public IReadOnlyCollection<ObjectKind> Kinds { get; } = [ObjectKind.Resource];

    public DateTimeOffset? NextTimer => _ends.Next;

    public MachineOutputs Outputs { get; } = new();

    // A former leader may have renewed each lease until now.
    public void StartLeading(IStoreReader view, DateTimeOffset now)
    {
        StopLeading();
        _isLeading = true;
        foreach (HostLease lease in ClaimRecords.GetAllLeases(view).Where(static lease => !lease.HasEnded))
        {
            Extend(lease, now);
        }
    }

    public void StopLeading()
    {
        _isLeading = false;
        _valid.Clear();
        _ends.Clear();
    }

    public void OnChanges(IStoreReader view, IEnumerable<StoreChange> changes, DateTimeOffset now)
    {
        if (!_isLeading)
        {
            return;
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
        while (_ends.TryTakeDue(now, out string? id))
        {
            _valid.Remove(id);
            Outputs.Add(new EndLease(id));

            // The write can fail. Its commit cancels this timer.
            _ends.Set(id, now + RetryDelay);
        }
    }

    /// <summary>Renews a lease.</summary>
    /// <returns>The lease. Null if it has ended, or belongs to another node.</returns>
    public HostLease? Renew(string leaseId, string nodeId, DateTimeOffset now)
    {
        if (!_valid.TryGetValue(leaseId, out HostLease? lease) || lease.NodeId != nodeId)
        {
            return null;
        }

        Extend(lease, now);
        return lease;
    }

    private void Extend(HostLease lease, DateTimeOffset now)
    {
        _valid[lease.Id] = lease;
        _ends.Set(lease.Id, now + TimeSpan.FromMilliseconds(lease.DurationMs));
    }

    /// <summary>Store that a lease has ended.</summary>
    public sealed record EndLease(string Id) : MachineOutput;
}
