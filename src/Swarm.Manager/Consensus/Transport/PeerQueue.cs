// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Raft;

namespace Swarm.Manager;

/// <summary>
/// Messages that wait for one member. The work queues of the local member add them, and the mailbox of the transport removes them. The
/// number is limited. Thread-safe.
/// </summary>
/// <param name="retry">The delay after messages of this queue could not be sent. Used only in the mailbox of the transport.</param>
internal sealed class PeerQueue(ExponentialBackoff retry)
{
    // The approximate size of the other fields.
    private const int MessageOverhead = 64;
    private readonly Lock _gate = new();
    private readonly Queue<RaftMessage> _messages = new();
    private TaskCompletionSource? _waiter;

    internal ExponentialBackoff Retry => retry;

    /// <summary>Adds a message. Returns false if the queue is full, and the message is dropped.</summary>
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

    /// <summary>Ends the current wait, so that the caller checks its conditions again.</summary>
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

    /// <summary>Takes the next message. Consecutive messages with entries are combined into one, up to a maximum size.</summary>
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

    /// <summary>Takes the waiting messages, up to a maximum size; null if there are none.</summary>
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
