// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Manager;

/// <content>Ends the streams of readers that follow tasks until they have ended.</content>
internal sealed partial class LogBrokerCore
{
    private void EndFinished(DateTimeOffset now)
    {
        foreach (LogSubscription subscription in _subscriptions.Values)
        {
            if (subscription.Follows && LogCompletion.IsComplete(subscription, _view!))
            {
                subscription.Follows = false;
                _responseLimits.Set(subscription.Id, now + options.NodeResponseTimeout);
                foreach ((string nodeId, LogNode node) in subscription.Nodes)
                {
                    RequestEnd(subscription, nodeId, node, now);
                }
            }
        }
    }

    // Sends the subscription again without the option "follow". Then the node sends the remaining lines, and closes its stream.
    private void RequestEnd(LogSubscription subscription, string nodeId, LogNode node, DateTimeOffset now)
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
