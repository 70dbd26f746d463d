// SPDX-License-Identifier: Apache-2.0
using System.Collections;
using Swarm.Api.Ext;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs;

/// <summary>
/// The claims of one work that nothing but a limit holds up. It enumerates those that the limits of their partitions permit: by priority, then
/// one from each partition in turn (round robin). Not thread-safe.
/// </summary>
/// <remarks>A partition at its limit costs nothing until one of its jobs ends. Each other operation is logarithmic.</remarks>
internal sealed class ReadyQueue : IEnumerable<ClaimEntry>
{
    private static readonly QueueLimits NoLimits = new();

    private readonly Dictionary<string, Partition> _partitions = new(StringComparer.Ordinal);
    private readonly SortedSet<Partition> _permitted = new(
        Comparer<Partition>.Create(static (a, b) => a.Rank!.Value.CompareTo(b.Rank!.Value))
    );
    private long _lastTurn;
    private long _running;
    private long _starts;

    public int Count { get; private set; }

    public QueueLimits Limits { get; private set; } = NoLimits;

    /// <summary>Gets how many claims the limits of the whole queue let start.</summary>
    public int Room => GetRoom(Limits.MaxConcurrency, _running, Limits.Rate, _starts);

    /// <summary>Gets the claim that starts next, if the limits of the whole queue permit it.</summary>
    public ClaimEntry? First => _permitted.Min?.Ready.Min;

    /// <summary>Gets what a new attempt counts for. Null if there is no rate.</summary>
    public Claim.Types.Permit? Permit =>
        (Limits.Rate ?? Limits.RatePerPartition) is null
            ? null
            : new() { PeriodMs = Limits.Rate?.PeriodMs ?? 0, PartitionPeriodMs = Limits.RatePerPartition?.PeriodMs ?? 0 };

    public void SetLimits(QueueLimits? limits)
    {
        if (Limits.Equals(limits ?? NoLimits))
        {
            return;
        }

        Limits = limits ?? NoLimits;
        foreach (Partition partition in _partitions.Values)
        {
            Sort(partition);
        }
    }

    /// <summary>Gets how many claims the limits of a partition let start.</summary>
    public int GetRoom(string partition) => GetRoom(_partitions.GetValueOrDefault(partition));

    public void Add(ClaimEntry entry)
    {
        Partition partition = Get(entry.Partition);
        Count += partition.Ready.Add(entry) ? 1 : 0;
        Update(partition);
    }

    public bool Remove(ClaimEntry entry)
    {
        if (!_partitions.TryGetValue(entry.Partition, out Partition? partition) || !partition.Ready.Remove(entry))
        {
            return false;
        }

        Count--;
        Update(partition);
        return true;
    }

    /// <summary>Notes a claim that appears in the store (1) or disappears (-1).</summary>
    public void CountClaim(ClaimEntry entry, int sign)
    {
        if (entry.State != State.Running)
        {
            return;
        }

        int starts = entry.HasPermit ? sign : 0;
        Partition partition = Get(entry.Partition);
        _running += sign;
        _starts += starts;
        partition.Running += sign;
        partition.Starts += starts;
        Update(partition);
    }

    /// <summary>Moves a partition behind the others, because one of its claims has started.</summary>
    public void EndTurn(string name)
    {
        if (_partitions.Count > 1 && _partitions.TryGetValue(name, out Partition? partition))
        {
            partition.Turn = ++_lastTurn;
            Sort(partition);
        }
    }

    /// <summary>Changes the number of recent starts.</summary>
    /// <param name="name">The partition. Null for the whole queue.</param>
    /// <param name="change">Negative if their period has ended.</param>
    public void CountStarts(string? name, long change)
    {
        if (name is null)
        {
            _starts += change;
            return;
        }

        Partition partition = Get(name);
        partition.Starts += change;
        Update(partition);
    }

    public IEnumerator<ClaimEntry> GetEnumerator() =>
        _permitted.Count == 1 ? _permitted.Min!.Ready.Take(GetRoom(_permitted.Min)).GetEnumerator() : TakeTurns();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private static int GetRoom(uint limit, long running, QueueLimits.Types.Rate? rate, long starts)
    {
        long room = Math.Min(limit == 0 ? int.MaxValue : limit - running, rate is null ? int.MaxValue : rate.Count - starts);
        return (int)Math.Clamp(room, 0, int.MaxValue);
    }

    private int GetRoom(Partition? partition) =>
        GetRoom(Limits.PerPartition, partition?.Running ?? 0, Limits.RatePerPartition, partition?.Starts ?? 0);

    // Merges the partitions that have not had a turn in this enumeration with those that have.
    private IEnumerator<ClaimEntry> TakeTurns()
    {
        var again = new PriorityQueue<IEnumerator<ClaimEntry>, (int, long)>();
        using IEnumerator<Partition> partitions = _permitted.GetEnumerator();
        bool hasPartition = partitions.MoveNext();
        for (long turn = _lastTurn + 1; hasPartition || again.Count > 0; turn++)
        {
            IEnumerator<ClaimEntry> claims;
            if (hasPartition && (!again.TryPeek(out _, out (int, long) rank) || partitions.Current.Rank!.Value.CompareTo(rank) < 0))
            {
                claims = partitions.Current.Ready.Take(GetRoom(partitions.Current)).GetEnumerator();
                claims.MoveNext();
                hasPartition = partitions.MoveNext();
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

    private Partition Get(string name)
    {
        if (!_partitions.TryGetValue(name, out Partition? partition))
        {
            partition = new Partition(name) { Turn = ++_lastTurn };
            _partitions.Add(name, partition);
        }

        return partition;
    }

    private void Update(Partition partition)
    {
        Sort(partition);
        if (partition is { Name.Length: > 0, Ready.Count: 0, Running: 0, Starts: 0 })
        {
            _partitions.Remove(partition.Name);
        }
    }

    private void Sort(Partition partition)
    {
        (int, long)? rank = partition.Ready.Min is { } first && GetRoom(partition) > 0 ? (-first.Priority, partition.Turn) : null;
        if (rank == partition.Rank)
        {
            return;
        }

        if (partition.Rank is not null)
        {
            _permitted.Remove(partition);
        }

        partition.Rank = rank;
        if (rank is not null)
        {
            _permitted.Add(partition);
        }
    }

    private sealed class Partition(string name)
    {
        public string Name => name;

        public SortedSet<ClaimEntry> Ready { get; } = new(ClaimEntry.ByPriority);

        public long Running { get; set; }

        /// <summary>Gets or sets the number of attempts that count for the rate.</summary>
        public long Starts { get; set; }

        /// <summary>Gets or sets its place in the round. No two partitions have the same.</summary>
        public long Turn { get; set; }

        /// <summary>Gets or sets the key by which it is sorted. Null if none of its claims can start.</summary>
        public (int, long)? Rank { get; set; }
    }
}
