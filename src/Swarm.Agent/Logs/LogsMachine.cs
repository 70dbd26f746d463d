// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime;

namespace Swarm.Agent.Logs;

/// <summary>
/// A deterministic state machine for log subscriptions, with no clock or I/O. Buffers a bounded number of lines from matching tasks and
/// sends them in size-limited messages, one at a time per subscription. A subscription with <c>follow</c> set also picks up new tasks until
/// the manager resends it without that option. A final <c>close</c> message, sent even if no task matched, tells the manager that this node
/// has no more output. This class is not thread-safe.
/// </summary>
internal sealed class LogsMachine(SwarmAgentOptions options)
{
    private readonly SortedDictionary<string, Subscription> _subscriptions = new(StringComparer.Ordinal);
    private readonly List<LogsOutput> _outputs = [];

    private enum MessageKind
    {
        None,
        Lines,

        /// <summary>The last message of a subscription.</summary>
        Close,
    }

    /// <summary>The number of active subscriptions.</summary>
    internal int Count => _subscriptions.Count;

    /// <summary>Processes a message from the subscription stream.</summary>
    /// <param name="message">The message that opens, updates or closes a subscription.</param>
    /// <param name="tasks">The tasks on this node, ordered by ID.</param>
    /// <returns>The actions to execute, in order.</returns>
    internal IReadOnlyList<LogsOutput> Subscribed(SubscriptionMessage message, IEnumerable<ClusterTask> tasks)
    {
        if (message.Close)
        {
            if (_subscriptions.Remove(message.Id))
            {
                _outputs.Add(new LogsOutput.Close(message.Id, Immediately: true));
            }
        }
        else if (_subscriptions.TryGetValue(message.Id, out Subscription? known))
        {
            known.Follows &= message.Options?.Follow == true;
            SendNext(known);
        }
        else
        {
            var subscription = new Subscription(message);
            bool served = _subscriptions.Count < options.MaxLogSubscriptions;
            _subscriptions[message.Id] = subscription;
            _outputs.Add(new LogsOutput.Open(message.Id));
            foreach (ClusterTask task in tasks.Where(task => served && subscription.Matches(task)))
            {
                Read(subscription, task.Id);
            }

            if (!served)
            {
                AddNotice(subscription, $"node {options.NodeId} has too many log readers, so its output is missing. Try again later");
            }

            subscription.Follows &= served;
            SendNext(subscription);
        }

        return TakeOutputs();
    }

    /// <summary>Adds a newly assigned task to the matching subscriptions that are following logs.</summary>
    /// <returns>The actions to execute, in order.</returns>
    internal IReadOnlyList<LogsOutput> TaskAdded(ClusterTask task)
    {
        foreach (Subscription subscription in _subscriptions.Values)
        {
            if (subscription.Follows && subscription.Matches(task))
            {
                Read(subscription, task.Id);
            }
        }

        return TakeOutputs();
    }

    /// <summary>Removes a task that is no longer on this node.</summary>
    internal void TaskRemoved(string taskId)
    {
        foreach (Subscription subscription in _subscriptions.Values)
        {
            subscription.StartedTasks.Remove(taskId);
        }
    }

    /// <summary>
    /// Marks a rejected task's readers as finished. The task never ran, so its executor will not signal the end of its output.
    /// </summary>
    /// <returns>The actions to execute, in order.</returns>
    internal IReadOnlyList<LogsOutput> TaskRejected(string taskId)
    {
        foreach (Subscription subscription in _subscriptions.Values)
        {
            if (subscription.ActiveReaders.Remove(taskId))
            {
                SendNext(subscription);
            }
        }

        return TakeOutputs();
    }

    /// <summary>Buffers a log line, restoring its line break if it had one.</summary>
    /// <param name="task">The task that wrote the line.</param>
    /// <param name="isFull">True if the reader must wait for <see cref="LogsOutput.Resume"/> before it adds another line.</param>
    /// <returns>The actions to execute, in order.</returns>
    internal IReadOnlyList<LogsOutput> Line(string subscriptionId, ClusterTask task, in TaskLogLine line, out bool isFull)
    {
        isFull = false;
        if (_subscriptions.TryGetValue(subscriptionId, out Subscription? subscription))
        {
            var context = new LogContext
            {
                ServiceId = task.ServiceId,
                NodeId = options.NodeId,
                TaskId = task.Id,
            };
            var at = Timestamp.FromDateTimeOffset(line.Timestamp);
            ReadOnlyMemory<byte> rest = line.Data;
            do
            {
                int length = Math.Min(rest.Length, options.MaxLogBytesPerMessage - 1);
                bool hasLineBreak = length == rest.Length && !line.IsPartial;
                byte[] data = new byte[hasLineBreak ? length + 1 : length];
                rest.Span[..length].CopyTo(data);
                if (hasLineBreak)
                {
                    data[length] = (byte)'\n';
                }

                subscription.Lines.Enqueue(
                    new LogMessage
                    {
                        Context = context,
                        Timestamp = at,
                        Stream = line.Stream,
                        Data = UnsafeByteOperations.UnsafeWrap(data),
                        Attrs = { line.Details ?? [] },
                    }
                );
                rest = rest[length..];
            } while (!rest.IsEmpty);
            SendNext(subscription);
            isFull = subscription.IsFull = subscription.Lines.Count >= options.MaxBufferedLogLines;
        }

        return TakeOutputs();
    }

    /// <summary>Handles a reader that has failed or reached the end of the task's output.</summary>
    /// <returns>The actions to execute, in order.</returns>
    internal IReadOnlyList<LogsOutput> ReaderCompleted(string subscriptionId, string taskId, string? error = null)
    {
        if (_subscriptions.TryGetValue(subscriptionId, out Subscription? subscription) && subscription.ActiveReaders.Remove(taskId))
        {
            if (error is not null)
            {
                AddNotice(subscription, $"the output of task {taskId} is incomplete: {error}");
            }

            SendNext(subscription);
        }

        return TakeOutputs();
    }

    /// <summary>Records that the in-flight message has been sent.</summary>
    /// <returns>The actions to execute, in order.</returns>
    internal IReadOnlyList<LogsOutput> Sent(string subscriptionId)
    {
        if (_subscriptions.TryGetValue(subscriptionId, out Subscription? subscription))
        {
            if (subscription.InFlight == MessageKind.Close)
            {
                _subscriptions.Remove(subscriptionId);
                _outputs.Add(new LogsOutput.Close(subscriptionId, Immediately: false));
            }
            else
            {
                subscription.InFlight = MessageKind.None;
                SendNext(subscription);
            }
        }

        return TakeOutputs();
    }

    /// <summary>Removes a subscription whose stream has failed. The manager may create a new one.</summary>
    /// <returns>The actions to execute, in order.</returns>
    internal IReadOnlyList<LogsOutput> Failed(string subscriptionId)
    {
        if (_subscriptions.Remove(subscriptionId))
        {
            _outputs.Add(new LogsOutput.Close(subscriptionId, Immediately: true));
        }

        return TakeOutputs();
    }

    /// <summary>Removes all subscriptions when the session is lost.</summary>
    /// <returns>The actions to execute, in order.</returns>
    internal IReadOnlyList<LogsOutput> SessionLost()
    {
        foreach (string id in _subscriptions.Keys)
        {
            _outputs.Add(new LogsOutput.Close(id, Immediately: true));
        }

        _subscriptions.Clear();
        return TakeOutputs();
    }

    private LogsOutput[] TakeOutputs()
    {
        LogsOutput[] taken = [.. _outputs];
        _outputs.Clear();
        return taken;
    }

    private void Read(Subscription subscription, string taskId)
    {
        if (subscription.StartedTasks.Add(taskId))
        {
            subscription.ActiveReaders.Add(taskId);
            _outputs.Add(new LogsOutput.Read(subscription.Id, taskId, subscription.Options));
        }
    }

    // Like the manager's notices, this one has no task, so readers can tell it from output.
    private void AddNotice(Subscription subscription, string text) =>
        subscription.Lines.Enqueue(
            new LogMessage
            {
                Context = new LogContext { NodeId = options.NodeId },
                Stream = LogStream.Stderr,
                Data = ByteString.CopyFromUtf8(text + "\n"),
            }
        );

    private void SendNext(Subscription subscription)
    {
        if (subscription.InFlight != MessageKind.None)
        {
            return;
        }

        var message = new PublishLogsMessage { SubscriptionId = subscription.Id };
        int bytes = 0;
        while (subscription.Lines.TryPeek(out LogMessage? line))
        {
            bytes += line.Data.Length + LineOverhead;
            if (message.Messages.Count > 0 && bytes > options.MaxLogBytesPerMessage)
            {
                break;
            }

            message.Messages.Add(subscription.Lines.Dequeue());
        }

        bool over = subscription.ActiveReaders.Count == 0 && subscription.Lines.Count == 0 && !subscription.Follows;
        if (message.Messages.Count == 0 && !over)
        {
            return;
        }

        message.Close = message.Messages.Count == 0;
        subscription.InFlight = message.Close ? MessageKind.Close : MessageKind.Lines;
        _outputs.Add(new LogsOutput.Send(subscription.Id, message));
        if (subscription.IsFull)
        {
            subscription.IsFull = false;
            _outputs.Add(new LogsOutput.Resume(subscription.Id));
        }
    }

    // Estimated per-line overhead in bytes for IDs, the timestamp and encoding.
    private const int LineOverhead = 128;

    private sealed class Subscription(SubscriptionMessage message)
    {
        internal string Id { get; } = message.Id;

        internal LogSubscriptionOptions Options { get; } = message.Options ?? new LogSubscriptionOptions();

        internal bool Follows { get; set; } = message.Options?.Follow == true;

        internal Queue<LogMessage> Lines { get; } = new();

        internal SortedSet<string> StartedTasks { get; } = new(StringComparer.Ordinal);

        internal SortedSet<string> ActiveReaders { get; } = new(StringComparer.Ordinal);

        internal MessageKind InFlight { get; set; }

        internal bool IsFull { get; set; }

        internal bool Matches(ClusterTask task) =>
            message.Selector is { } selector
            && (
                selector.TaskIds.Contains(task.Id) || selector.ServiceIds.Contains(task.ServiceId) || selector.NodeIds.Contains(task.NodeId)
            );
    }
}

/// <summary>An action requested by <see cref="LogsMachine"/>. Actions must be executed in order.</summary>
internal abstract record LogsOutput
{
    /// <summary>Open the subscription's outgoing log stream.</summary>
    internal sealed record Open(string SubscriptionId) : LogsOutput;

    /// <summary>Read a task's output, then call <see cref="LogsMachine.ReaderCompleted"/>.</summary>
    internal sealed record Read(string SubscriptionId, string TaskId, LogSubscriptionOptions Options) : LogsOutput;

    /// <summary>Send a message, then call <see cref="LogsMachine.Sent"/>.</summary>
    internal sealed record Send(string SubscriptionId, PublishLogsMessage Message) : LogsOutput;

    /// <summary>Resume the readers that are waiting for buffer space.</summary>
    internal sealed record Resume(string SubscriptionId) : LogsOutput;

    /// <summary>Stop the subscription's readers and close its stream, gracefully unless <c>Immediately</c> is true.</summary>
    internal sealed record Close(string SubscriptionId, bool Immediately) : LogsOutput;
}
