// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Defines how a node reports problems such as a full disk, or a published port that another process is using.</summary>
/// <remarks>
/// Problems are reported as engine labels, which all managers preserve, and the node removes them when it recovers. The scheduler prefers
/// nodes without <see cref="Label"/>. Network problems use <see cref="NetworkLabel"/> and do not affect placement, because
/// many tasks do not need the failed network.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class NodeProblems
{
    /// <summary>The engine label that explains why the node currently cannot run new tasks.</summary>
    public const string Label = "swarm.ext.v1.problem";

    /// <summary>The engine label indicating that the container engine's disk is full. No containers are scheduled on such a node.</summary>
    public const string EngineFullLabel = "swarm.ext.v1.engine-full";

    /// <summary>
    /// The engine label that explains why a node lacks the <see cref="NetworkObjects.Overlay"/> driver, such as missing VXLAN kernel
    /// support. If the node has the driver, the label describes current network problems instead.
    /// </summary>
    public const string NetworkLabel = "swarm.ext.v1.networks-problem";

    /// <summary>The label prefix for a published port that the node cannot serve, followed by the port, as in <c>8080-tcp</c>.</summary>
    internal const string PortPrefix = "swarm.ext.v1.unpublished.";

    /// <summary>The label value used when the port is published on an address that the node does not have.</summary>
    public const string NoPortAddress = "no-address";

    /// <summary>The maximum number of ports that a node reports.</summary>
    public const int MaxPorts = 20;

    private const string SetupPrefix = "swarm.ext.v1.needs-setup.";

    /// <summary>Gets the engine label that explains why a runtime's executor cannot work until the node is set up differently.</summary>
    public static string GetSetupLabel(string runtime) => SetupPrefix + runtime;

    /// <summary>Gets whether a node has a <see cref="GetSetupLabel"/> label.</summary>
    public static bool HasSetupProblem(this Node? node) =>
        node?.Description?.Engine?.Labels.Keys.Any(static key => key.StartsWith(SetupPrefix, StringComparison.Ordinal)) == true;

    /// <summary>Gets the problem that a node has reported.</summary>
    /// <param name="description">The node description, or null.</param>
    /// <returns>A human-readable message, or an empty string if no problem was reported.</returns>
    public static string GetProblem(this NodeDescription? description)
    {
        if (description?.Engine is not { } engine)
        {
            return "";
        }

        if (engine.Labels.TryGetValue(Label, out string? reason))
        {
            return reason;
        }

        // Without the overlay driver, the label only explains why networking is unavailable, which most users of such nodes do not need.
        if (
            engine.Plugins.Contains(NetworkObjects.DescribeDriver(NetworkObjects.Overlay))
            && engine.Labels.TryGetValue(NetworkLabel, out reason)
        )
        {
            return reason;
        }

        return "";
    }

    /// <summary>Gets the label name for a port.</summary>
    /// <param name="port">The published port.</param>
    /// <param name="protocol">The case-insensitive protocol name, such as <c>tcp</c>.</param>
    /// <returns>The name.</returns>
    public static string GetPortLabel(uint port, string protocol) =>
        string.Create(CultureInfo.InvariantCulture, $"{PortPrefix}{port}-{protocol.ToLowerInvariant()}");

    /// <summary>Gets the reason a published port is unavailable on a node.</summary>
    /// <returns>
    /// A description of the problem and its fix, with no trailing period; <see cref="NoPortAddress"/> if the node lacks the port's address;
    /// or an empty string if no problem was reported.
    /// </returns>
    public static string GetPortProblem(Node node, PortConfig port) =>
        node.Description?.Engine is { } engine
        && engine.Labels.TryGetValue(GetPortLabel(port.PublishedPort, port.Protocol.ToString()), out string? reason)
            ? reason
            : "";
}
