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

    /// <summary>The subscription has been sent to the node, or is about to be.</summary>
    Requested,

    /// <summary>The node is sending lines.</summary>
    Publishing,

    /// <summary>The node has sent all lines.</summary>
    Done,
}

/// <summary>A node that hosts tasks selected by a subscription.</summary>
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

    /// <summary>The deadline after which a <see cref="LogNodeState.Connecting"/> node is considered disconnected.</summary>
    public DateTimeOffset ConnectDeadline { get; set; }

    /// <summary>The timestamp of the last line received, used to resume after an interruption.</summary>
    public Timestamp? LastLine { get; set; }
}

/// <summary>Tracks a log reader's nodes and buffered lines. Not thread-safe.</summary>
internal sealed class LogSubscription(string id, long stream, LogSelector selector, LogSubscriptionOptions options, int bufferBytes)
{
    // A block counts as if its lines were separate messages. Otherwise, one message could keep a reader busy until it is considered slow.
    private const int BlockLineBytes = 100;

    private readonly Queue<(LogMessage Line, int Size)> _lines = new();
    private int _bytes;
    private long _dropped;
    private bool _dropping;

    /// <summary>The subscription ID used in the API.</summary>
    public string Id => id;

    /// <summary>The reader's stream ID.</summary>
    public long Stream => stream;

    /// <summary>Selects the tasks.</summary>
    public LogSelector Selector => selector;

    /// <summary>The reader's options.</summary>
    public LogSubscriptionOptions Options => options;

    /// <summary>
    /// Whether future lines and tasks are included. Cleared once all selected tasks have finished and no more are expected.
    /// </summary>
    public bool Follows { get; set; } = options.Follow;

    /// <summary>A selected task that was still active at the last check, cached to avoid scanning every task on each change.</summary>
    public string ActiveTaskId { get; set; } = "";

    /// <summary>The nodes that are running or have run selected tasks.</summary>
    public SortedDictionary<string, LogNode> Nodes { get; } = new(StringComparer.Ordinal);

    /// <summary>The number of nodes that have sent all lines.</summary>
    public int DoneNodes { get; set; }

    /// <summary>The publishers waiting for buffer space.</summary>
    public InsertionOrderSet<long> Blocked { get; } = new();

    /// <summary>True while a message to the reader is being written.</summary>
    public bool Busy { get; set; }

    /// <summary>True if nothing is left to send.</summary>
    public bool IsEmpty => _lines.Count == 0 && _dropped == 0;

    /// <summary>True if every node has finished sending and no more nodes can be added.</summary>
    public bool IsComplete => !Follows && DoneNodes == Nodes.Count;

    /// <summary>Adds lines to the buffer, or counts them as dropped. Returns false if the buffer is full.</summary>
    public bool TryAdd(IReadOnlyCollection<LogMessage> lines)
    {
        if (_dropping)
        {
            _dropped += lines.Sum(CountLines);
            return true;
        }

        if (_bytes > 0 && _bytes + lines.Sum(SizeOf) > bufferBytes)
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
    /// Adds a broker notice about a node or task. One notice may overflow the buffer, but further ones are dropped, because a node could
    /// keep disconnecting while the reader is stalled.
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

    /// <summary>Starts dropping a slow reader's new lines until the buffer is half empty.</summary>
    public void StartDropping() => _dropping = true;

    /// <summary>Dequeues buffered lines into the reader's next message.</summary>
    public SubscribeLogsMessage TakeMessage(int maxBytes, DateTimeOffset now)
    {
        if (_dropped > 0 && _bytes <= bufferBytes / 2)
        {
            string count = _dropped.ToString(CultureInfo.InvariantCulture);
            _dropped = 0;
            _dropping = false;
            AddNotice(new LogContext(), $"… {count} lines dropped because this reader was too slow", now);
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

    private static int CountLines(LogMessage line) => line.Data.IsEmpty ? 1 : line.Data.Span[..^1].Count((byte)'\n') + 1;

    private static int SizeOf(LogMessage line) => line.CalculateSize() + ((CountLines(line) - 1) * BlockLineBytes);

    private void Add(LogMessage line)
    {
        int size = SizeOf(line) + 6;
        _lines.Enqueue((line, size));
        _bytes += size;
    }
}

/// <summary>A node that receives subscriptions.</summary>
internal sealed class LogListener(long stream, string nodeId)
{
    /// <summary>The node's stream ID.</summary>
    public long Stream => stream;

    public string NodeId => nodeId;

    /// <summary>True while a message is being written.</summary>
    public bool Busy { get; set; }

    /// <summary>The IDs of opened or closed subscriptions that the node has yet to be told about.</summary>
    public InsertionOrderSet<string> PendingNotifications { get; } = new();

    /// <summary>The IDs of the open subscriptions that have been sent to the node.</summary>
    public HashSet<string> Notified { get; } = new(StringComparer.Ordinal);
}

/// <summary>Decides whether the selected tasks can write more log lines.</summary>
internal static class LogCompletion
{
    /// <summary>Checks whether all selected tasks have finished and no future task can match the selector.</summary>
    /// <param name="subscription">The subscription. Its <see cref="LogSubscription.ActiveTaskId"/> is updated.</param>
    /// <param name="state">The committed state.</param>
    /// <returns>True if no selected task can write more lines.</returns>
    public static bool IsComplete(LogSubscription subscription, IStoreReader state)
    {
        if (state.Get<ClusterTask>(subscription.ActiveTaskId) is { } known && !HasTerminated(known))
        {
            return false;
        }

        LogSelector selector = subscription.Selector;
        ClusterTask? active = selector
            .TaskIds.Select(state.Get<ClusterTask>)
            .OfType<ClusterTask>()
            .Concat(selector.ServiceIds.SelectMany(state.TasksByService))
            .FirstOrDefault(static task => !HasTerminated(task));
        subscription.ActiveTaskId = active?.Id ?? "";
        return active is null
            && selector.NodeIds.All(id => state.Get<Node>(id) is null)
            && selector.ServiceIds.All(id => state.Get<Service>(id) is not { } service || ServiceCompletion.HasFinished(service, state));
    }

    private static bool HasTerminated(ClusterTask task) => task.ObservedState().IsTerminal() || ServiceCompletion.HasStopped(task);
}
