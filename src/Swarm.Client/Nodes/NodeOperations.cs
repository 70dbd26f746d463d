// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using static Swarm.Client.Internal.ApiCalls;
using Filters = Swarm.Api.ListNodesRequest.Types.Filters;

namespace Swarm.Client;

/// <summary>Reads and changes the nodes of the cluster. Thread-safe.</summary>
public class NodeOperations : ObjectOperations<Node, Filters>
{
    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
    protected NodeOperations()
        : this(TestDoubles.Calls) { }

    internal NodeOperations(ApiCalls calls)
        : base(calls, ObjectKind.Node) { }

    /// <summary>
    /// Changes the spec of a node. If another client changes the node at the same time, the method reads it again and retries, up to 20
    /// times in total.
    /// </summary>
    /// <param name="id">The id of the node.</param>
    /// <param name="change">Changes the spec in place. It can be called more than once.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The node as stored.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The new spec is not valid, or the call failed.</exception>
    public virtual Task<Node> UpdateAsync(string id, Action<NodeSpec> change, CancellationToken cancellationToken = default) =>
        ChangeAsync(
            id,
            static stored => stored.Spec,
            change,
            async (stored, spec) =>
            {
                var request = new UpdateNodeRequest
                {
                    NodeId = id,
                    NodeVersion = stored.Meta.Version,
                    Spec = spec,
                };
                return (await CallAsync(Control.UpdateNodeAsync(request, cancellationToken: cancellationToken))).Node;
            },
            cancellationToken
        );

    /// <summary>Removes a node. Its tasks become ORPHANED, and their services replace them.</summary>
    /// <param name="id">The id of the node.</param>
    /// <param name="force">True to remove a node that is READY.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Completes when the node is removed.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The node is a manager, is READY or does not exist, or the call failed.</exception>
    public virtual Task RemoveAsync(string id, bool force = false, CancellationToken cancellationToken = default) =>
        CallAsync(Control.RemoveNodeAsync(new RemoveNodeRequest { NodeId = id, Force = force }, cancellationToken: cancellationToken));

    /// <summary>
    /// Watches nodes. Continues after a lost connection and after a change of the leader, without a missing or repeated change.
    /// </summary>
    /// <param name="node">The id or name of the only node to watch. Default: all nodes.</param>
    /// <param name="options">The options. Default: all default values, which first report all existing nodes.</param>
    /// <param name="cancellationToken">Ends the watch.</param>
    /// <returns>The changes. The stream ends only with an error or when the caller stops reading.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The node does not exist, or no manager was reachable for too long.</exception>
    public virtual IAsyncEnumerable<ObjectChange<Node>> WatchAsync(
        string? node = null,
        ObjectWatchOptions? options = null,
        CancellationToken cancellationToken = default
    ) => WatchByNameAsync(node, namePrefix: null, options, cancellationToken);

    private protected override async Task<Node> SendGetAsync(string id, CancellationToken cancellationToken) =>
        (await CallAsync(Control.GetNodeAsync(new() { NodeId = id }, cancellationToken: cancellationToken))).Node;

    private protected override async Task<IReadOnlyList<Node>> SendListAsync(Filters filters, CancellationToken cancellationToken) =>
        (await CallAsync(Control.ListNodesAsync(new() { Filters = filters }, cancellationToken: cancellationToken))).Nodes;

    private protected override (RepeatedField<string> Names, RepeatedField<string> IdPrefixes) GetLists(Filters filters) =>
        (filters.Names, filters.IdPrefixes);
}
