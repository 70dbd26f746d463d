// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Manages the assignment streams for all nodes. Changed tasks, secrets and configs are marked dirty for the nodes that use them, and
/// <see cref="Flush(IStoreReader, DateTimeOffset)"/> sends the diffs. This is a deterministic state machine with no clock or I/O. It is not
/// thread-safe.
/// </summary>
/// <param name="options">The validated options.</param>
/// <param name="outputs">Collects the messages to send and the streams to close.</param>
/// <param name="secrets">The values of driver-backed secrets, or null if there are none.</param>
internal sealed class AssignmentStreams(DispatcherOptions options, DispatcherOutputs outputs, DriverSecrets? secrets = null)
{
    // The number of changes that cost as much CPU time as one message plus the resulting status report.
    private const double ChangesPerMessage = 50;

    private static readonly TimeSpan Burst = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan QueueInterval = TimeSpan.FromMilliseconds(10);

    private readonly SortedDictionary<string, AssignmentStream> _byNode = new(StringComparer.Ordinal);
    private readonly Dictionary<long, AssignmentStream> _byNumber = [];
    private readonly DependentNodes _dependents = new();

    // Keyed by node ID.
    private readonly TimerQueue<string> _timers = new();

    // Nodes marked since the last flush, so that unaffected nodes cost nothing.
    private readonly InsertionOrderSet<string> _markedNodes = new();

    // All streams share one token bucket. A node's changes are coalesced while it waits.
    private readonly Queue<AssignmentStream> _queue = new();
    private readonly AssignmentRate _rate = new(options.AssignmentMessagesPerSecond);
    private DateTimeOffset _nextMessage;

    /// <summary>Gets the time when <see cref="OnTimer"/> is next due, or null if no timer is set.</summary>
    public DateTimeOffset? NextTimer => TimerQueue.Earliest(_timers.Next, _queue.Count > 0 ? _nextMessage + QueueInterval : null);

    /// <summary>Opens a stream for a node, closing any previous one. The first message contains all assignments.</summary>
    /// <param name="number">The stream number.</param>
    /// <param name="view">The current state.</param>
    /// <param name="isPaused">Whether the first message must wait for <see cref="Resume"/>.</param>
    public void Open(long number, string nodeId, IStoreReader view, DateTimeOffset now, bool isPaused = false)
    {
        Close(nodeId, LeaderErrors.MustDisconnect());
        var stream = new AssignmentStream(number, nodeId, secrets, _dependents) { IsPaused = isPaused };
        stream.Set.MarkAll(view);
        _byNode.Add(nodeId, stream);
        _byNumber.Add(number, stream);
        Flush(stream, view, now);
    }

    /// <summary>Pauses a node's stream, if it has one, until <see cref="Resume"/> is called.</summary>
    public void Pause(string nodeId)
    {
        if (_byNode.TryGetValue(nodeId, out AssignmentStream? stream))
        {
            stream.IsPaused = true;
        }
    }

    /// <summary>Resumes a node's stream if it is paused.</summary>
    public void Resume(string nodeId, IStoreReader view, DateTimeOffset now)
    {
        if (_byNode.TryGetValue(nodeId, out AssignmentStream? stream) && stream.IsPaused)
        {
            stream.IsPaused = false;
            Flush(stream, view, now);
        }
    }

    /// <summary>Closes a node's stream if it is open.</summary>
    public void Close(string nodeId, SwarmException error)
    {
        if (_byNode.TryGetValue(nodeId, out AssignmentStream? stream))
        {
            Remove(stream);
            outputs.Close(stream.Number, error);
        }
    }

    public void CloseAll(SwarmException error)
    {
        foreach (string nodeId in _byNode.Keys.ToList())
        {
            Close(nodeId, error);
        }
    }

    /// <summary>Cleans up after a closed stream. Unknown streams are ignored.</summary>
    public void OnStreamClosed(long number)
    {
        if (_byNumber.TryGetValue(number, out AssignmentStream? stream))
        {
            Remove(stream);
        }
    }

    /// <summary>Marks a task as dirty if the change is relevant to its node.</summary>
    public void OnTaskChanged(ClusterTask? before, ClusterTask? after)
    {
        if (
            before is not null
            && after is not null
            && IsSameForNode(before, after)
            && _byNode.GetValueOrDefault(after.NodeId)?.Set.IsHeld(after.Id) != true
        )
        {
            return;
        }

        // A caller is waiting for a standalone task, or for the capacity that stopping it frees. Cleanup can be batched.
        if (
            after is not null
            && TaskSettings.IsStandalone(after)
            && after.HoldsResources()
            && _byNode.TryGetValue(after.NodeId, out AssignmentStream? stream)
        )
        {
            stream.IsUrgent = true;
        }

        MarkTask(before);
        if (before is null || after?.NodeId != before.NodeId)
        {
            MarkTask(after);
        }
    }

    /// <summary>Marks a changed secret or config for all nodes that use it.</summary>
    public void OnDependencyChanged(ResourceType kind, string id)
    {
        var key = new DependencyKey(kind, id);
        foreach (string nodeId in _dependents.Find(key))
        {
            _byNode[nodeId].Set.MarkDependency(key);
            _markedNodes.Add(nodeId);
        }
    }

    /// <summary>Marks a changed volume for every node that is or was using it.</summary>
    public void OnVolumeChanged(Volume? before, Volume? after)
    {
        foreach (string nodeId in (before?.PublishStatus ?? []).Concat(after?.PublishStatus ?? []).Select(static s => s.NodeId).Distinct())
        {
            if (_byNode.TryGetValue(nodeId, out AssignmentStream? stream))
            {
                stream.Set.MarkVolume((after ?? before)!.Id);
                _markedNodes.Add(nodeId);
            }
        }
    }

    /// <summary>Marks a task that was waiting for a secret's value.</summary>
    public void OnSecretReady(ClusterTask task) => MarkTask(task);

    /// <summary>Sends the marked changes, or sets timers to send them later.</summary>
    public void Flush(IStoreReader view, DateTimeOffset now) =>
        _markedNodes.RemoveWhere(nodeId =>
        {
            if (_byNode.TryGetValue(nodeId, out AssignmentStream? stream))
            {
                Flush(stream, view, now);
            }

            return true;
        });

    /// <summary>Called when a write completes, allowing the stream to send its next message.</summary>
    public void OnDrained(long number, IStoreReader view, DateTimeOffset now)
    {
        if (_byNumber.TryGetValue(number, out AssignmentStream? stream))
        {
            stream.Busy = false;
            Flush(stream, view, now);
        }
    }

    /// <summary>Processes all timers that are due.</summary>
    public void OnTimer(IStoreReader view, DateTimeOffset now)
    {
        if (_queue.Count > 0 && now >= _nextMessage + QueueInterval)
        {
            _rate.OnTimer(now - _nextMessage - QueueInterval);
        }

        while (_nextMessage <= now && _queue.TryDequeue(out AssignmentStream? stream))
        {
            stream.IsQueued = false;
            if (!stream.IsPaused && _byNumber.ContainsKey(stream.Number))
            {
                Send(stream, view, now);
            }
        }

        while (_timers.TryTakeDue(now, out string nodeId))
        {
            Flush(_byNode[nodeId], view, now);
        }
    }

    // Two state transitions matter: a task is sent once it is ASSIGNED, and its secrets and configs are released once it reaches a terminal
    // state.
    private static bool IsSameForNode(ClusterTask before, ClusterTask after) =>
        before.NodeId == after.NodeId
        && before.ObservedState() >= TaskState.Assigned == after.ObservedState() >= TaskState.Assigned
        && before.ObservedState().IsTerminal() == after.ObservedState().IsTerminal()
        && TaskAssignments.SameForNode(before, after);

    private void Remove(AssignmentStream stream)
    {
        _byNode.Remove(stream.NodeId);
        _byNumber.Remove(stream.Number);
        _timers.Cancel(stream.NodeId);
        foreach (DependencyKey key in stream.Set.UsedDependencies)
        {
            _dependents.Remove(key, stream.NodeId);
        }
    }

    private void MarkTask(ClusterTask? task)
    {
        if (task is not null && _byNode.TryGetValue(task.NodeId, out AssignmentStream? stream))
        {
            stream.Set.MarkTask(task.Id);
            _markedNodes.Add(stream.NodeId);
        }
    }

    // Sends changes once the batch delay has elapsed since the last message, or sooner if the batch is full or urgent.
    private void Flush(AssignmentStream stream, IStoreReader view, DateTimeOffset now)
    {
        bool first = stream.Sequence == 0;
        if (stream.Busy || stream.IsPaused || stream.IsQueued || (!first && stream.Set.MarkedCount == 0))
        {
            return;
        }

        DateTimeOffset due = stream.LastSent + DispatcherOptions.AssignmentBatchDelay;
        if (!first && !stream.IsUrgent && stream.Set.MarkedCount < options.AssignmentBatchChanges && now < due)
        {
            _timers.Set(stream.NodeId, due);
            return;
        }

        _timers.Cancel(stream.NodeId);
        if (_queue.Count == 0 && _nextMessage <= now)
        {
            Send(stream, view, now);
        }
        else
        {
            stream.IsQueued = true;
            _queue.Enqueue(stream);
        }
    }

    private void Send(AssignmentStream stream, IStoreReader view, DateTimeOffset now)
    {
        bool first = stream.Sequence == 0;
        List<AssignmentChange> changes = stream.Set.TakeChanges(view, options.AssignmentMessageBytes, complete: first);
        stream.IsUrgent = stream.Set.MarkedCount > 0;
        if (!first && changes.Count == 0)
        {
            return;
        }

        var message = new AssignmentsMessage
        {
            Type = first ? AssignmentsMessage.Types.Type.Complete : AssignmentsMessage.Types.Type.Incremental,
            AppliesTo = first ? "" : stream.Sequence.ToString(CultureInfo.InvariantCulture),
            ResultsIn = (++stream.Sequence).ToString(CultureInfo.InvariantCulture),
        };
        message.Changes.AddRange(changes);
        stream.Busy = true;
        stream.LastSent = now;
        if (_nextMessage < now - Burst)
        {
            _nextMessage = now - Burst;
            _rate.Reset();
        }

        _nextMessage += TimeSpan.FromSeconds((1 + (changes.Count / ChangesPerMessage)) / _rate.PerSecond);
        outputs.Send(stream.Number, message);
    }
}

/// <summary>The nodes that use each secret or config.</summary>
internal sealed class DependentNodes
{
    private readonly Dictionary<DependencyKey, SortedSet<string>> _nodes = [];

    public IEnumerable<string> Find(DependencyKey key) => _nodes.GetValueOrDefault(key) ?? [];

    public void Add(DependencyKey key, string nodeId)
    {
        if (!_nodes.TryGetValue(key, out SortedSet<string>? nodes))
        {
            nodes = new SortedSet<string>(StringComparer.Ordinal);
            _nodes.Add(key, nodes);
        }

        nodes.Add(nodeId);
    }

    public void Remove(DependencyKey key, string nodeId)
    {
        if (_nodes[key].Remove(nodeId) && _nodes[key].Count == 0)
        {
            _nodes.Remove(key);
        }
    }
}

/// <summary>A node's open assignment stream.</summary>
internal sealed class AssignmentStream(long number, string nodeId, DriverSecrets? secrets, DependentNodes dependents)
{
    public long Number => number;

    public string NodeId => nodeId;

    /// <summary>The assignments that the node has received.</summary>
    public AssignmentSet Set { get; } = new(nodeId, secrets, dependents);

    /// <summary>True while a message is being written.</summary>
    public bool Busy { get; set; }

    /// <summary>True while the stream is queued behind the shared rate limit.</summary>
    public bool IsQueued { get; set; }

    /// <summary>True while assignments are being withheld from the node.</summary>
    public bool IsPaused { get; set; }

    /// <summary>The number of messages sent. It also identifies the state after the last message.</summary>
    public long Sequence { get; set; }

    /// <summary>The time of the last message.</summary>
    public DateTimeOffset LastSent { get; set; }

    /// <summary>True if the next message skips the batching delay, for example because the last one did not contain all changes.</summary>
    public bool IsUrgent { get; set; }
}
