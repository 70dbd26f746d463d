// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// Defines how a node reports that it cannot serve a cluster-wide published port, for example because another process is using it.
/// Thread-safe.
/// </summary>
/// <remarks>
/// The node adds an engine label to its description for each affected port and removes it once the port works. Engine labels are used
/// because all managers preserve them.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class UnpublishedPorts
{
    /// <summary>The label prefix, which is followed by the published port and protocol, as in <c>8080-tcp</c>.</summary>
    internal const string LabelPrefix = "swarm.ext.v1.unpublished.";

    /// <summary>The label value used when the port is published on an address that the node does not have.</summary>
    public const string NoAddress = "no-address";

    /// <summary>The maximum number of ports that a node reports.</summary>
    public const int MaxPorts = 20;

    /// <summary>Gets the label name for a port.</summary>
    /// <param name="port">The published port.</param>
    /// <param name="protocol">The case-insensitive protocol name, such as <c>tcp</c>.</param>
    /// <returns>The name.</returns>
    public static string LabelOf(uint port, string protocol) =>
        string.Create(CultureInfo.InvariantCulture, $"{LabelPrefix}{port}-{protocol.ToLowerInvariant()}");

    /// <summary>Gets the reason a published port is unavailable on a node.</summary>
    /// <returns>
    /// A description of the problem and its fix, with no trailing period; <see cref="NoAddress"/> if the node lacks the port's address; or
    /// an empty string if no problem was reported.
    /// </returns>
    public static string GetReason(Node node, PortConfig port) =>
        node.Description?.Engine is { } engine
        && engine.Labels.TryGetValue(LabelOf(port.PublishedPort, port.Protocol.ToString()), out string? reason)
            ? reason
            : "";
}
