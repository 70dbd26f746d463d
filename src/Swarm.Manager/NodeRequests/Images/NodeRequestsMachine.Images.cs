// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <content>Selects nodes for image operations (load, list and remove) and dispatches the requests.</content>
internal sealed partial class NodeRequestsMachine
{
    private const string ImagesStoppedMessage = "the request did not complete because the leader changed. Try again";

    /// <summary>Resolves the nodes targeted by an image request.</summary>
    /// <param name="selection">The node IDs, or null or empty for all nodes that run containers.</param>
    /// <param name="isConfidential">True if the request carries an image or credentials. Reserved workers get it only by ID.</param>
    /// <returns>The nodes, including disconnected ones.</returns>
    /// <exception cref="SwarmException">This manager is not the leader, or a node does not exist.</exception>
    public IReadOnlyList<Node> SelectImageNodes(ImageNodes? selection, bool isConfidential = false)
    {
        IStoreReader view = _view ?? throw NotLeading;
        if (selection is null || selection.NodeIds.Count == 0)
        {
            return [.. view.All<Node>().Where(node => RunsContainers(node) && !(isConfidential && node.IsReservedWorker()))];
        }

        return
        [
            .. selection
                .NodeIds.Distinct(StringComparer.Ordinal)
                .Select(id => view.Get<Node>(id) ?? throw new SwarmException(SwarmErrorCode.NotFound, $"node {id} not found")),
        ];
    }

    /// <summary>Sends an image request to a node, which connects back through <see cref="ConnectCall"/>.</summary>
    /// <returns>The request ID. Pass it to <see cref="EndCall"/> when the request completes.</returns>
    /// <exception cref="SwarmException">The node cannot currently handle the request.</exception>
    public string StartImages(Node node, DateTimeOffset now)
    {
        _ = _view ?? throw NotLeading;

        // The client prefixes each error with the node name.
        if (!RunsContainers(node))
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, "the node has no images because it does not run containers");
        }

        // A node that just started is not READY yet, and may still be DOWN from a clean shutdown.
        bool mayConnect =
            node.Status is not { State: Api.NodeStatus.Types.State.Down } || node.Status.GetReason() == StatusReason.NodeStopping;
        return mayConnect || _nodes.ContainsKey(node.Id) ? Start(new ImageCall(ids.NewId(), node.Id), now) : throw NotConnected();
    }

    private static SwarmException NotConnected() =>
        new(SwarmErrorCode.Unavailable, "the node is not connected. Retry the request for this node once it is READY again");

    private static SwarmException CreateImagesError(bool isUnsupported) =>
        isUnsupported
            ? new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                "the node does not support this operation because it runs Docker Engine in swarm mode or an older version of this "
                    + "software. Use 'docker load', 'docker images' and 'docker rmi' on the node itself"
            )
            : new SwarmException(SwarmErrorCode.Unavailable, "the node is not responding. Try again later");

    // With no runtimes listed, assume containers: the node is either a Docker Engine or has not sent its description yet.
    private static bool RunsContainers(Node node)
    {
        string[] runtimes =
        [
            .. (node.Description?.Engine?.Plugins ?? []).Where(static p => p.Type == RuntimeNames.PluginType).Select(static p => p.Name),
        ];
        return runtimes.Length == 0 || runtimes.Contains(RuntimeNames.Docker);
    }
}
