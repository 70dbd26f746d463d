// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The claims, work and leases of the store, ordered for the decisions of <see cref="ClaimController"/>. Not thread-safe.</summary>
internal sealed class ClaimIndex(KeySpreading spreading)
{
    // The writer must confirm renewals of leases while a new leader reads a long queue.
    private const int MaxLoadsPerTurn = 2_000;

    private readonly HashSet<string> _nodesOfHosts = new(StringComparer.Ordinal);
    private IEnumerator<Resource>? _unloaded;

    public Dictionary<string, ClaimEntry> Claims { get; } = new(StringComparer.Ordinal);

    public SortedDictionary<string, WorkIndex> Work { get; } = new(StringComparer.Ordinal);

    public SortedDictionary<string, HostIndex> Hosts { get; } = new(StringComparer.Ordinal);

    /// <summary>Gets the work that the controller must check.</summary>
    public WorkQueue<string> ChangedWork { get; } = new();

    /// <summary>Gets the leases that their hosts no longer use, and that the controller must check.</summary>
    public WorkQueue<string> GivenUpLeases { get; } = new();

    /// <summary>Gets the jobs that have seen a process die.</summary>
    public SortedSet<ClaimEntry> WithDeaths { get; } = new(ClaimEntry.InQueueOrder);

    public long JobBytes { get; private set; }

    public long OtherBytes { get; private set; }

    /// <summary>Reads the leases and the work. <see cref="TryLoadClaims"/> reads the claims.</summary>
    public void Initialize(IStoreReader head)
    {
        foreach (HostLease lease in ClaimRecords.GetAllLeases(head))
        {
            SetLease(lease, head);
        }

        foreach (WorkStatus status in ClaimRecords.GetAllWork(head))
        {
            GetChangedWork(status.Work).Status = status;
        }

        _unloaded = head.ResourcesByKind(ClaimRecords.ClaimKind).GetEnumerator();
    }

    /// <summary>Reads the next claims that existed at the start.</summary>
    /// <returns>True if the index is complete.</returns>
    public bool TryLoadClaims(IStoreReader head, ControllerTime time)
    {
        for (int i = 0; i < MaxLoadsPerTurn && _unloaded is not null; i++)
        {
            if (!_unloaded.MoveNext())
            {
                _unloaded.Dispose();
                _unloaded = null;
            }
            else if (!Claims.ContainsKey(_unloaded.Current.Id))
            {
                SetClaim(_unloaded.Current.Id, head.Get<Resource>(_unloaded.Current.Id), time);
            }
        }

        return _unloaded is null;
    }

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        if (change.Subject is Node node)
        {
            OnNode(node.Id, change.Old as Node, change.New as Node);
        }
        else if (change.Subject is Resource resource)
        {
            OnResource(resource, change.Action, head);
        }
    }

    // A manager of another kind lets users remove a lease.
    private static HostLease Forget(HostLease lease) => lease.WithHasEnded(true).WithHasLongEnded(true).WithIsReleased(true);

    private void OnResource(Resource resource, ChangeAction action, IStoreReader head)
    {
        bool isRemoved = action == ChangeAction.Remove;
        if (resource.Kind == ClaimRecords.ClaimKind)
        {
            DateTimeOffset written = resource.Meta.UpdatedAt.ToDateTimeOffset();
            SetClaim(resource.Id, isRemoved ? null : resource, new ControllerTime { Now = written, Since = written });
        }
        else if (ClaimRecords.ReadWork(resource) is { } status)
        {
            GetChangedWork(status.Work).Status = isRemoved ? null : status;
        }
        else if (ClaimRecords.ReadLease(resource) is { } lease)
        {
            SetLease(isRemoved ? Forget(lease) : lease, head);
            if (action == ChangeAction.Create)
            {
                spreading.OnHostAdded(lease.NodeId);
                foreach (HostIndex earlier in Hosts.Values.Where(host => host.Lease.NodeId == lease.NodeId))
                {
                    Check(earlier);
                }
            }
        }
    }

    private WorkIndex GetChangedWork(string id)
    {
        if (!Work.TryGetValue(id, out WorkIndex? work))
        {
            work = new WorkIndex(id);
            Work.Add(id, work);
        }

        ChangedWork.Add(work.Id);
        return work;
    }

    private void SetClaim(string id, Resource? resource, ControllerTime time)
    {
        if (Claims.Remove(id, out ClaimEntry? old))
        {
            old.Work.Remove(old);
            FindHolder(old)?.Remove(old);
            foreach (string leaseId in old.LostLeaseIds)
            {
                GetChangedHost(leaseId).Lost.Remove(old);
            }

            if (old.DeadLeaseIds.Length > 0)
            {
                WithDeaths.Remove(old);
            }

            AddBytes(old, -1);
            ChangedWork.Add(old.Work.Id);
        }

        ClaimEntry? entry = null;
        if (ClaimRecords.ReadClaim(resource) is { } claim && Enum.IsDefined(claim.State))
        {
            DateTimeOffset since = time.GetStart(DateTimeOffset.FromUnixTimeMilliseconds(claim.SinceMs));
            entry = new ClaimEntry(id, claim, GetChangedWork(claim.Work), ClaimRecords.GetSize(resource!), since);
            Claims.Add(id, entry);
            entry.Work.Add(entry);
            FindHolder(entry)?.Add(entry);
            foreach (string leaseId in entry.LostLeaseIds)
            {
                GetChangedHost(leaseId).Lost.Add(entry);
            }

            if (entry.DeadLeaseIds.Length > 0)
            {
                WithDeaths.Add(entry);
            }

            AddBytes(entry, 1);
        }

        if (old is { Work.Rules.Spreads: true })
        {
            spreading.OnKeyChanged(id, entry);
        }
    }

    private void AddBytes(ClaimEntry entry, int sign)
    {
        if (entry.Work.Rules.IsJob)
        {
            JobBytes += sign * entry.Bytes;
        }
        else
        {
            OtherBytes += sign * entry.Bytes;
        }
    }

    private HostIndex? FindHolder(ClaimEntry entry) => entry.LeaseId.Length == 0 ? null : GetChangedHost(entry.LeaseId);

    private HostIndex GetChangedHost(string leaseId)
    {
        if (!Hosts.TryGetValue(leaseId, out HostIndex? host))
        {
            host = new HostIndex(Forget(new HostLease { Id = leaseId }));
            Hosts.Add(leaseId, host);
        }

        Check(host);
        return host;
    }

    private void Check(HostIndex host)
    {
        if (host.IsGivenUp)
        {
            GivenUpLeases.Add(host.Lease.Id);
        }
    }

    private void SetLease(HostLease lease, IStoreReader head)
    {
        if (!Hosts.TryGetValue(lease.Id, out HostIndex? host))
        {
            host = new HostIndex(lease) { Node = HostNode.Of(head.Get<Node>(lease.NodeId)) };
            Hosts.Add(lease.Id, host);
            _nodesOfHosts.Add(lease.NodeId);
        }

        host.Lease = lease;
        OnHostChanged(host);
    }

    private void OnNode(string nodeId, Node? before, Node? after)
    {
        if (_nodesOfHosts.Contains(nodeId) && HostNode.Of(before) != HostNode.Of(after))
        {
            foreach (HostIndex host in Hosts.Values.Where(host => host.Lease.NodeId == nodeId))
            {
                host.Node = HostNode.Of(after);
                OnHostChanged(host);
            }
        }

        if (after is null)
        {
            _nodesOfHosts.Remove(nodeId);
            spreading.OnNodeRemoved(nodeId);
        }
    }

    private void OnHostChanged(HostIndex host)
    {
        Check(host);
        foreach (WorkOffer offer in host.Lease.Offers)
        {
            if (GetChangedWork(offer.Work).Rules.Spreads)
            {
                spreading.OnHostsChanged();
            }
        }
    }
}
