// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Hosting;

/// <summary>Which tasks and which work a node gets. Not thread-safe.</summary>
public sealed class NodePlacementOptions
{
    /// <summary>Gets or sets the initial availability of the node.</summary>
    /// <value>Default: active, so the node can receive tasks immediately.</value>
    public NodeSpec.Types.Availability Availability { get; set; } = NodeSpec.Types.Availability.Active;

    /// <summary>Gets the labels of the engine, for constraints <c>engine.labels.KEY</c>.</summary>
    /// <value>Default: none.</value>
    public IDictionary<string, string> EngineLabels { get; private set; } = new SortedDictionary<string, string>(StringComparer.Ordinal);

    /// <summary>
    /// Gets or sets the generic resources of this machine, for example <c>gpu=GPU-1</c>, <c>fuse=/dev/fuse</c> or <c>license=3</c>. Tasks
    /// can reserve them. Containers get the devices of the names that they reserved.
    /// </summary>
    /// <value>Default: none. Each entry is NAME=VALUE. A whole number is a count, and any other value names one item.</value>
    public IReadOnlyList<string> GenericResources { get; set; } = [];

    /// <summary>
    /// Gets or sets whether replicas, keys and leader-only work spread by themselves, for example after a host has joined.
    /// Use the same value on all hosts.
    /// </summary>
    /// <value>Default: <see cref="RebalanceMode.Automatic"/>.</value>
    public RebalanceMode Rebalance { get; set; }

    /// <summary>Gets or sets a name that reserves this node: it runs only tasks that ask for it with <c>OnReservedNodes</c>.</summary>
    /// <value>Up to 63 letters, digits, '-' and '_'. Default: empty, so the node is not reserved.</value>
    public string ReservedFor { get; set; } = "";

    internal NodePlacementOptions Copy()
    {
        var copy = (NodePlacementOptions)MemberwiseClone();
        copy.GenericResources = [.. GenericResources];
        copy.EngineLabels = new SortedDictionary<string, string>(EngineLabels, StringComparer.Ordinal);
        return copy;
    }
}
