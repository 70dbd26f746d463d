// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Raft;

namespace Swarm.Manager;

/// <summary>
/// A bounded, thread-safe queue of outgoing messages for one peer, filled by the Raft work queues and drained by the transport's mailbox.
/// </summary>
/// <param name="retry">The backoff applied after send failures. Used only in the transport's mailbox.</param>
internal sealed class PeerQueue(ExponentialBackoff retry)
{
    // The approximate size of a message or entry, excluding its payload.
    private const int MessageOverhead = 64;
    private readonly Lock _gate = new();
    private readonly Queue<RaftMessage> _messages = new();
    private TaskCompletionSource? _waiter;

    internal ExponentialBackoff Retry => retry;

    /// <summary>Enqueues a message, or drops it and returns false if the queue is full.</summary>
    internal bool TryAdd(in RaftMessage message)
    {
        TaskCompletionSource? waiter;
        lock (_gate)
        {
            if (_messages.Count >= RaftTransportLimits.MaxQueued)
            {
                return false;
            }

            _messages.Enqueue(message);
            waiter = _waiter;
            _waiter = null;
        }

        waiter?.TrySetResult();
        return true;
    }

    /// <summary>Wakes the waiting consumer so that it rechecks its state.</summary>
    internal void Wake()
    {
        TaskCompletionSource? waiter;
        lock (_gate)
        {
            waiter = _waiter;
            _waiter = null;
        }

        waiter?.TrySetResult();
    }

    /// <summary>Waits for a message or a call to <see cref="Wake"/>.</summary>
    internal Task WaitAsync()
    {
        lock (_gate)
        {
            return _messages.Count > 0
                ? Task.CompletedTask
                : (_waiter ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }
    }

    /// <summary>Dequeues the next message, merging consecutive appends up to the batch size limit.</summary>
    internal bool TryTake(out RaftMessage message)
    {
        lock (_gate)
        {
            if (!_messages.TryDequeue(out message))
            {
                return false;
            }

            if (message.Type == MessageType.MsgApp && _messages.TryPeek(out RaftMessage next) && Follows(next, message))
            {
                message = TakeAppends(message);
            }

            return true;
        }
    }

    /// <summary>Dequeues messages up to the batch size limit, or returns null if the queue is empty.</summary>
    internal RaftEnvelope? TakeBatch(out long bytes)
    {
        RaftEnvelope? batch = null;
        bytes = 0;
        lock (_gate)
        {
            while (_messages.TryPeek(out RaftMessage message))
            {
                long more = Size(message);
                if (batch is not null && bytes + more > RaftTransportLimits.MaxBatchBytes)
                {
                    break;
                }

                bytes += more;
                (batch ??= new RaftEnvelope()).Messages.Add(new RaftMessageWire(_messages.Dequeue()));
            }
        }

        return batch;
    }

    internal void Clear()
    {
        lock (_gate)
        {
            _messages.Clear();
        }
    }

    // The caller holds the lock.
    private RaftMessage TakeAppends(RaftMessage first)
    {
        long bytes = Size(first);
        List<LogEntry> entries = [.. first.Entries.Span];
        RaftMessage last = first;
        while (_messages.TryPeek(out RaftMessage next) && Follows(next, last) && (bytes += Size(next)) <= RaftTransportLimits.MaxBatchBytes)
        {
            last = _messages.Dequeue();
            entries.AddRange(last.Entries.Span);
        }

        return new RaftMessage
        {
            Type = first.Type,
            To = first.To,
            From = first.From,
            Term = first.Term,
            LogTerm = first.LogTerm,
            Index = first.Index,
            Entries = entries.ToArray(),
            Commit = last.Commit,
        };
    }

    private static bool Follows(in RaftMessage next, in RaftMessage before)
    {
        (ulong index, ulong term) = before.Entries.IsEmpty
            ? (before.Index, before.LogTerm)
            : (before.Entries.Span[^1].Index, before.Entries.Span[^1].Term);
        return next.Type == MessageType.MsgApp && next.Term == before.Term && next.Index == index && next.LogTerm == term;
    }

    /// <summary>Gets the approximate size of a message in bytes.</summary>
    internal static long Size(in RaftMessage message)
    {
        long size = MessageOverhead + message.Context.Length;
        foreach (ref readonly LogEntry entry in message.Entries.Span)
        {
            size += entry.Data.Length + MessageOverhead;
        }

        return size;
    }
}
