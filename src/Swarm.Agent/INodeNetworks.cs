// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Internal;

/// <summary>
/// Provides a node's networking. The agent passes the instance in <see cref="SwarmAgentOptions.Networks"/> to the executors and connects it
/// to the managers. Implementations must be thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface INodeNetworks : ITaskNetworks
{
    /// <summary>Gets whether the node has yet to serve current names to the tasks that it had before it started.</summary>
    bool IsRestoring => false;

    /// <summary>Describes the node's network drivers and its address for task-to-task traffic.</summary>
    /// <returns>A new description object.</returns>
    Task<NodeDescription> DescribeAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Sets the callback for description changes that users need to see immediately, replacing any previous callback. The agent polls for
    /// all other changes.
    /// </summary>
    /// <param name="onChanged">Sends the description to the managers. It does not block and can be called from any thread.</param>
    void WatchDescription(Action onChanged)
    {
        // By default, rely on the agent's polling.
    }

    /// <summary>Gets the nodes that have tasks or containers on one of this node's networks, including this node.</summary>
    /// <param name="networkId">The cluster network ID.</param>
    /// <returns>The node IDs and data path addresses. The default implementation returns an empty list.</returns>
    IReadOnlyList<(string NodeId, string Address)> GetPeers(string networkId) => [];

    /// <summary>Applies the cluster's settings for this node. Called whenever the node changes.</summary>
    /// <param name="node">The node object received from the managers. Do not modify it.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the settings have been applied.</returns>
    Task ConfigureAsync(Node node, CancellationToken cancellationToken = default);

    /// <summary>Sets the keys that encrypt traffic between nodes.</summary>
    /// <param name="keys">All valid keys. Never log them.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the keys are in use.</returns>
    Task SetKeysAsync(IReadOnlyList<EncryptionKey> keys, CancellationToken cancellationToken = default);

    /// <summary>Sets the manager addresses. Called whenever the node receives a manager list.</summary>
    /// <param name="addresses">The addresses, as HOST:PORT.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the addresses are in use. The default implementation ignores them.</returns>
    Task SetManagersAsync(IReadOnlyList<string> addresses, CancellationToken cancellationToken = default) => Task.CompletedTask;

    /// <summary>
    /// Removes the network attachments of tasks that are no longer on this node. Called without IDs before any task resumes, and again once
    /// a manager has sent the node's assignments.
    /// </summary>
    /// <param name="knownTaskIds">
    /// The IDs of all tasks on the node, or null to keep all attachments because no manager has sent assignments yet.
    /// </param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the stale attachments have been removed.</returns>
    Task ReconcileAsync(IReadOnlyCollection<string>? knownTaskIds, CancellationToken cancellationToken = default);

    /// <summary>
    /// Removes all networks from the machine. Called after the node has left its cluster and its tasks have stopped. Errors must not
    /// prevent the node from leaving.
    /// </summary>
    /// <returns>A task that completes when the networks have been removed. The default implementation does nothing.</returns>
    Task ClearAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;

    /// <summary>
    /// Streams network state from a manager. Called for each new session. Implementations reopen an interrupted stream until
    /// <paramref name="closed"/> is canceled. Errors must not close the session.
    /// </summary>
    /// <param name="manager">The invoker for calls to the manager.</param>
    /// <param name="sessionId">The session ID.</param>
    /// <param name="closed">A token that is canceled when the session closes.</param>
    /// <returns>A task that completes when the session closes, or earlier if the manager does not support networks.</returns>
    Task FollowAsync(CallInvoker manager, string sessionId, CancellationToken closed);
}
