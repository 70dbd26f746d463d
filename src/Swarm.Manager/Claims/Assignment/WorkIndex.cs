// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Manager;

/// <summary>The queue of one work: which of its claims can start now, and in which order. Not thread-safe.</summary>
internal sealed class WorkIndex(string id)
{
    private readonly Dictionary<string, SortedSet<ClaimEntry>> _groups = new(StringComparer.Ordinal);
    private readonly SortedSet<ClaimEntry> _delayed = new(ClaimEntry.ByDue);
    private readonly int[] _counts = new int[(int)State.Cancelled + 1];

    public string Id { get; } = id;

    public ClaimRules Rules { get; } = ClaimRules.Of(id);

    /// <summary>Gets the name under which hosts count these claims. All leader-only work is spread together.</summary>
    public string Pool => Rules.IsSingleton ? "singletons" : Id;

    /// <summary>Gets or sets the stored record. Null while a restore has written only the claims.</summary>
    public WorkStatus? Status { get; set; }

    /// <summary>Gets or sets the time since which no host has this work.</summary>
    public DateTimeOffset? UnusedSince { get; set; }

    /// <summary>Gets the claims that can start.</summary>
    public SortedSet<ClaimEntry> Ready { get; } = new(ClaimEntry.InQueueOrder);

    /// <summary>Gets the jobs that could start, but have run on a host that was lost. One of them may have ended its process.</summary>
    public SortedSet<ClaimEntry> Suspects { get; } = new(ClaimEntry.InQueueOrder);

    /// <summary>Gets the suspects that fail if all their lost hosts have died. They wait until this is known.</summary>
    public SortedSet<ClaimEntry> Undecided { get; } = new(ClaimEntry.InQueueOrder);

    /// <summary>Gets the waiting claims of callers that want a lock only if it is free.</summary>
    public SortedSet<ClaimEntry> OnlyIfFree { get; } = new(ClaimEntry.InQueueOrder);

    /// <summary>Gets the ended jobs, in the order in which they are deleted.</summary>
    public SortedSet<ClaimEntry> Ended { get; } = new(ClaimEntry.ByDue);

    /// <summary>Gets the failed jobs, the oldest first.</summary>
    public SortedSet<ClaimEntry> Failed { get; } = new(ClaimEntry.ByDue);

    /// <summary>Gets or sets the time since which jobs wait for a reason that may never end.</summary>
    public DateTimeOffset? BlockedSince { get; set; }

    public int Total { get; private set; }

    public long Bytes { get; private set; }

    public long ResultBytes { get; private set; }

    public DateTimeOffset? NextDelayEnd => _delayed.Min?.Due;

    public uint Count(State state) => (uint)_counts[(int)state];

    public void Add(ClaimEntry entry)
    {
        AddToCounts(entry, 1);
        FindList(entry)?.Add(entry);
        if (!entry.IsOpen || entry.Group.Length == 0)
        {
            Unblock(entry);
            return;
        }

        if (!_groups.TryGetValue(entry.Group, out SortedSet<ClaimEntry>? group))
        {
            group = new(ClaimEntry.InQueueOrder);
            _groups.Add(entry.Group, group);
        }

        ClaimEntry? first = group.Min;
        group.Add(entry);
        if (group.Min == entry)
        {
            Block(first);
            Unblock(entry);
        }
    }

    public void Remove(ClaimEntry entry)
    {
        AddToCounts(entry, -1);
        FindList(entry)?.Remove(entry);
        Block(entry);
        if (!entry.IsOpen || entry.Group.Length == 0)
        {
            return;
        }

        SortedSet<ClaimEntry> group = _groups[entry.Group];
        bool wasFirst = group.Min == entry;
        group.Remove(entry);
        if (group.Min is not { } next)
        {
            _groups.Remove(entry.Group);
        }
        else if (wasFirst)
        {
            Unblock(next);
        }
    }

    public void EndDelays(DateTimeOffset now)
    {
        while (_delayed.Min is { } entry && entry.Due <= now)
        {
            _delayed.Remove(entry);
            GetQueue(entry).Add(entry);
        }
    }

    private SortedSet<ClaimEntry>? FindList(ClaimEntry entry) =>
        entry.State switch
        {
            State.Waiting when entry.OnlyIfFree => OnlyIfFree,
            State.Succeeded or State.Cancelled => Ended,
            State.Failed when Rules.IsJob => Failed,
            _ => null,
        };

    private SortedSet<ClaimEntry> GetQueue(ClaimEntry entry) =>
        entry.Suspicions switch
        {
            0 => Ready,
            < ClaimLimits.MaxDeaths => Suspects,
            _ => Undecided,
        };

    private void Unblock(ClaimEntry entry)
    {
        if (entry.State == State.Waiting)
        {
            SortedSet<ClaimEntry> queue = entry.Due is null ? GetQueue(entry) : _delayed;
            queue.Add(entry);
        }
    }

    private void Block(ClaimEntry? entry)
    {
        if (entry is { State: State.Waiting } && !GetQueue(entry).Remove(entry))
        {
            _delayed.Remove(entry);
        }
    }

    private void AddToCounts(ClaimEntry entry, int sign)
    {
        _counts[(int)entry.State] += sign;
        Total += sign;
        Bytes += sign * entry.Bytes;
        ResultBytes += sign * entry.ResultBytes;
    }
}
