// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>The address at which callers reach the ports of a node. Thread-safe.</summary>
/// <remarks>
/// The status of a node has the source address of its session. Behind NAT or with several addresses, the node does not listen there. The
/// status keeps this address, because constraints must not depend on an address that a node can select.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class AdvertisedAddress
{
    /// <summary>The engine label with the IP address from the options of a node. A node without such an address has no label.</summary>
    public const string Label = "swarm.ext.v1.advertised-address";

    /// <summary>Gets the address of a node. If <see cref="ReportedAddress"/> rejects the label, this is the source of its session.</summary>
    /// <returns>An IP address. Empty if the node never connected to a manager.</returns>
    public static string Get(Node node) => ReportedAddress.Select(node, Label);
}
