// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs;

/// <summary>Tracks the claims for one work id, and which are ready to start. Not thread-safe.</summary>
internal sealed class WorkIndex(string id)
{
    private readonly Dictionary<string, SortedSet<ClaimEntry>> _groups = new(StringComparer.Ordinal);
    private readonly SortedSet<ClaimEntry> _delayed = new(ClaimEntry.ByDue);
    private readonly SortedSet<ClaimEntry> _failingHeads = new(ClaimEntry.ByFailingSince);
    private readonly HashSet<ClaimEntry> _behindAlias = [];
    private readonly int[] _counts = new int[(int)State.Busy + 1];
    private QueueIndex? _queue;

    public string Id { get; } = id;

    /// <summary>Gets the work id that this kind's failure handler would have.</summary>
    public string FailureQueue { get; } = id + ClaimIds.FailureSuffix;

    public ClaimRules Rules { get; } = ClaimRules.Of(id);

    /// <summary>Gets the pool in which hosts count these claims as load. All leader-only work is balanced as one pool.</summary>
    public string Pool => Rules.IsSingleton ? "singletons" : Id;

    /// <summary>Gets or sets the stored status, or null if a restore has written only the claims so far.</summary>
    public WorkStatus? Status { get; set; }

    /// <summary>Gets or sets the time when the last host stopped offering this work.</summary>
    public DateTimeOffset? UnusedSince { get; set; }

    /// <summary>Gets the claims that are ready to start, subject to limits.</summary>
    public ReadyClaims Ready { get; } = new();

    /// <summary>Gets or sets the queue that the stored status names, or else a private one.</summary>
    public QueueIndex Queue
    {
        get => _queue ??= new QueueIndex("") { Kinds = { this } };
        set => _queue = value;
    }

    /// <summary>Gets whether any claim, suspect or not, is waiting to be placed.</summary>
    public bool HasReadyClaims => Ready.Count + Suspects.Count > 0;

    /// <summary>Gets the other names of a renamed job kind. A group is ordered across all of them.</summary>
    public WorkIndex[] Aliases { get; private set; } = [];

    /// <summary>Gets or sets the lowest concurrency limit that a live lease declares for this name, if any.</summary>
    public uint? MaxConcurrency { get; set; }

    /// <summary>Gets or sets the time when the kind was first found to have jobs or schedules but no host.</summary>
    public DateTimeOffset? UnhandledSince { get; set; }

    public ScheduleIndex Schedules { get; } = new();

    public BacklogIndex Backlog { get; } = new();

    /// <summary>Gets the batches and rate limit usage records that have an expiration time.</summary>
    public SortedSet<RecordEntry> Expiring { get; } = new(RecordEntry.ByDue);

    /// <summary>Gets the canceled jobs that have no host to complete the cancellation.</summary>
    public SortedSet<ClaimEntry> PendingCancellations { get; } = new(ClaimEntry.InQueueOrder);

    /// <summary>Gets the ready claims that were running on a lost host and may have crashed it.</summary>
    public SortedSet<ClaimEntry> Suspects { get; } = new(ClaimEntry.InQueueOrder);

    /// <summary>Gets the suspects that are held until it is known whether all their lost hosts crashed, in which case they fail.</summary>
    public SortedSet<ClaimEntry> Undecided { get; } = new(ClaimEntry.InQueueOrder);

    /// <summary>Gets the pending lock requests that should not wait if the lock is taken.</summary>
    public SortedSet<ClaimEntry> OnlyIfFree { get; } = new(ClaimEntry.InQueueOrder);

    /// <summary>Gets the successful and canceled jobs, in deletion order.</summary>
    public SortedSet<ClaimEntry> Ended { get; } = new(ClaimEntry.ByDue);

    /// <summary>Gets the failed jobs, oldest first.</summary>
    public SortedSet<ClaimEntry> Failed { get; } = new(ClaimEntry.ByDue);

    /// <summary>Gets the quarantined keys, in the order in which their quarantines expire.</summary>
    public SortedSet<ClaimEntry> Quarantined { get; } = new(ClaimEntry.ByDue);

    /// <summary>Gets or sets the time when jobs became blocked for a reason that may not resolve itself.</summary>
    public DateTimeOffset? BlockedSince { get; set; }

    public int Total { get; private set; }

    public long Bytes { get; private set; }

    public long ResultBytes { get; private set; }

    public DateTimeOffset? NextDelayEnd => _delayed.Min?.Due;

    /// <summary>Gets the earliest first-failure time among retrying jobs that are blocking their groups.</summary>
    public DateTimeOffset? GroupBlockedSince =>
        _failingHeads.Min is { } head ? DateTimeOffset.FromUnixTimeMilliseconds(head.FailingSinceMs) : null;

    public uint Count(State state) => (uint)_counts[(int)state];

    /// <summary>
    /// Gets how many more jobs can start under the kind's concurrency limit, including aliases, or null if it has no limit.
    /// </summary>
    public long? GetAvailableCapacity()
    {
        uint? limit = MaxConcurrency;
        long running = Count(State.Running);
        foreach (WorkIndex alias in Aliases)
        {
            limit = limit is null || alias.MaxConcurrency < limit ? alias.MaxConcurrency : limit;
            running += alias.Count(State.Running);
        }

        return limit is null ? null : Math.Max(0, limit.Value - running);
    }

    public void Add(ClaimEntry entry)
    {
        AddToCounts(entry, 1);
        FindList(entry)?.Add(entry);
        if (!entry.IsOpen || entry.IsHeldBack)
        {
            return;
        }

        if (entry.Group.Length == 0)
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

        TrackFailingHead(group, first);
        UpdateAliases(entry.Group);
    }

    public void Remove(ClaimEntry entry)
    {
        AddToCounts(entry, -1);
        FindList(entry)?.Remove(entry);
        if (!entry.IsOpen || entry.IsHeldBack)
        {
            return;
        }

        Block(entry);
        if (entry.Group.Length == 0)
        {
            return;
        }

        SortedSet<ClaimEntry> group = _groups[entry.Group];
        ClaimEntry? first = group.Min;
        group.Remove(entry);
        TrackFailingHead(group, first);
        if (group.Min is not { } next)
        {
            _groups.Remove(entry.Group);
        }
        else if (first == entry)
        {
            Unblock(next);
        }

        UpdateAliases(entry.Group);
    }

    public void SetAliases(WorkIndex[] aliases)
    {
        Aliases = aliases;
        foreach (SortedSet<ClaimEntry> group in _groups.Values)
        {
            UpdateHead(group.Min);
        }
    }

    /// <summary>Updates the counts when a resource is added (1) or removed (-1).</summary>
    public void CountRecord(RecordEntry record, int sign)
    {
        Bytes += sign * record.Bytes;
        if (record.Due is not null)
        {
            _ = sign > 0 ? Expiring.Add(record) : Expiring.Remove(record);
        }

        if (record is RecordEntry.RateUse use)
        {
            Queue.CountStarts(use, sign);
        }
    }

    public void ExpireDelays(DateTimeOffset now)
    {
        while (_delayed.Min is { } entry && entry.Due <= now)
        {
            _delayed.Remove(entry);
            AddToQueue(entry);
        }
    }

    private SortedSet<ClaimEntry>? FindList(ClaimEntry entry) =>
        entry.State switch
        {
            State.Waiting when entry.IsCancellationPending => PendingCancellations,
            State.Waiting when entry.OnlyIfFree => OnlyIfFree,
            State.Succeeded or State.Canceled => Ended,
            State.Failed when Rules.IsJob => Failed,
            State.Failed when Rules.RunsIndefinitely => Quarantined,
            _ => null,
        };

    private SortedSet<ClaimEntry> GetSuspects(ClaimEntry entry) =>
        entry.Suspicions < CrashPolicy.MaxCrashes || Rules.RunsIndefinitely ? Suspects : Undecided;

    private void AddToQueue(ClaimEntry entry)
    {
        if (entry.Suspicions == 0)
        {
            Queue.Add(entry);
        }
        else
        {
            GetSuspects(entry).Add(entry);
        }
    }

    private void UpdateAliases(string group)
    {
        foreach (WorkIndex alias in Aliases)
        {
            alias.UpdateHead(alias._groups.GetValueOrDefault(group)?.Min);
        }
    }

    private void UpdateHead(ClaimEntry? head)
    {
        if (head is not null && IsBehindAlias(head) != _behindAlias.Contains(head))
        {
            Block(head);
            Unblock(head);
        }
    }

    private bool IsBehindAlias(ClaimEntry entry)
    {
        foreach (WorkIndex alias in Aliases)
        {
            if (alias._groups.GetValueOrDefault(entry.Group)?.Min is { } head && ClaimEntry.InQueueOrder.Compare(head, entry) < 0)
            {
                return true;
            }
        }

        return false;
    }

    private void Unblock(ClaimEntry entry)
    {
        if (IsBehindAlias(entry))
        {
            _behindAlias.Add(entry);
        }
        else if (entry.State == State.Waiting && entry.Due is null)
        {
            AddToQueue(entry);
        }
        else if (entry.State == State.Waiting)
        {
            _delayed.Add(entry);
        }
    }

    private void Block(ClaimEntry? entry)
    {
        if (entry is null || _behindAlias.Remove(entry))
        {
            return;
        }

        if (entry?.State == State.Waiting && !(entry.Suspicions == 0 ? Queue.Remove(entry) : GetSuspects(entry).Remove(entry)))
        {
            _delayed.Remove(entry);
        }
    }

    private void TrackFailingHead(SortedSet<ClaimEntry> group, ClaimEntry? formerHead)
    {
        if (formerHead?.FailingSinceMs > 0)
        {
            _failingHeads.Remove(formerHead);
        }

        if (group?.Count > 1 && group.Min is { } head && head.FailingSinceMs > 0)
        {
            _failingHeads.Add(head);
        }
    }

    private void AddToCounts(ClaimEntry entry, int sign)
    {
        _counts[(int)entry.State] += sign;
        Total += sign;
        Queue.CountClaim(entry, sign);
        if (Rules.IsJob)
        {
            Schedules.CountJob(entry, sign);
            Backlog.Count(entry, sign);
        }

        Bytes += sign * entry.Bytes;
        ResultBytes += sign * entry.ResultBytes;
    }
}
