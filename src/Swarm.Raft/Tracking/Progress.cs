// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>The leader's record of what a member has replicated and what to send it next (see thesis §10.2.1 on pipelining).</summary>
internal sealed class Progress(ulong id, Inflights inflights)
{
    internal ulong Id { get; } = id;

    internal Inflights Inflights { get; } = inflights;

    /// <summary>The index of the last entry that the member is known to have.</summary>
    internal ulong Match { get; private set; }

    /// <summary>The index of the next entry to send.</summary>
    internal ulong Next { get; private set; } = 1;

    internal ProgressState State { get; private set; }

    /// <summary>The index of the snapshot in flight, in the <see cref="ProgressState.Snapshot"/> state.</summary>
    internal ulong PendingSnapshot { get; private set; }

    /// <summary>Whether the member has responded since the leader's last quorum check (CheckQuorum, thesis §6.2).</summary>
    internal bool RecentActive { get; set; }

    /// <summary>The number of ticks since the member last responded.</summary>
    internal long SilentTicks { get; set; }

    /// <summary>The value of <see cref="RecentActive"/> at the last check.</summary>
    internal bool WasActive { get; set; }

    /// <summary>Whether a probe is in flight, in the <see cref="ProgressState.Probe"/> state.</summary>
    internal bool ProbeSent { get; set; }

    /// <summary>
    /// Forces one append to a responsive but lagging member, even if it is empty or the window is full. The response reveals whether
    /// earlier messages were lost.
    /// </summary>
    internal bool MustSendOnce { get; set; }

    /// <summary>The highest commit index that was sent to the member.</summary>
    internal ulong CommitSent { get; set; }

    /// <summary>The latest heartbeat round that the member has confirmed.</summary>
    internal ulong RoundConfirmed { get; set; }

    /// <summary>The latest disk probe that the member has answered.</summary>
    internal ulong DiskProbeConfirmed { get; set; }

    internal bool IsPaused =>
        State switch
        {
            ProgressState.Probe => ProbeSent,
            ProgressState.Replicate => Inflights.IsFull,
            _ => true,
        };

    /// <summary>Resets the progress for a new leader whose log ends at <paramref name="lastIndex"/>.</summary>
    internal void Reset(ulong lastIndex, bool self)
    {
        Match = self ? lastIndex : 0;
        Next = lastIndex + 1;
        RecentActive = self;
        SilentTicks = 0;
        WasActive = false;
        CommitSent = 0;
        RoundConfirmed = 0;
        MustSendOnce = false;
        Become(ProgressState.Probe);
    }

    /// <summary>Resets the leader's own progress to its last durable index.</summary>
    internal void ResetMatch(ulong stable)
    {
        Match = stable;
        Next = stable + 1;
    }

    internal void BecomeProbe()
    {
        // If a snapshot was sent, resume just after it.
        Next = State == ProgressState.Snapshot ? Math.Max(Match + 1, PendingSnapshot + 1) : Match + 1;
        CommitSent = Math.Min(CommitSent, Next - 1);
        Become(ProgressState.Probe);
    }

    internal void BecomeReplicate()
    {
        Next = Match + 1;
        Become(ProgressState.Replicate);
    }

    internal void BecomeSnapshot(ulong index)
    {
        Become(ProgressState.Snapshot);
        PendingSnapshot = index;
        Next = index + 1;
        CommitSent = index;
    }

    /// <summary>Forgets a snapshot that failed to arrive, so that the entries it covers are not skipped.</summary>
    internal void ClearPendingSnapshot() => PendingSnapshot = 0;

    /// <summary>Records a sent message's last index and size in bytes.</summary>
    internal void Sent(ulong last, long bytes)
    {
        if (State == ProgressState.Replicate)
        {
            Next = last + 1;
            Inflights.Add(last, bytes);
        }
        else
        {
            ProbeSent = true;
        }
    }

    /// <summary>Records that the member has all entries up to the given index. Returns false if this was already known.</summary>
    internal bool Acknowledge(ulong index)
    {
        if (index <= Match)
        {
            return false;
        }

        Match = index;
        Next = Math.Max(Next, index + 1);
        ProbeSent = false;
        return true;
    }

    /// <summary>Handles a rejection of the entries after <paramref name="rejected"/>. Returns false if the response is stale.</summary>
    internal bool StepBack(ulong rejected, ulong hint)
    {
        if (State == ProgressState.Replicate)
        {
            if (rejected <= Match)
            {
                return false;
            }

            Next = Match + 1;
            CommitSent = Math.Min(CommitSent, Next - 1);
            return true;
        }

        if (Next - 1 != rejected)
        {
            return false;
        }

        Next = Math.Max(Math.Min(rejected, hint + 1), Match + 1);
        CommitSent = Math.Min(CommitSent, Next - 1);
        ProbeSent = false;
        return true;
    }

    private void Become(ProgressState state)
    {
        State = state;
        PendingSnapshot = 0;
        ProbeSent = false;
        Inflights.Clear();
    }
}

/// <summary>Specifies how the leader replicates entries to a member.</summary>
internal enum ProgressState : byte
{
    /// <summary>The match index is unknown, so the leader sends one message at a time and waits for the response.</summary>
    Probe,

    /// <summary>The match index is known, so the leader pipelines messages up to the in-flight limits.</summary>
    Replicate,

    /// <summary>The entries that the member needs have been compacted, so replication is paused until the snapshot arrives.</summary>
    Snapshot,
}
