// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Hosting;

/// <summary>Options that control which tasks and other work are placed on a node. Not thread-safe.</summary>
public sealed class NodePlacementOptions
{
    /// <summary>Gets or sets the initial availability of the node.</summary>
    /// <value>The default is active, so the node can receive tasks immediately.</value>
    public NodeSpec.Types.Availability Availability { get; set; } = NodeSpec.Types.Availability.Active;

    /// <summary>Gets the engine labels, which are matched by <c>engine.labels.KEY</c> constraints.</summary>
    /// <value>Empty by default.</value>
    public IDictionary<string, string> EngineLabels { get; private set; } = new SortedDictionary<string, string>(StringComparer.Ordinal);

    /// <summary>
    /// Gets or sets the generic resources that tasks can reserve on this machine, such as <c>gpu=GPU-1</c>, <c>fuse=/dev/fuse</c> or
    /// <c>license=3</c>. Containers get access to the devices they reserve.
    /// </summary>
    /// <value>NAME=VALUE entries, where an integer is a count and any other value identifies one item. Empty by default.</value>
    public IReadOnlyList<string> GenericResources { get; set; } = [];

    /// <summary>
    /// Gets or sets whether replicas, keys and leader-only work are rebalanced automatically, for example after a host joins. Use the same
    /// value on all hosts.
    /// </summary>
    /// <value>The default is <see cref="RebalanceMode.Automatic"/>.</value>
    public RebalanceMode Rebalance { get; set; }

    /// <summary>Gets or sets a name that reserves this node: it runs only tasks that ask for it with <c>OnReservedNodes</c>.</summary>
    /// <value>Up to 63 letters, digits, hyphens and underscores. The default is empty, which leaves the node unreserved.</value>
    /// <remarks>
    /// A reserved node is never promoted, and gets no jobs, locks, broadcasts or shared keys. Join it with a token from
    /// <see cref="Rpc.JoinToken.ForReservedNodes"/>. The managers keep the name in the node label <c>swarm.ext.v1.reserved</c>, so changing
    /// this option later has no effect until you remove that label.
    /// </remarks>
    public string ReservedFor { get; set; } = "";

    internal NodePlacementOptions Copy()
    {
        var copy = (NodePlacementOptions)MemberwiseClone();
        copy.GenericResources = [.. GenericResources];
        copy.EngineLabels = new SortedDictionary<string, string>(EngineLabels, StringComparer.Ordinal);
        return copy;
    }
}
