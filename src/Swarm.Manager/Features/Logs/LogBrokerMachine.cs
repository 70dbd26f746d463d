// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The log broker's deterministic state machine. It sends each reader's subscription to the nodes running the selected tasks, including
/// nodes assigned later in follow mode, and relays their lines through a bounded buffer. The stream completes once all selected tasks have
/// finished and no more are expected. Unresponsive nodes are reported to the reader instead of blocking it. Active only on the leader. Not
/// thread-safe.
/// </summary>
internal sealed partial class LogBrokerMachine(LogBrokerOptions options, IIdGenerator ids) : ILeaderMachine
{
    // Timers are keyed by subscription ID.
    private readonly TimerQueue<string> _slowReaders = new();
    private readonly TimerQueue<string> _connectLimits = new();
    private readonly TimerQueue<string> _responseLimits = new();
    private readonly SortedDictionary<string, LogSubscription> _subscriptions = new(StringComparer.Ordinal);
    private readonly Dictionary<long, LogSubscription> _readers = [];
    private readonly SortedDictionary<string, LogListener> _listeners = new(StringComparer.Ordinal);
    private readonly Dictionary<long, LogListener> _listenerStreams = [];
    private readonly Dictionary<long, SortedSet<string>> _publishers = [];
    private IStoreReader? _view;

    public IReadOnlyCollection<ObjectKind> Kinds => [ObjectKind.Task, ObjectKind.Service, ObjectKind.Node];

    /// <summary>Gets the time when <see cref="OnTimer"/> is next due, or null if no timer is set.</summary>
    public DateTimeOffset? NextTimer => TimerQueue.Earliest(_slowReaders.Next, _connectLimits.Next, _responseLimits.Next);

    /// <summary>The number of open subscriptions.</summary>
    public int SubscriptionCount => _subscriptions.Count;

    private static SwarmException NotLeading => LeaderErrors.NotLeader();

    public MachineOutputs Outputs { get; } = new();

    /// <summary>Activates the broker when this manager becomes the leader.</summary>
    public void StartLeading(IStoreReader view, DateTimeOffset now)
    {
        StopLeading();
        _view = view;
    }

    /// <summary>Closes all streams when this manager loses leadership.</summary>
    public void StopLeading()
    {
        foreach (LogSubscription subscription in _subscriptions.Values)
        {
            Outputs.Close(subscription.Stream, NotLeading);
            ResumeAll(subscription);
        }

        foreach (LogListener listener in _listeners.Values)
        {
            Outputs.Close(listener.Stream, NotLeading);
        }

        _subscriptions.Clear();
        _readers.Clear();
        _listeners.Clear();
        _listenerStreams.Clear();
        _publishers.Clear();
        _slowReaders.Clear();
        _connectLimits.Clear();
        _responseLimits.Clear();
        _view = null;
    }

    /// <summary>Processes committed changes.</summary>
    public void OnChanges(IStoreReader view, IEnumerable<StoreChange> changes, DateTimeOffset now)
    {
        if (_view is null)
        {
            return;
        }

        _view = view;
        if (_subscriptions.Count == 0)
        {
            return;
        }

        foreach (StoreChange change in changes)
        {
            if (change.New is ClusterTask { NodeId.Length: > 0 } task && (change.Old as ClusterTask)?.NodeId != task.NodeId)
            {
                foreach (LogSubscription subscription in _subscriptions.Values)
                {
                    if (subscription.Follows && Matches(subscription.Selector, task))
                    {
                        AddNode(subscription, task, now);
                    }
                }
            }
        }

        CloseFinished(now);
        FlushReaders(now);
    }

    /// <summary>Handles a completed stream write by sending the next message, if any.</summary>
    public void OnDrained(long stream, DateTimeOffset now)
    {
        if (_readers.TryGetValue(stream, out LogSubscription? subscription))
        {
            subscription.Busy = false;
            Flush(subscription, now);
        }
        else if (_listenerStreams.TryGetValue(stream, out LogListener? listener))
        {
            listener.Busy = false;
            Notify(listener);
        }
    }

    /// <summary>Cleans up after a reader or listener stream closes.</summary>
    public void OnStreamClosed(long stream, DateTimeOffset now)
    {
        if (_readers.TryGetValue(stream, out LogSubscription? subscription))
        {
            CloseSubscription(subscription);
        }
        else if (_listenerStreams.Remove(stream, out LogListener? listener))
        {
            _listeners.Remove(listener.NodeId);
            OnListenerClosed(listener.NodeId, now);
        }
    }

    /// <summary>Processes all timers that are due, the earliest first.</summary>
    public void OnTimer(DateTimeOffset now)
    {
        while (NextTimer is { } due && due <= now)
        {
            if (_slowReaders.TryTakeDue(due, out string id))
            {
                _subscriptions[id].StartDropping();
                ResumeAll(_subscriptions[id]);
            }
            else if (_connectLimits.TryTakeDue(due, out id))
            {
                ReportNotConnected(_subscriptions[id], now);
            }
            else if (_responseLimits.TryTakeDue(due, out id))
            {
                ReportNoResponse(_subscriptions[id], now);
            }
        }
    }

    private void ResumeAll(LogSubscription subscription) =>
        subscription.Blocked.RemoveWhere(publisher =>
        {
            Outputs.Respond(publisher, null);
            return true;
        });

    private void FlushReaders(DateTimeOffset now)
    {
        foreach (LogSubscription subscription in _subscriptions.Values.ToList())
        {
            Flush(subscription, now);
        }
    }

    private void Flush(LogSubscription subscription, DateTimeOffset now)
    {
        if (subscription.Busy)
        {
            return;
        }

        if (subscription.IsEmpty)
        {
            if (subscription.IsComplete)
            {
                Outputs.Close(subscription.Stream, null);
                CloseSubscription(subscription);
            }

            return;
        }

        subscription.Busy = true;
        SubscribeLogsMessage message = subscription.TakeMessage(options.MessageBytes, now);
        Outputs.Send(subscription.Stream, message);
        if (subscription.Blocked.Count > 0)
        {
            _slowReaders.Cancel(subscription.Id);
            ResumeAll(subscription);
        }
    }

    private void CloseSubscription(LogSubscription subscription)
    {
        _subscriptions.Remove(subscription.Id);
        _readers.Remove(subscription.Stream);
        _slowReaders.Cancel(subscription.Id);
        _responseLimits.Cancel(subscription.Id);
        _connectLimits.Cancel(subscription.Id);
        ResumeAll(subscription);
        foreach (string nodeId in subscription.Nodes.Keys)
        {
            Announce(nodeId, subscription.Id);
        }
    }

    private void CloseFinished(DateTimeOffset now)
    {
        foreach (LogSubscription subscription in _subscriptions.Values)
        {
            if (subscription.Follows && LogCompletion.IsComplete(subscription, _view!))
            {
                subscription.Follows = false;
                _responseLimits.Set(subscription.Id, now + options.NodeResponseTimeout);
                foreach ((string nodeId, LogNode node) in subscription.Nodes)
                {
                    StopFollowing(subscription, nodeId, node, now);
                }
            }
        }
    }

    // Resends the subscription with follow turned off, so that the node sends its remaining lines and closes its stream.
    private void StopFollowing(LogSubscription subscription, string nodeId, LogNode node, DateTimeOffset now)
    {
        switch (node.State)
        {
            case LogNodeState.Disconnected:
                node.State = LogNodeState.Done; // The reader was already notified of missing lines.
                break;
            case LogNodeState.Requested or LogNodeState.Publishing when _listeners.TryGetValue(nodeId, out LogListener? listener):
                node.State = LogNodeState.Requested;
                listener.Notified.Remove(subscription.Id);
                Announce(nodeId, subscription.Id);
                break;
            case LogNodeState.Requested or LogNodeState.Publishing:
                WaitForConnection(subscription, nodeId, node, now);
                break;
        }
    }
}
