// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// The information that the leader has about one member: the matching entries, and what to send next (thesis §10.2.1 on pipelining).
/// </summary>
internal sealed class Progress(ulong id, Inflights inflights)
{
    internal ulong Id { get; } = id;

    internal Inflights Inflights { get; } = inflights;

    /// <summary>The last entry that the member is known to have.</summary>
    internal ulong Match { get; private set; }

    /// <summary>The first entry of the next message.</summary>
    internal ulong Next { get; private set; } = 1;

    internal ProgressState State { get; private set; }

    /// <summary>In the state <see cref="ProgressState.Snapshot"/>: the last entry of the snapshot in flight.</summary>
    internal ulong PendingSnapshot { get; private set; }

    /// <summary>True if the member sent a message since the leader last checked its quorum (CheckQuorum, thesis §6.2).</summary>
    internal bool RecentActive { get; set; }

    /// <summary>The number of ticks since the member last responded.</summary>
    internal long SilentTicks { get; set; }

    /// <summary>The value of <see cref="RecentActive"/> at the last check.</summary>
    internal bool WasActive { get; set; }

    /// <summary>In the state <see cref="ProgressState.Probe"/>: true if the single message is in flight.</summary>
    internal bool ProbeSent { get; set; }

    /// <summary>
    /// True if the member responds but lacks entries. Then one message is sent, even if it is empty or the window is full. Its response
    /// shows whether messages were lost.
    /// </summary>
    internal bool MustSendOnce { get; set; }

    /// <summary>The highest commit index that was sent to the member.</summary>
    internal ulong CommitSent { get; set; }

    /// <summary>The latest round of heartbeats that the member confirmed.</summary>
    internal ulong RoundConfirmed { get; set; }

    /// <summary>The latest probe of its disk to which the member responded.</summary>
    internal ulong DiskProbeConfirmed { get; set; }

    internal bool IsPaused =>
        State switch
        {
            ProgressState.Probe => ProbeSent,
            ProgressState.Replicate => Inflights.IsFull,
            _ => true,
        };

    /// <summary>Resets all information for a new leader, whose own log ends at <paramref name="lastIndex"/>.</summary>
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

    /// <summary>Sets the durable entries of the leader itself.</summary>
    internal void ResetMatch(ulong stable)
    {
        Match = stable;
        Next = stable + 1;
    }

    internal void BecomeProbe()
    {
        // After a snapshot, the next entry to try is the first entry after that snapshot.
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

    /// <summary>Notes that the snapshot did not arrive, so the member may not have its entries.</summary>
    internal void ClearPendingSnapshot() => PendingSnapshot = 0;

    /// <summary>Notes that entries were sent: the index of the last one, and their size in bytes.</summary>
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

    /// <summary>Notes that the member has all entries up to an index. Returns false if this was already known.</summary>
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

    /// <summary>Processes a rejection of the entries after <paramref name="rejected"/>. Returns false if the response is old.</summary>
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

/// <summary>The way in which the leader sends entries to a member.</summary>
internal enum ProgressState : byte
{
    /// <summary>The leader does not know which entries match. It sends one message and waits for the response.</summary>
    Probe,

    /// <summary>The leader knows which entries match. It sends messages without waiting, up to the limits for messages in flight.</summary>
    Replicate,

    /// <summary>The log no longer has the entries that the member needs. The leader sends nothing until the snapshot has arrived.</summary>
    Snapshot,
}
