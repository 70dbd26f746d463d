// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Resolves the address at which a node's ports can be reached. Thread-safe.</summary>
/// <remarks>
/// A node's status holds its session's source address, which may not be where it listens if it is behind NAT or multihomed. The advertised
/// address is stored separately because placement constraints must not rely on an address that the node can choose.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class AdvertisedAddress
{
    /// <summary>The engine label that holds a node's configured IP address, if it has one.</summary>
    public const string Label = "swarm.ext.v1.advertised-address";

    /// <summary>
    /// Gets a node's advertised address, falling back to its session's source address if <see cref="ReportedAddress"/> rejects the label.
    /// </summary>
    /// <returns>An IP address, or an empty string if the node has never connected to a manager.</returns>
    public static string Get(Node node) => ReportedAddress.Select(node, Label);
}
