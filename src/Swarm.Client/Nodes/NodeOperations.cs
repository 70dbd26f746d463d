// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;
using static Swarm.Client.Internal.ApiCalls;
using Filters = Swarm.Api.ListNodesRequest.Types.Filters;

namespace Swarm.Client;

/// <summary>Reads and manages cluster nodes. Thread-safe.</summary>
public class NodeOperations : ObjectOperations<Node, Filters>
{
    private const string IsManagerReason = "node-remove-manager";

    private static readonly TimeSpan MaxDemotionTime = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Creates an instance for unit tests. Override every member that the test uses.</summary>
    protected NodeOperations()
        : this(TestDoubles.Calls) { }

    internal NodeOperations(ApiCalls calls)
        : base(calls, ObjectKind.Node) { }

    /// <summary>Updates a node's spec. If a concurrent update conflicts, rereads the node and retries, for up to 20 attempts.</summary>
    /// <param name="id">The node ID.</param>
    /// <param name="change">A callback that modifies the spec in place. It may be called more than once.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The updated node.</returns>
    /// <exception cref="SwarmException">The new spec is invalid, or the call failed.</exception>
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

    /// <summary>Lists the volumes, workspaces and snapshots that would be lost with a node.</summary>
    /// <param name="id">The node ID.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>What keeps the node from leaving or being removed without force. Empty if the node does not exist.</returns>
    /// <exception cref="SwarmException">The call failed.</exception>
    public virtual async Task<IReadOnlyList<LastCopy>> ListLastCopiesAsync(string id, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(id);
        return
        [
            .. from data in await new DataInventoryReader(Calls).ListOnNodeAsync(id, cancellationToken)
            where data.Protection.SoleNodeIds.Contains(id)
            select new LastCopy((DataKind)data.Kind, UntrustedText.Sanitize(data.Name)),
        ];
    }

    /// <summary>Removes a node. Its tasks become ORPHANED, and their services replace them.</summary>
    /// <remarks>A manager must be demoted first. This waits up to 30 seconds for that to take effect.</remarks>
    /// <param name="id">The node ID.</param>
    /// <param name="force">Whether to remove the node even if it is READY, or has the last copy of some data.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the node is removed.</returns>
    /// <exception cref="SwarmException">It is a manager, is READY, has last copies or does not exist, or the call failed.</exception>
    public virtual async Task RemoveAsync(string id, bool force = false, CancellationToken cancellationToken = default)
    {
        long started = Calls.Time.GetTimestamp();
        while (true)
        {
            try
            {
                await CallAsync(Control.RemoveNodeAsync(new() { NodeId = id, Force = force }, cancellationToken: cancellationToken));
                return;
            }
            catch (SwarmException e) when (e.Reason == IsManagerReason && Calls.Time.GetElapsedTime(started) < MaxDemotionTime)
            {
                if ((await SendGetAsync(id, cancellationToken)).Spec?.DesiredRole == NodeRole.Manager)
                {
                    throw;
                }
            }

            await Task.Delay(PollInterval, Calls.Time, cancellationToken);
        }
    }

    /// <summary>Watches nodes. The watch resumes after a lost connection or leader change without missing or duplicating changes.</summary>
    /// <param name="node">The ID or name of a single node to watch. Default: all nodes.</param>
    /// <param name="options">The watch options. By default, existing nodes are reported first.</param>
    /// <param name="cancellationToken">Cancels the watch.</param>
    /// <returns>A stream of changes that continues until an error occurs or the caller stops reading.</returns>
    /// <exception cref="SwarmException">The node does not exist, or the managers were unreachable for too long.</exception>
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
