// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Internal;

/// <summary>
/// The networks of a node. The agent passes it to the executors, and connects it with the managers. Set it with
/// <see cref="SwarmAgentOptions.Networks"/>. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface INodeNetworks : ITaskNetworks
{
    /// <summary>Describes what the networks add to the node: the drivers, and the address for traffic between tasks.</summary>
    /// <returns>A new description object.</returns>
    Task<NodeDescription> DescribeAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Sets what the networks call if users must learn of a change of the description at once. The agent reads all other changes regularly.
    /// The last call replaces earlier calls.
    /// </summary>
    /// <param name="onChanged">Sends the description to the managers. Returns immediately. Any thread can call it.</param>
    void WatchDescription(Action onChanged)
    {
        // By default, the agent only reads the description regularly.
    }

    /// <summary>Applies the settings of the cluster for this node. Called with each change of the node.</summary>
    /// <param name="node">The node object from the managers. Do not change it.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Completes when the change is applied.</returns>
    Task ConfigureAsync(Node node, CancellationToken cancellationToken = default);

    /// <summary>Sets the keys that encrypt traffic between nodes.</summary>
    /// <param name="keys">All valid keys. Never log them.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Completes when the keys are in use.</returns>
    Task SetKeysAsync(IReadOnlyList<EncryptionKey> keys, CancellationToken cancellationToken = default);

    /// <summary>Sets the addresses of the managers. Called with each list of managers that the node receives.</summary>
    /// <param name="addresses">The addresses, as HOST:PORT.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Completes when the addresses are in use. By default, they are not needed.</returns>
    Task SetManagersAsync(IReadOnlyList<string> addresses, CancellationToken cancellationToken = default) => Task.CompletedTask;

    /// <summary>
    /// Removes the connections of tasks that the node no longer has. Called without ids before the first task continues, and again when a
    /// manager has sent the tasks of the node.
    /// </summary>
    /// <param name="knownTaskIds">
    /// The ids of all tasks that the node has. Null if no manager has sent them yet. Then all connections stay.
    /// </param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Completes when the connections are removed.</returns>
    Task ReconcileAsync(IReadOnlyCollection<string>? knownTaskIds, CancellationToken cancellationToken = default);

    /// <summary>
    /// Removes all networks from the machine. Called after the node has left its cluster and its tasks have ended. Errors must not prevent
    /// that the node leaves.
    /// </summary>
    /// <returns>Completes when the networks are removed. By default, this method does nothing.</returns>
    Task ClearAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;

    /// <summary>
    /// Reads the content of the networks from a manager. Called for each new session with a manager. If the stream ends, the
    /// implementation opens it again until <paramref name="closed"/> is cancelled. Errors must not end the session.
    /// </summary>
    /// <param name="manager">Calls the manager.</param>
    /// <param name="sessionId">The id of the session.</param>
    /// <param name="closed">Cancelled when the session ends.</param>
    /// <returns>Completes when the session has ended, or if the manager does not support networks.</returns>
    Task FollowAsync(CallInvoker manager, string sessionId, CancellationToken closed);
}
