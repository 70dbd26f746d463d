// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;

namespace Swarm.Raft;

/// <summary>
/// Tracks reads that are waiting for a read index. Reads that arrive in the same decide queue turn share one request to the leader, which
/// is retried if a lost message or leader change leaves it unanswered. A single timeout covers both obtaining and applying the index. Used
/// only on the decide queue.
/// </summary>
/// <param name="retryTicks">The number of ticks to wait for a response before retrying.</param>
/// <param name="giveUpTicks">The read timeout, in ticks.</param>
/// <param name="firstId">The exclusive lower bound for request ids.</param>
/// <param name="reject">Fails reads that have not yet been handed to the apply queue.</param>
internal sealed class PendingReads(int retryTicks, int giveUpTicks, ulong firstId, Action<List<TaskCompletionSource>, RaftErrorCode> reject)
{
    private readonly Dictionary<ulong, Batch> _requested = [];
    private readonly List<Batch> _confirmed = [];
    private readonly List<ulong> _due = [];
    private ulong _lastId = firstId;

    /// <summary>Gets whether any reads are waiting for their index.</summary>
    internal bool HasRequested => _requested.Count > 0;

    /// <summary>Gets whether any reads may still be waiting for their index to be applied.</summary>
    internal bool HasConfirmed => _confirmed.Count > 0;

    /// <summary>Requests a read index for a batch of reads.</summary>
    internal void Request(RawNode node, List<TaskCompletionSource> reads, TimeSpan heartbeatInterval) =>
        Request(
            node,
            ++_lastId,
            new Batch(reads),
            canWait: reads.TrueForAll(read => (read as LeadershipCheck)?.MaxDelay >= heartbeatInterval)
        );

    /// <summary>
    /// Takes the reads that must now wait for a response's index to be applied. Returns null if there are none or the response is a
    /// duplicate.
    /// </summary>
    /// <param name="context">The context of the response.</param>
    /// <param name="tryComplete">Completes a read and returns true, if it does not need to wait.</param>
    internal List<TaskCompletionSource>? Take(ReadOnlyMemory<byte> context, Predicate<TaskCompletionSource> tryComplete)
    {
        if (context.Length != 8 || !_requested.Remove(BinaryPrimitives.ReadUInt64BigEndian(context.Span), out Batch? batch))
        {
            return null;
        }

        batch.Reads.RemoveAll(tryComplete);
        if (batch.Reads.Count == 0)
        {
            return null;
        }

        _confirmed.Add(batch);
        return batch.Reads;
    }

    internal void Tick(RawNode node)
    {
        _confirmed.RemoveAll(IsExpired);
        foreach ((ulong id, Batch batch) in _requested)
        {
            batch.Age++;
            if (batch.Age >= giveUpTicks || (batch.IsSent ? ++batch.SinceSent >= retryTicks : node.Leader != 0))
            {
                _due.Add(id);
            }
        }

        foreach (ulong id in _due)
        {
            _requested.Remove(id, out Batch? batch);
            if (batch!.Age >= giveUpTicks)
            {
                reject(batch.Reads, RaftErrorCode.NotLeader);
            }
            else
            {
                // Keep the id, because the first response may just be slow. It is still valid, since all these reads began before the first
                // request.
                Request(node, id, batch, canWait: false);
            }
        }

        _due.Clear();
    }

    internal void RejectAll(RaftErrorCode code)
    {
        foreach (Batch batch in _requested.Values)
        {
            reject(batch.Reads, code);
        }

        _requested.Clear();
    }

    /// <summary>
    /// Times out reads that are stuck behind a blocked apply queue. They count as pending until that queue releases them.
    /// </summary>
    private bool IsExpired(Batch batch)
    {
        if (++batch.Age >= giveUpTicks)
        {
            batch.Reads.ForEach(static read => read.TrySetException(new RaftException(RaftErrorCode.Busy)));
        }

        return batch.Reads[^1].Task.IsCompleted;
    }

    private void Request(RawNode node, ulong id, Batch batch, bool canWait)
    {
        byte[] context = new byte[8];
        BinaryPrimitives.WriteUInt64BigEndian(context, id);

        // Register the batch first, because a leader with a valid lease responds during ReadIndex.
        _requested.Add(id, batch);
        batch.IsSent = node.RequestRead(context, canWait);
        batch.SinceSent = 0;
    }

    private sealed class Batch(List<TaskCompletionSource> reads)
    {
        internal List<TaskCompletionSource> Reads { get; } = reads;

        internal int Age { get; set; }

        internal int SinceSent { get; set; }

        internal bool IsSent { get; set; }
    }
}

/// <summary>A read that waits only for quorum confirmation, not for the local disk or state machine.</summary>
internal sealed class LeadershipCheck(ulong term, TimeSpan maxDelay)
    : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
{
    public ulong Term => term;

    public TimeSpan MaxDelay => maxDelay;
}
