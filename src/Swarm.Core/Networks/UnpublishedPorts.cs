// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// Defines how a node reports that a port which is published on all nodes does not work there, for example because another program uses
/// it. Thread-safe.
/// </summary>
/// <remarks>
/// The description of the node has an engine label for each such port, because all managers keep these labels. The node removes the label
/// when the port works.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class UnpublishedPorts
{
    /// <summary>The first part of the labels. The published port and the protocol follow, for example <c>8080-tcp</c>.</summary>
    internal const string LabelPrefix = "swarm.ext.v1.unpublished.";

    /// <summary>The value of the label if the node does not have the address on which the port is published.</summary>
    public const string NoAddress = "no-address";

    /// <summary>The maximum number of ports that a node reports.</summary>
    public const int MaxPorts = 20;

    /// <summary>Gets the name of the label for a port.</summary>
    /// <param name="port">The published port.</param>
    /// <param name="protocol">The protocol, for example <c>tcp</c>, in any case.</param>
    /// <returns>The name.</returns>
    public static string LabelOf(uint port, string protocol) =>
        string.Create(CultureInfo.InvariantCulture, $"{LabelPrefix}{port}-{protocol.ToLowerInvariant()}");

    /// <summary>Gets why a published port does not work on a node.</summary>
    /// <returns>
    /// What happened, then what to do, without the last full stop. <see cref="NoAddress"/> if the node does not have the address of the
    /// port. Empty if the node has reported no problem.
    /// </returns>
    public static string GetReason(Node node, PortConfig port) =>
        node.Description?.Engine is { } engine
        && engine.Labels.TryGetValue(LabelOf(port.PublishedPort, port.Protocol.ToString()), out string? reason)
            ? reason
            : "";
}
