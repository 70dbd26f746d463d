// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;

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

    /// <summary>Buffers the messages of a <see cref="LogBatch"/>.</summary>
    /// <param name="isFull">True if the reader must wait for <see cref="LogsOutput.Resume"/> before it adds another batch.</param>
    /// <returns>The actions to execute, in order.</returns>
    internal IReadOnlyList<LogsOutput> Lines(string subscriptionId, IReadOnlyList<LogMessage> lines, out bool isFull)
    {
        isFull = false;
        if (_subscriptions.TryGetValue(subscriptionId, out Subscription? subscription))
        {
            foreach (LogMessage line in lines)
            {
                subscription.Enqueue(line);
            }

            SendNext(subscription);
            isFull = IsFull(subscription);
            subscription.HasWaitingReaders |= isFull;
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
        subscription.Enqueue(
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
            bytes += line.Data.Length + LogBatch.MessageOverhead;
            if (message.Messages.Count > 0 && bytes > options.MaxLogBytesPerMessage)
            {
                break;
            }

            message.Messages.Add(subscription.Dequeue());
        }

        bool over = subscription.ActiveReaders.Count == 0 && subscription.Lines.Count == 0 && !subscription.Follows;
        if (message.Messages.Count == 0 && !over)
        {
            return;
        }

        message.Close = message.Messages.Count == 0;
        subscription.InFlight = message.Close ? MessageKind.Close : MessageKind.Lines;
        _outputs.Add(new LogsOutput.Send(subscription.Id, message));

        // Every resumed reader adds a batch, so resuming them after each message would let the buffer grow without limit.
        if (subscription.HasWaitingReaders && !IsFull(subscription))
        {
            subscription.HasWaitingReaders = false;
            _outputs.Add(new LogsOutput.Resume(subscription.Id));
        }
    }

    private bool IsFull(Subscription subscription) =>
        subscription.Lines.Count >= options.MaxBufferedLogLines || subscription.Bytes >= 2 * options.MaxLogBytesPerMessage;

    private sealed class Subscription(SubscriptionMessage message)
    {
        internal string Id { get; } = message.Id;

        internal LogSubscriptionOptions Options { get; } = message.Options ?? new LogSubscriptionOptions();

        internal bool Follows { get; set; } = message.Options?.Follow == true;

        internal Queue<LogMessage> Lines { get; } = new();

        internal SortedSet<string> StartedTasks { get; } = new(StringComparer.Ordinal);

        internal SortedSet<string> ActiveReaders { get; } = new(StringComparer.Ordinal);

        internal MessageKind InFlight { get; set; }

        internal bool HasWaitingReaders { get; set; }

        internal long Bytes { get; private set; }

        internal void Enqueue(LogMessage line)
        {
            Lines.Enqueue(line);
            Bytes += line.Data.Length;
        }

        internal LogMessage Dequeue()
        {
            Bytes -= Lines.Peek().Data.Length;
            return Lines.Dequeue();
        }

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
