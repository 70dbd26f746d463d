// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Manager;
using Swarm.Store;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs;

/// <summary>Indexes the stored claims, work and leases for <see cref="ClaimController"/>. Not thread-safe.</summary>
internal sealed partial class ClaimIndex(KeyRebalancer spreading)
{
    // Load in batches so that the writer can keep confirming lease renewals while a new leader reads a long queue.
    private const int MaxLoadsPerTurn = 2_000;

    // Rate limits with periods up to this long are enforced regardless of clock skew.
    private static readonly TimeSpan MaxClockSkew = TimeSpan.FromSeconds(61);
    private static readonly TimeSpan MinOpenBatchTime = TimeSpan.FromMinutes(10);

    private readonly HashSet<string> _nodesOfHosts = new(StringComparer.Ordinal);
    private readonly Dictionary<string, SortedSet<ClaimEntry>> _continuations = new(StringComparer.Ordinal);
    private readonly Dictionary<string, SortedSet<ClaimEntry>> _batchMembers = new(StringComparer.Ordinal);
    private readonly Queue<string> _newRateUses = new();
    private IEnumerator<Resource>? _unloaded;

    public Dictionary<string, ClaimEntry> Claims { get; } = new(StringComparer.Ordinal);

    /// <summary>Gets the schedules, batches and rate limit usage records, by resource id.</summary>
    public Dictionary<string, RecordEntry> Records { get; } = new(StringComparer.Ordinal);

    /// <summary>Gets the ids of successful or canceled jobs whose continuations have not been processed yet.</summary>
    public WorkQueue<string> FinishedPredecessors { get; } = new();

    /// <summary>Gets the ids of canceled batches that may still have jobs to cancel.</summary>
    public WorkQueue<string> CanceledBatches { get; } = new();

    public SortedDictionary<string, WorkIndex> Work { get; } = new(StringComparer.Ordinal);

    public SortedDictionary<string, HostIndex> Hosts { get; } = new(StringComparer.Ordinal);

    /// <summary>Gets the work that the controller must check.</summary>
    public WorkQueue<string> ChangedWork { get; } = new();

    /// <summary>Gets the abandoned leases that the controller must check.</summary>
    public WorkQueue<string> AbandonedLeases { get; } = new();

    /// <summary>Gets the jobs that were involved in a process crash.</summary>
    public SortedSet<ClaimEntry> JobsWithCrashes { get; } = new(ClaimEntry.InQueueOrder);

    public HistoryIndex History { get; } = new();

    /// <summary>Gets whether all claims have been loaded.</summary>
    public bool IsLoaded => _unloaded is null;

    /// <summary>
    /// Gets or sets whether a claim was written. History is pruned only in turns that already write, to avoid an extra log entry.
    /// </summary>
    public bool HasWrites { get; set; }

    /// <summary>Gets or sets whether a lease has changed since the controller last checked the storage limit.</summary>
    public bool HaveLeasesChanged { get; set; }

    public long JobBytes { get; private set; }

    public long OtherBytes { get; private set; }

    /// <summary>Loads leases and work. Claims are loaded by <see cref="TryLoadClaims"/>.</summary>
    public void Initialize(IStoreReader head)
    {
        foreach (HostLease lease in ClaimRecords.GetAllLeases(head))
        {
            SetLease(lease, head);
        }

        foreach (WorkStatus status in ClaimRecords.GetAllWork(head))
        {
            SetStatus(GetChangedWork(status.Work), status);
        }

        string[] kinds =
        [
            ClaimRecords.ClaimKind,
            ClaimRecords.ScheduleKind,
            ClaimRecords.BatchKind,
            ClaimRecords.RateUseKind,
            HistoryRecords.Kind,
        ];
        _unloaded = Array.ConvertAll(kinds, head.ResourcesByKind).SelectMany(static resources => resources).GetEnumerator();
    }

    /// <summary>Gets the ids of a queue's jobs that have continuations.</summary>
    public List<string> GetPredecessors(WorkIndex work) => [.. _continuations.Keys.Where(id => Claims.GetValueOrDefault(id)?.Work == work)];

    /// <summary>Gets a job's continuations.</summary>
    public IEnumerable<ClaimEntry> GetContinuations(string id) => _continuations.GetValueOrDefault(id) ?? Enumerable.Empty<ClaimEntry>();

    /// <summary>Gets the jobs that canceling a batch would affect.</summary>
    public IEnumerable<ClaimEntry> GetBatchMembers(string id) => _batchMembers.GetValueOrDefault(id) ?? Enumerable.Empty<ClaimEntry>();

    /// <summary>Loads the next batch of claims that existed at initialization.</summary>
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
            else if (!Contains(_unloaded.Current.Id))
            {
                Set(_unloaded.Current, head.Get<Resource>(_unloaded.Current.Id), time);
            }
        }

        return _unloaded is null;
    }

    /// <summary>Extends rate limit periods that appear expired only because the clock jumped forward.</summary>
    public void PostponeRateUses(WorkIndex work, ControllerTime time)
    {
        // Store changes do not carry the clock drift, so record it here, in the same turn.
        while (_newRateUses.TryDequeue(out string? id))
        {
            (Records.GetValueOrDefault(id) as RecordEntry.RateUse)?.Drift = time.Drift;
        }

        if (!(work.Expiring.Min?.Due <= time.Now))
        {
            return;
        }

        List<RecordEntry.RateUse> due = [.. work.Expiring.TakeWhile(record => record.Due <= time.Now).OfType<RecordEntry.RateUse>()];
        foreach (RecordEntry.RateUse use in due.Where(use => time.Drift - use.Drift > TimeSpan.FromMilliseconds(1)))
        {
            Records[use.Id] = use with { Due = use.Due + (time.Drift - use.Drift), Drift = time.Drift };
            work.Expiring.Remove(use);
            work.Expiring.Add(Records[use.Id]);
        }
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

    // Other manager implementations let users delete a lease, so treat a missing lease as released.
    private static HostLease Forget(HostLease lease) => lease.WithIsExpired(true).WithIsLongExpired(true).WithIsReleased(true);

    private bool Contains(string id) => Claims.ContainsKey(id) || Records.ContainsKey(id) || History.Contains(id);

    private void OnResource(Resource resource, ChangeAction action, IStoreReader head)
    {
        bool isRemoved = action == ChangeAction.Remove;
        if (
            resource.Kind
            is ClaimRecords.ClaimKind
                or ClaimRecords.ScheduleKind
                or ClaimRecords.BatchKind
                or ClaimRecords.RateUseKind
                or HistoryRecords.Kind
        )
        {
            HasWrites = true;
            DateTimeOffset written = resource.Meta.UpdatedAt.ToDateTimeOffset();
            Set(resource, isRemoved ? null : resource, new ControllerTime { Now = written, Since = written });
        }
        else if (ClaimRecords.ReadWork(resource) is { } status)
        {
            SetStatus(GetChangedWork(status.Work), isRemoved ? null : status);
        }
        else if (ClaimRecords.ReadQueuePause(resource) is { } pause)
        {
            _queues.GetValueOrDefault(pause.Queue)?.Kinds.ForEach(CheckDeclaration);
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

    private void Set(Resource subject, Resource? current, ControllerTime time)
    {
        if (subject.Kind == ClaimRecords.ClaimKind)
        {
            SetClaim(subject.Id, current, time);
            return;
        }

        if (subject.Kind == HistoryRecords.Kind)
        {
            // Erasing one job's data must not prolong the history of the others in its record.
            Meta meta = (current ?? subject).Meta;
            bool isSuccess = HistoryRecords.Parse(subject.Id)?.Series == HistorySeries.Successes;
            History.Set(subject.Id, current, time.GetStart((isSuccess ? meta.CreatedAt : meta.UpdatedAt).ToDateTimeOffset()));
            return;
        }

        if (Records.Remove(subject.Id, out RecordEntry? old))
        {
            CountRecord(old, -1);
            if (old is RecordEntry.Schedule schedule)
            {
                old.Work.Schedules.Remove(schedule.ScheduleId);
            }
        }

        if (current is not null && ReadRecord(current, time) is { } entry)
        {
            Records.Add(entry.Id, entry);
            CountRecord(entry, 1);
        }
    }

    private RecordEntry? ReadRecord(Resource resource, ControllerTime time)
    {
        int bytes = ClaimRecords.GetSize(resource);
        if (ClaimRecords.ReadSchedule(resource) is { } schedule && schedule.Rule is not null && schedule.Status is not null)
        {
            WorkIndex work = GetChangedWork(schedule.Work);
            work.Schedules.Add(schedule);
            return new RecordEntry.Schedule(resource.Id, work, bytes, schedule.Id);
        }

        if (ClaimRecords.ReadBatch(resource) is { } batch && batch.Ended is not null)
        {
            if (batch is { IsCanceled: true, Open: > 0 })
            {
                CanceledBatches.Add(batch.Job);
            }

            // The previous leader's clock may have been behind.
            DateTimeOffset timeout = GetStart(batch.SinceMs).AddClamped(ClaimLimits.MaxOpenBatchTime);
            timeout = timeout > time.Since + MinOpenBatchTime ? timeout : time.Since + MinOpenBatchTime;
            DateTimeOffset? end = batch.IsClosed ? DateTimeOffset.MinValue : timeout;
            return new RecordEntry.Batch(resource.Id, GetChangedWork(batch.Work), bytes) { Due = batch.Open == 0 ? end : null };
        }

        if (ClaimRecords.ReadRateUse(resource) is { } use)
        {
            _newRateUses.Enqueue(resource.Id);

            // The stored time is truncated to milliseconds, and the previous leader's clock may have been behind.
            var period = TimeSpan.FromMilliseconds(use.PeriodMs + 1);
            DateTimeOffset byStamp = GetStart(use.SinceMs).AddClamped(period);
            DateTimeOffset earliest = time.Since + (period < MaxClockSkew ? period : MaxClockSkew);
            return new RecordEntry.RateUse(resource.Id, GetChangedWork(use.Work), bytes, use.HasPartition ? use.Partition : null, use.Count)
            {
                Due = byStamp > earliest ? byStamp : earliest,
            };
        }

        return null;

        DateTimeOffset GetStart(long milliseconds) => time.GetStart(DateTimeOffset.FromUnixTimeMilliseconds(milliseconds));
    }

    private void CountRecord(RecordEntry record, int sign)
    {
        record.Work.CountRecord(record, sign);
        JobBytes += sign * record.Bytes;
        ChangedWork.Add(record.Work.Id);
    }

    private void AddLinks(ClaimEntry entry)
    {
        if (entry.Batch.Length > 0)
        {
            _batchMembers.TryAdd(entry.Batch, new(ClaimEntry.InQueueOrder));
            _batchMembers[entry.Batch].Add(entry);
        }

        if (entry.After.Length > 0)
        {
            _continuations.TryAdd(entry.After, new(ClaimEntry.InQueueOrder));
            _continuations[entry.After].Add(entry);
            CheckPredecessor(Claims.GetValueOrDefault(entry.After));
        }

        CheckPredecessor(entry);
    }

    private void RemoveLinks(ClaimEntry entry)
    {
        if (entry.Batch.Length > 0 && _batchMembers[entry.Batch].Remove(entry) && _batchMembers[entry.Batch].Count == 0)
        {
            _batchMembers.Remove(entry.Batch);
        }

        if (entry.After.Length > 0 && _continuations[entry.After].Remove(entry) && _continuations[entry.After].Count == 0)
        {
            _continuations.Remove(entry.After);
        }
    }

    private void CheckPredecessor(ClaimEntry? job)
    {
        if (job?.State is State.Succeeded or State.Canceled && _continuations.ContainsKey(job.Id))
        {
            FinishedPredecessors.Add(job.Id);
        }
    }

    private void SetClaim(string id, Resource? resource, ControllerTime time)
    {
        if (Claims.Remove(id, out ClaimEntry? old))
        {
            old.Work.Remove(old);
            WakeOtherQueues(old);
            RemoveLinks(old);
            FindHolder(old)?.Remove(old);
            foreach (string leaseId in old.LostLeaseIds)
            {
                GetChangedHost(leaseId).Lost.Remove(old);
            }

            if (old.CrashedLeaseIds.Length > 0)
            {
                JobsWithCrashes.Remove(old);
            }

            AddBytes(old, -1);
            ChangedWork.Add(old.Work.Id);
            WakeAliases(old);
        }

        ClaimEntry? entry = null;
        if (ClaimRecords.ReadClaim(resource) is { } claim && Enum.IsDefined(claim.State))
        {
            DateTimeOffset since = time.GetStart(DateTimeOffset.FromUnixTimeMilliseconds(claim.SinceMs));
            entry = new ClaimEntry(id, claim, GetChangedWork(claim.Work), ClaimRecords.GetSize(resource!, claim), since);
            Claims.Add(id, entry);
            entry.Work.Add(entry);
            WakeAliases(entry);
            AddLinks(entry);
            if (entry.State == State.Running && old?.State == State.Waiting)
            {
                entry.Work.Queue.EndTurn(old);
            }

            FindHolder(entry)?.Add(entry);
            foreach (string leaseId in entry.LostLeaseIds)
            {
                GetChangedHost(leaseId).Lost.Add(entry);
            }

            if (entry.CrashedLeaseIds.Length > 0)
            {
                JobsWithCrashes.Add(entry);
            }

            AddBytes(entry, 1);
        }

        if (old is { Work.Rules.IsRebalanced: true })
        {
            spreading.OnKeyChanged(old, entry);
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
        if (host.IsAbandoned)
        {
            AbandonedLeases.Add(host.Lease.Id);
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

        if (host.Lease.IsStarting && !lease.IsStarting)
        {
            // The long claims of the process's earlier leases can move now.
            foreach (HostIndex earlier in Hosts.Values.Where(other => other.Lease.NodeId == lease.NodeId))
            {
                Check(earlier);
            }
        }

        host.Lease = lease;
        HaveLeasesChanged = true;
        OnHostChanged(host);
        UpdateQueues(host);
    }

    private void OnNode(string nodeId, Node? before, Node? after)
    {
        if (_nodesOfHosts.Contains(nodeId) && HostNode.Of(before) != HostNode.Of(after))
        {
            foreach (HostIndex host in Hosts.Values.Where(host => host.Lease.NodeId == nodeId))
            {
                host.Node = after is null ? HostNode.Of(null) with { Hostname = host.Node.Hostname } : HostNode.Of(after);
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
            if (GetChangedWork(offer.Work).Rules.IsRebalanced)
            {
                spreading.OnHostsChanged();
            }
        }
    }
}
