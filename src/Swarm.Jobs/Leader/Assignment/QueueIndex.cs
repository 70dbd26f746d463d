// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs;

/// <summary>
/// The limits and the start order that the job kinds of one queue share: by priority, then round-robin across partitions, then first in,
/// first out. Other work has a private, unnamed queue. Not thread-safe.
/// </summary>
/// <remarks>
/// Ready claims are kept in one lane per kind and partition, so the backlog of a blocked kind or partition is never scanned.
/// </remarks>
internal sealed class QueueIndex(string name)
{
    private static readonly QueueLimits NoLimits = new();

    private readonly Dictionary<string, Partition> _partitions = new(StringComparer.Ordinal);
    private QueueLimits _limits = NoLimits;
    private long _lastTurn;
    private long _running;
    private long _starts;

    public string Name => name;

    public List<WorkIndex> Kinds { get; } = [];

    /// <summary>Gets or sets whether running jobs or recent starts have changed since the waiting kinds were last woken.</summary>
    public bool HasUsageChanged { get; set; }

    /// <summary>Gets how many more claims can start under the queue-wide limits.</summary>
    public int AvailableCapacity => GetAvailableCapacity(_limits.Total, _running, _limits.Rate, _starts);

    /// <summary>Gets the permit for a new attempt, or null if there is no rate limit.</summary>
    public Claim.Types.Permit? Permit =>
        (_limits.Rate ?? _limits.RatePerPartition) is null
            ? null
            : new() { PeriodMs = _limits.Rate?.PeriodMs ?? 0, PartitionPeriodMs = _limits.RatePerPartition?.PeriodMs ?? 0 };

    public void SetLimits(QueueLimits? limits)
    {
        if (_limits.Equals(limits ?? NoLimits))
        {
            return;
        }

        _limits = limits ?? NoLimits;
        foreach (Partition partition in _partitions.Values)
        {
            SortLanes(partition);
        }
    }

    /// <summary>Gets how many more claims can start under a partition's limits.</summary>
    public int GetAvailableCapacity(string partition) => GetAvailableCapacity(_partitions.GetValueOrDefault(partition));

    public void Add(ClaimEntry entry)
    {
        Partition partition = Get(entry.Partition);
        Lane lane = partition.Find(entry.Work) ?? partition.AddLane(entry.Work, new(ClaimEntry.ByPriority));
        entry.Work.Ready.Count += lane.Claims.Add(entry) ? 1 : 0;
        Sort(lane);
    }

    public bool Remove(ClaimEntry entry)
    {
        if (_partitions.GetValueOrDefault(entry.Partition)?.Find(entry.Work) is not { } lane || !lane.Claims.Remove(entry))
        {
            return false;
        }

        entry.Work.Ready.Count--;
        Sort(lane);
        if (lane.Claims.Count == 0)
        {
            RemoveLane(lane);
        }

        return true;
    }

    /// <summary>Updates the counts when a claim is added (1) or removed (-1).</summary>
    public void CountClaim(ClaimEntry entry, int sign)
    {
        if (entry.State == State.Running)
        {
            int starts = entry.HasPermit ? sign : 0;
            _running += sign;
            _starts += starts;
            HasUsageChanged = true;
            Count(Get(entry.Partition), sign, starts);
        }
    }

    /// <summary>Updates the counts when a rate limit usage record is added (1) or expires (-1).</summary>
    public void CountStarts(RecordEntry.RateUse use, int sign)
    {
        HasUsageChanged = true;
        if (use.Partition is null)
        {
            _starts += sign * use.Count;
        }
        else
        {
            Count(Get(use.Partition), running: 0, sign * use.Count);
        }
    }

    /// <summary>Moves a partition to the back of the round-robin order after one of its claims starts.</summary>
    /// <param name="started">The entry that the claim had while it was waiting.</param>
    public void EndTurn(ClaimEntry started)
    {
        if (_partitions.Count <= 1 || !_partitions.TryGetValue(started.Partition, out Partition? partition))
        {
            return;
        }

        partition.Turn = ++_lastTurn;
        for (Lane? lane = partition.FirstLane; lane is not null; lane = lane.Next)
        {
            // A kind that was overtaken keeps its turn. Otherwise a busy kind on other hosts would push it back forever.
            if (lane.Work == started.Work || ClaimEntry.InQueueOrder.Compare(lane.Claims.Min, started) > 0)
            {
                lane.Turn = partition.Turn;
                Sort(lane);
            }
        }
    }

    /// <summary>Moves a kind to another queue, with its ready jobs, its running jobs and its recent starts.</summary>
    public void Move(WorkIndex kind, QueueIndex target, IEnumerable<ClaimEntry> running)
    {
        List<Lane> lanes = [.. _partitions.Values.Select(partition => partition.Find(kind)).OfType<Lane>().OrderBy(static l => l.Turn)];
        kind.Ready.Permitted.Clear();
        foreach (Lane lane in lanes)
        {
            RemoveLane(lane);
            target.Sort(target.Get(lane.Partition.Name).AddLane(kind, lane.Claims));
        }

        foreach (ClaimEntry job in running)
        {
            CountClaim(job, -1);
            target.CountClaim(job, 1);
        }

        foreach (RecordEntry.RateUse use in kind.Expiring.OfType<RecordEntry.RateUse>())
        {
            CountStarts(use, -1);
            target.CountStarts(use, 1);
        }

        Kinds.Remove(kind);
        target.Kinds.Add(kind);
        kind.Queue = target;
    }

    /// <summary>Lazily enumerates the given kinds' ready claims in start order, subject to partition limits.</summary>
    public IEnumerable<ClaimEntry> GetReady(List<WorkIndex> kinds)
    {
        IEnumerable<Lane> permitted =
            kinds.Count == 1
                ? kinds[0].Ready.Permitted
                : Merge<Lane>(kinds.Select(static kind => kind.Ready.Permitted), Lane.ByRank).DistinctBy(static lane => lane.Partition);

        // Merges the partitions that have not had a turn in this enumeration with those that have.
        var again = new PriorityQueue<IEnumerator<ClaimEntry>, (int, long)>();
        using IEnumerator<Lane> lanes = permitted.GetEnumerator();
        bool hasLane = lanes.MoveNext();
        for (long turn = _lastTurn + 1; hasLane || again.Count > 0; turn++)
        {
            IEnumerator<ClaimEntry> claims;
            if (hasLane && (!again.TryPeek(out _, out (int, long) rank) || lanes.Current.Rank!.Value.CompareTo(rank) < 0))
            {
                Partition partition = lanes.Current.Partition;
                IEnumerable<ClaimEntry> all = kinds.Count == 1 ? lanes.Current.Claims : MergeLanes(partition, kinds);
                claims = all.Take(GetAvailableCapacity(partition)).GetEnumerator();
                claims.MoveNext();
                hasLane = lanes.MoveNext();
            }
            else
            {
                claims = again.Dequeue();
            }

            yield return claims.Current;
            if (claims.MoveNext())
            {
                again.Enqueue(claims, (-claims.Current.Priority, turn));
            }
        }
    }

    private static IEnumerable<ClaimEntry> MergeLanes(Partition partition, List<WorkIndex> kinds) =>
        Merge<ClaimEntry>(kinds.Select(partition.Find).OfType<Lane>().Select(static lane => lane.Claims), ClaimEntry.ByPriority);

    private static IEnumerable<T> Merge<T>(IEnumerable<IEnumerable<T>> sortedSources, IComparer<T> order)
    {
        var heads = new PriorityQueue<IEnumerator<T>, T>(order);
        foreach (IEnumerable<T> source in sortedSources)
        {
            Advance(source.GetEnumerator());
        }

        while (heads.Count > 0)
        {
            IEnumerator<T> first = heads.Dequeue();
            yield return first.Current;
            Advance(first);
        }

        void Advance(IEnumerator<T> items)
        {
            if (items.MoveNext())
            {
                heads.Enqueue(items, items.Current);
            }
        }
    }

    private static int GetAvailableCapacity(uint limit, long running, QueueLimits.Types.Rate? rate, long starts)
    {
        long room = Math.Min(limit == 0 ? int.MaxValue : limit - running, rate is null ? int.MaxValue : rate.Count - starts);
        return (int)Math.Clamp(room, 0, int.MaxValue);
    }

    private int GetAvailableCapacity(Partition? partition) =>
        GetAvailableCapacity(_limits.PerPartition, partition?.Running ?? 0, _limits.RatePerPartition, partition?.Starts ?? 0);

    private Partition Get(string partitionName)
    {
        if (!_partitions.TryGetValue(partitionName, out Partition? partition))
        {
            partition = new Partition(partitionName) { Turn = ++_lastTurn };
            _partitions.Add(partitionName, partition);
        }

        return partition;
    }

    private void Count(Partition partition, int running, long starts)
    {
        bool hadRoom = GetAvailableCapacity(partition) > 0;
        partition.Running += running;
        partition.Starts += starts;
        if (hadRoom != (GetAvailableCapacity(partition) > 0))
        {
            SortLanes(partition);
        }

        RemoveIfUnused(partition);
    }

    private void RemoveLane(Lane lane)
    {
        lane.Partition.Unlink(lane);
        RemoveIfUnused(lane.Partition);
    }

    private void RemoveIfUnused(Partition partition)
    {
        if (partition is { Name.Length: > 0, FirstLane: null, Running: 0, Starts: 0 })
        {
            _partitions.Remove(partition.Name);
        }
    }

    private void SortLanes(Partition partition)
    {
        for (Lane? lane = partition.FirstLane; lane is not null; lane = lane.Next)
        {
            Sort(lane);
        }
    }

    private void Sort(Lane lane)
    {
        (int, long)? rank = lane.Claims.Min is { } first && GetAvailableCapacity(lane.Partition) > 0 ? (-first.Priority, lane.Turn) : null;
        if (rank == lane.Rank)
        {
            return;
        }

        if (lane.Rank is not null)
        {
            lane.Work.Ready.Permitted.Remove(lane);
        }

        lane.Rank = rank;
        if (rank is not null)
        {
            lane.Work.Ready.Permitted.Add(lane);
        }
    }

    /// <summary>The ready claims of one kind in one partition. It is removed with its last claim.</summary>
    internal sealed class Lane(WorkIndex work, Partition partition, SortedSet<ClaimEntry> claims)
    {
        public static readonly IComparer<Lane> ByRank = Comparer<Lane>.Create(static (a, b) => a.Rank!.Value.CompareTo(b.Rank!.Value));

        public WorkIndex Work => work;

        public Partition Partition => partition;

        public SortedSet<ClaimEntry> Claims => claims;

        public Lane? Next { get; set; }

        /// <summary>Gets or sets the lane's round-robin position, which can lag behind its partition's.</summary>
        public long Turn { get; set; }

        /// <summary>Gets or sets the sort key, or null if none of the lane's claims can start.</summary>
        public (int, long)? Rank { get; set; }
    }

    internal sealed class Partition(string name)
    {
        public string Name => name;

        /// <summary>Gets the head of a linked list. Every job can have its own partition, so a collection would cost too much.</summary>
        public Lane? FirstLane { get; private set; }

        public long Running { get; set; }

        /// <summary>Gets or sets the number of attempts that count toward the rate limit.</summary>
        public long Starts { get; set; }

        /// <summary>Gets or sets the partition's unique round-robin position.</summary>
        public long Turn { get; set; }

        public Lane? Find(WorkIndex work)
        {
            Lane? lane = FirstLane;
            while (lane is not null && lane.Work != work)
            {
                lane = lane.Next;
            }

            return lane;
        }

        public Lane AddLane(WorkIndex work, SortedSet<ClaimEntry> claims)
        {
            FirstLane = new Lane(work, this, claims) { Next = FirstLane, Turn = Turn };
            return FirstLane;
        }

        public void Unlink(Lane lane)
        {
            if (FirstLane == lane)
            {
                FirstLane = lane.Next;
                return;
            }

            Lane previous = FirstLane!;
            while (previous.Next != lane)
            {
                previous = previous.Next!;
            }

            previous.Next = lane.Next;
        }
    }
}
