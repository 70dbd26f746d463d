// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The state of a node in a subscription.</summary>
internal enum LogNodeState
{
    /// <summary>The node is not connected. It receives the subscription when it connects.</summary>
    Disconnected,

    /// <summary>The node is not connected, but should connect soon. The reader has not been notified yet.</summary>
    Connecting,

    /// <summary>The node receives the subscription now, or has received it.</summary>
    Requested,

    /// <summary>The node sends lines.</summary>
    Publishing,

    /// <summary>The node has sent all lines.</summary>
    Done,
}

/// <summary>A node that has tasks of a subscription.</summary>
internal sealed class LogNode(LogSubscription subscription)
{
    public LogNodeState State
    {
        get;
        set
        {
            subscription.DoneNodes += (value == LogNodeState.Done ? 1 : 0) - (field == LogNodeState.Done ? 1 : 0);
            field = value;
        }
    }

    /// <summary>The time at which an <see cref="LogNodeState.Connecting"/> node counts as not connected.</summary>
    public DateTimeOffset ConnectDeadline { get; set; }

    /// <summary>The time of the latest line. After an interruption, the node continues from here.</summary>
    public Timestamp? LastLine { get; set; }
}

/// <summary>One log reader, with its nodes and its buffered lines. Not thread-safe.</summary>
internal sealed class LogSubscription(string id, long stream, LogSelector selector, LogSubscriptionOptions options, int bufferBytes)
{
    private readonly Queue<(LogMessage Line, int Size)> _lines = new();
    private int _bytes;
    private long _dropped;
    private bool _dropping;

    /// <summary>The id of the subscription in the API.</summary>
    public string Id => id;

    /// <summary>The number of the reader's stream.</summary>
    public long Stream => stream;

    /// <summary>Selects the tasks.</summary>
    public LogSelector Selector => selector;

    /// <summary>The options of the reader.</summary>
    public LogSubscriptionOptions Options => options;

    /// <summary>
    /// True if later lines and tasks are included. Becomes false when all selected tasks have ended and no other task will follow.
    /// </summary>
    public bool Follows { get; set; } = options.Follow;

    /// <summary>A selected task that had not ended at the last check. Avoids a check of all tasks after each change.</summary>
    public string ActiveTaskId { get; set; } = "";

    /// <summary>The nodes that run selected tasks, or ran them earlier.</summary>
    public SortedDictionary<string, LogNode> Nodes { get; } = new(StringComparer.Ordinal);

    /// <summary>The number of nodes that have sent all lines.</summary>
    public int DoneNodes { get; set; }

    /// <summary>The publishers that wait because the buffer is full.</summary>
    public InsertionOrderSet<long> Blocked { get; } = new();

    /// <summary>True while a message to the reader is being written.</summary>
    public bool Busy { get; set; }

    /// <summary>True if nothing is left to send.</summary>
    public bool IsEmpty => _lines.Count == 0 && _dropped == 0;

    /// <summary>True if all nodes have sent all lines, and no node can be added.</summary>
    public bool IsComplete => !Follows && DoneNodes == Nodes.Count;

    /// <summary>Adds lines to the buffer, or counts them as dropped. Returns false if the buffer is full.</summary>
    public bool TryAdd(IReadOnlyCollection<LogMessage> lines)
    {
        int size = lines.Sum(line => line.CalculateSize());
        if (_dropping)
        {
            _dropped += lines.Count;
            return true;
        }

        if (_bytes > 0 && _bytes + size > bufferBytes)
        {
            return false;
        }

        foreach (LogMessage line in lines)
        {
            Add(line);
        }

        return true;
    }

    /// <summary>
    /// Adds a message of the broker about a node or a task. It can exceed the buffer size once. After that, messages are dropped like other
    /// lines, because a node could disconnect again and again while the reader does not read.
    /// </summary>
    public void AddNotice(LogContext context, string text, DateTimeOffset now)
    {
        if (_bytes > bufferBytes)
        {
            _dropped++;
            return;
        }

        Add(
            new LogMessage
            {
                Context = context,
                Timestamp = Timestamp.FromDateTimeOffset(now),
                Stream = LogStream.Stderr,
                Data = ByteString.CopyFromUtf8(text + "\n"),
            }
        );
    }

    /// <summary>Drops new lines, because the reader is too slow. Stops dropping when the buffer is half empty.</summary>
    public void StartDropping() => _dropping = true;

    /// <summary>Removes the next message for the reader from the buffer.</summary>
    public SubscribeLogsMessage TakeMessage(int maxBytes, DateTimeOffset now)
    {
        if (_dropped > 0 && _bytes <= bufferBytes / 2)
        {
            string count = _dropped.ToString(CultureInfo.InvariantCulture);
            _dropped = 0;
            _dropping = false;
            AddNotice(new LogContext(), $"… {count} lines dropped, because this reader was too slow", now);
        }

        var message = new SubscribeLogsMessage();
        int bytes = 0;
        while (_lines.TryPeek(out (LogMessage Line, int Size) next) && (bytes == 0 || bytes + next.Size <= maxBytes))
        {
            _lines.Dequeue();
            _bytes -= next.Size;
            bytes += next.Size;
            message.Messages.Add(next.Line);
        }

        _dropping &= _dropped > 0 || _bytes > bufferBytes / 2;
        return message;
    }

    private void Add(LogMessage line)
    {
        int size = line.CalculateSize() + 6;
        _lines.Enqueue((line, size));
        _bytes += size;
    }
}

/// <summary>A node that receives subscriptions.</summary>
internal sealed class LogListener(long stream, string nodeId)
{
    /// <summary>The number of the node's stream.</summary>
    public long Stream => stream;

    public string NodeId => nodeId;

    /// <summary>True while a message is being written.</summary>
    public bool Busy { get; set; }

    /// <summary>The ids of subscriptions whose start or end must be sent to the node.</summary>
    public InsertionOrderSet<string> PendingNotifications { get; } = new();

    /// <summary>The ids of subscriptions that the node has received and that have not ended.</summary>
    public HashSet<string> Notified { get; } = new(StringComparer.Ordinal);
}

/// <summary>Decides whether the selected tasks can write more log lines.</summary>
internal static class LogCompletion
{
    /// <summary>Gets whether all selected tasks have ended, and no other task can match the selector.</summary>
    /// <param name="subscription">The subscription. Its <see cref="LogSubscription.ActiveTaskId"/> is updated.</param>
    /// <param name="state">The committed state.</param>
    /// <returns>True if no selected task can write more lines.</returns>
    public static bool IsComplete(LogSubscription subscription, IStoreReader state)
    {
        if (state.Get<ClusterTask>(subscription.ActiveTaskId) is { } known && !HasEnded(known))
        {
            return false;
        }

        LogSelector selector = subscription.Selector;
        ClusterTask? active = selector
            .TaskIds.Select(state.Get<ClusterTask>)
            .OfType<ClusterTask>()
            .Concat(selector.ServiceIds.SelectMany(state.TasksByService))
            .FirstOrDefault(static task => !HasEnded(task));
        subscription.ActiveTaskId = active?.Id ?? "";
        return active is null
            && selector.NodeIds.All(id => state.Get<Node>(id) is null)
            && selector.ServiceIds.All(id => state.Get<Service>(id) is not { } service || ServiceCompletion.HasFinished(service, state));
    }

    private static bool HasEnded(ClusterTask task) => task.ObservedState().IsTerminal() || ServiceCompletion.HasStopped(task);
}
