// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api.Objects;

namespace Swarm.Core;

/// <summary>The address at which callers reach the ports of a node. Thread-safe.</summary>
/// <remarks>
/// The status of a node has the source address of its session. Behind NAT or with several addresses, the node does not listen there. The
/// status keeps this address, because constraints must not depend on an address that a node can select.
/// </remarks>
internal static class AdvertisedAddress
{
    /// <summary>The engine label with the IP address from the options of a node. A node without such an address has no label.</summary>
    public const string Label = "swarm.ext.v1.advertised-address";

    /// <summary>Gets the address of a node. A loopback address is used only if the session also comes from such an address.</summary>
    /// <returns>An IP address. Empty if the node never connected to a manager.</returns>
    public static string Get(Node node)
    {
        string source = node.Status?.Addr ?? "";
        return
            IPAddress.TryParse(node.Description?.Engine?.Labels.GetValueOrDefault(Label), out IPAddress? address)
            && (!IPAddress.IsLoopback(address) || (IPAddress.TryParse(source, out IPAddress? from) && IPAddress.IsLoopback(from)))
            ? address.ToString()
            : source;
    }
}
