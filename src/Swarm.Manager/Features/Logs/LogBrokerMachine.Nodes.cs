// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <content>Handles log readers and the nodes that publish to them.</content>
internal sealed partial class LogBrokerMachine
{
    // Caps notices about pending tasks so that they cannot fill the reader's buffer.
    private const int MaxPendingTaskMessages = 100;

    private const string NotConnected = "is not connected. Its task logs are unavailable";

    /// <summary>Starts a subscription for a reader.</summary>
    /// <param name="stream">The reader's stream ID.</param>
    /// <param name="selector">Selects the tasks.</param>
    /// <param name="subscriptionOptions">The reader's options, or null.</param>
    /// <param name="acceptsBlocks">Whether the reader accepts several lines in one log message.</param>
    public void Subscribe(
        long stream,
        LogSelector? selector,
        LogSubscriptionOptions? subscriptionOptions,
        DateTimeOffset now,
        bool acceptsBlocks = false
    )
    {
        try
        {
            CheckSelector(selector);
        }
        catch (SwarmException e)
        {
            Outputs.Close(stream, e);
            return;
        }

        var subscription = new LogSubscription(
            ids.NewId() + (acceptsBlocks ? LogBlocks.IdSuffix : ""),
            stream,
            selector!,
            subscriptionOptions ?? new LogSubscriptionOptions(),
            options.BufferBytes
        );
        _subscriptions.Add(subscription.Id, subscription);
        _readers.Add(stream, subscription);
        subscription.Follows = subscription.Options.Follow && !LogCompletion.IsComplete(subscription, _view!);
        AddNodes(subscription, now);
        if (!subscription.Follows)
        {
            _responseLimits.Set(subscription.Id, now + options.NodeResponseTimeout);
        }

        Flush(subscription, now);
    }

    /// <summary>Registers a node to receive subscriptions, closing its previous stream if it has one.</summary>
    public void Listen(long stream, string nodeId)
    {
        if (_view is null)
        {
            Outputs.Close(stream, NotLeading);
            return;
        }

        if (_listeners.Remove(nodeId, out LogListener? before))
        {
            _listenerStreams.Remove(before.Stream);
            Outputs.Close(before.Stream, new SwarmException(SwarmErrorCode.Aborted, "this node has opened a newer subscription stream"));
        }

        var listener = new LogListener(stream, nodeId);
        _listeners.Add(nodeId, listener);
        _listenerStreams.Add(stream, listener);
        foreach (LogSubscription subscription in _subscriptions.Values)
        {
            if (subscription.Nodes.TryGetValue(nodeId, out LogNode? node) && node.State != LogNodeState.Done)
            {
                node.State = node.State is LogNodeState.Disconnected or LogNodeState.Connecting ? LogNodeState.Requested : node.State;
                listener.PendingNotifications.Add(subscription.Id);
            }
        }

        Notify(listener);
    }

    /// <summary>Processes log lines from a node.</summary>
    /// <param name="publisher">The publisher's stream ID.</param>
    /// <param name="nodeId">The node ID from the caller's certificate.</param>
    /// <param name="message">The log lines.</param>
    /// <returns>False if the buffer is full. Retry once a response is emitted for the publisher's stream ID.</returns>
    /// <exception cref="SwarmException">The node is not allowed to publish these lines, or the subscription does not exist.</exception>
    public bool Publish(long publisher, string nodeId, PublishLogsMessage message, DateTimeOffset now)
    {
        if (_view is null)
        {
            throw NotLeading;
        }

        if (
            !_subscriptions.TryGetValue(message.SubscriptionId, out LogSubscription? subscription)
            || !subscription.Nodes.TryGetValue(nodeId, out LogNode? node)
        )
        {
            throw new SwarmException(
                SwarmErrorCode.NotFound,
                $"subscription {message.SubscriptionId} does not exist. The reader may have closed it"
            );
        }

        // Allow unknown tasks, because a node may still have output from a deleted one.
        if (
            message.Messages.Any(line =>
                line.Context?.NodeId != nodeId || (_view.Get<ClusterTask>(line.Context.TaskId) is { } task && task.NodeId != nodeId)
            )
        )
        {
            throw new SwarmException(SwarmErrorCode.PermissionDenied, "a node can publish logs only for its own tasks");
        }

        foreach (LogMessage line in message.Messages)
        {
            if (line.Timestamp.ToTime() is null)
            {
                line.Timestamp = null; // Readers could fail to parse an invalid timestamp.
            }
        }

        if (message.Messages.Count > 0 && !subscription.TryAdd(message.Messages))
        {
            subscription.Blocked.Add(publisher);
            if (!_slowReaders.IsSet(subscription.Id))
            {
                _slowReaders.Set(subscription.Id, now + LogBrokerOptions.SlowReaderTimeout);
            }

            return false;
        }

        if (message.Messages.LastOrDefault(static line => line.Timestamp is not null)?.Timestamp is { } last)
        {
            node.LastLine = last;
        }

        if (!_publishers.TryGetValue(publisher, out SortedSet<string>? published))
        {
            published = new SortedSet<string>(StringComparer.Ordinal);
            _publishers.Add(publisher, published);
        }

        node.State = message.Close ? LogNodeState.Done : LogNodeState.Publishing;
        if (message.Close)
        {
            published.Remove(subscription.Id);
        }
        else
        {
            published.Add(subscription.Id);
        }

        Flush(subscription, now);
        return true;
    }

    /// <summary>Handles a closed publisher stream.</summary>
    public void OnPublisherClosed(long publisher, string nodeId, DateTimeOffset now)
    {
        if (!_publishers.Remove(publisher, out SortedSet<string>? published))
        {
            return;
        }

        foreach (string id in published)
        {
            if (
                _subscriptions.TryGetValue(id, out LogSubscription? subscription)
                && subscription.Nodes.TryGetValue(nodeId, out LogNode? node)
                && node.State == LogNodeState.Publishing
            )
            {
                ReportMissing(subscription, nodeId, node, "lost its connection. Log lines may be missing", now);
                Flush(subscription, now);
            }
        }
    }

    private static bool Matches(LogSelector selector, ClusterTask task) =>
        selector.ServiceIds.Contains(task.ServiceId) || selector.NodeIds.Contains(task.NodeId) || selector.TaskIds.Contains(task.Id);

    private void CheckSelector(LogSelector? selector)
    {
        if (_view is null)
        {
            throw NotLeading;
        }

        if (selector is null || selector.ServiceIds.Count + selector.NodeIds.Count + selector.TaskIds.Count == 0)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, "select at least one service, task or node");
        }

        string? missing = selector
            .ServiceIds.Where(id => _view.Get<Service>(id) is null)
            .Select(id => "service " + id)
            .Concat(selector.NodeIds.Where(id => _view.Get<Node>(id) is null).Select(id => "node " + id))
            .Concat(selector.TaskIds.Where(id => _view.Get<ClusterTask>(id) is null).Select(id => "task " + id))
            .FirstOrDefault();
        if (missing is not null)
        {
            throw new SwarmException(SwarmErrorCode.NotFound, $"{missing} not found");
        }

        if (_subscriptions.Count >= options.MaxSubscriptions)
        {
            throw new SwarmException(
                SwarmErrorCode.ResourceExhausted,
                $"the limit of {_subscriptions.Count} log readers has been reached. Close a reader and try again"
            );
        }
    }

    private void AddNodes(LogSubscription subscription, DateTimeOffset now)
    {
        LogSelector selector = subscription.Selector;
        IEnumerable<ClusterTask> tasks = selector
            .ServiceIds.SelectMany(_view!.TasksByService)
            .Concat(selector.NodeIds.SelectMany(_view.TasksByNode))
            .Concat(selector.TaskIds.Select(_view.Get<ClusterTask>).OfType<ClusterTask>());
        int waiting = 0;
        foreach (ClusterTask task in tasks)
        {
            if (task.NodeId.Length > 0)
            {
                AddNode(subscription, task, now);
            }
            else if (!subscription.Follows && !task.ObservedState().IsTerminal() && ++waiting <= MaxPendingTaskMessages)
            {
                var context = new LogContext { ServiceId = task.ServiceId, TaskId = task.Id };
                subscription.AddNotice(context, $"task {ObjectNaming.GetName(task)} has no logs yet because it is waiting for a node", now);
            }
        }

        if (waiting > MaxPendingTaskMessages)
        {
            subscription.AddNotice(
                new LogContext(),
                $"{waiting - MaxPendingTaskMessages} more tasks have no logs yet because they are waiting for nodes",
                now
            );
        }
    }

    private void AddNode(LogSubscription subscription, ClusterTask task, DateTimeOffset now)
    {
        if (subscription.Nodes.TryGetValue(task.NodeId, out LogNode? known))
        {
            if (subscription.Follows && known.State == LogNodeState.Done)
            {
                RequestAgain(subscription, task.NodeId, known);
            }

            return;
        }

        var node = new LogNode(subscription);
        subscription.Nodes.Add(task.NodeId, node);
        bool isDown = _view!.Get<Node>(task.NodeId) is { Status.State: NodeStatus.Types.State.Down };
        if (_listeners.ContainsKey(task.NodeId) && !isDown)
        {
            node.State = LogNodeState.Requested;
            Announce(task.NodeId, subscription.Id);
        }
        else
        {
            // A down node may still have a listener, because streams linger after a machine loses power.
            WaitForConnection(subscription, task.NodeId, node, now);
        }
    }

    // Nodes open their subscription stream shortly after their session and reconnect after a leader change, so allow a grace period before
    // reporting missing lines, unless the node is known to be down.
    private void WaitForConnection(LogSubscription subscription, string nodeId, LogNode node, DateTimeOffset now)
    {
        switch (_view!.Get<Node>(nodeId))
        {
            case null:
                ReportMissing(subscription, nodeId, node, "was removed from the cluster. Its task logs are lost", now);
                break;
            case { Status.State: NodeStatus.Types.State.Down }:
                ReportMissing(subscription, nodeId, node, NotConnected, now);
                break;
            default:
                node.State = LogNodeState.Connecting;
                node.ConnectDeadline = now + options.NodeConnectTimeout;
                if (!_connectLimits.IsSet(subscription.Id))
                {
                    _connectLimits.Set(subscription.Id, node.ConnectDeadline);
                }

                break;
        }
    }

    private void ReportNotConnected(LogSubscription subscription, DateTimeOffset now)
    {
        DateTimeOffset? next = null;
        foreach ((string nodeId, LogNode node) in subscription.Nodes)
        {
            if (node.State == LogNodeState.Connecting && node.ConnectDeadline <= now)
            {
                ReportMissing(subscription, nodeId, node, NotConnected, now);
            }
            else if (node.State == LogNodeState.Connecting && !(next < node.ConnectDeadline))
            {
                next = node.ConnectDeadline;
            }
        }

        if (next is { } time)
        {
            _connectLimits.Set(subscription.Id, time);
        }

        Flush(subscription, now);
    }

    private void ReportNoResponse(LogSubscription subscription, DateTimeOffset now)
    {
        foreach ((string nodeId, LogNode node) in subscription.Nodes)
        {
            // Include nodes that are not connected yet. If such a node connected later and did not respond, the reader would wait forever.
            if (node.State is LogNodeState.Requested or LogNodeState.Connecting)
            {
                string what = node.State == LogNodeState.Requested ? "is not responding. Its task logs are unavailable" : NotConnected;
                ReportMissing(subscription, nodeId, node, what, now);
            }
        }

        Flush(subscription, now);
    }

    private void OnListenerClosed(string nodeId, DateTimeOffset now)
    {
        foreach (LogSubscription subscription in _subscriptions.Values.ToList())
        {
            // A node that is already publishing uses a separate stream, which OnPublisherClosed handles.
            if (subscription.Nodes.TryGetValue(nodeId, out LogNode? node) && node.State == LogNodeState.Requested)
            {
                WaitForConnection(subscription, nodeId, node, now);
                Flush(subscription, now);
            }
        }
    }

    // Tells the reader that lines are missing. In follow mode, the node resumes when it reconnects.
    private void ReportMissing(LogSubscription subscription, string nodeId, LogNode node, string what, DateTimeOffset now)
    {
        node.State = subscription.Follows ? LogNodeState.Disconnected : LogNodeState.Done;
        string name = _view!.Get<Node>(nodeId)?.Description?.Hostname is { Length: > 0 } hostname ? $"{hostname} ({nodeId})" : nodeId;
        subscription.AddNotice(new LogContext { NodeId = nodeId }, $"node {name} {what}", now);
        if (subscription.Follows)
        {
            RequestAgain(subscription, nodeId, node);
        }
    }

    private void RequestAgain(LogSubscription subscription, string nodeId, LogNode node)
    {
        if (_listeners.TryGetValue(nodeId, out LogListener? listener))
        {
            node.State = LogNodeState.Requested;
            listener.Notified.Remove(subscription.Id);
            Announce(nodeId, subscription.Id);
        }
        else
        {
            node.State = LogNodeState.Disconnected;
        }
    }

    private void Announce(string nodeId, string subscriptionId)
    {
        if (_listeners.TryGetValue(nodeId, out LogListener? listener))
        {
            listener.PendingNotifications.Add(subscriptionId);
            Notify(listener);
        }
    }

    private void Notify(LogListener listener)
    {
        listener.PendingNotifications.RemoveWhere(id =>
        {
            if (listener.Busy)
            {
                return false;
            }

            SubscriptionMessage? message = CreateNotification(listener, id);
            if (message is not null)
            {
                listener.Busy = true;
                Outputs.Send(listener.Stream, message);
            }

            return true;
        });
    }

    private SubscriptionMessage? CreateNotification(LogListener listener, string id)
    {
        if (!_subscriptions.TryGetValue(id, out LogSubscription? subscription))
        {
            return listener.Notified.Remove(id) ? new SubscriptionMessage { Id = id, Close = true } : null;
        }

        if (!listener.Notified.Add(id))
        {
            return null;
        }

        LogSubscriptionOptions desired = subscription.Options.WithFollow(subscription.Follows);
        if (subscription.Nodes[listener.NodeId].LastLine.ToTime() is { } last && last < DateTimeOffset.MaxValue)
        {
            // Resume after the last line the node sent.
            desired = desired.WithSince(Timestamp.FromDateTimeOffset(last.AddTicks(1))).WithTail(0);
        }

        return new SubscriptionMessage
        {
            Id = id,
            Selector = subscription.Selector,
            Options = desired,
        };
    }
}
