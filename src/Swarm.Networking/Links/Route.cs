// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using System.Net.NetworkInformation;
using Swarm.Networking.Links;

namespace Swarm.Networking.Internal;

/// <summary>A route in the main table.</summary>
/// <param name="Destination">The destination network. <c>0.0.0.0/0</c> or <c>::/0</c> is the default route.</param>
/// <param name="Gateway">The next hop, or null if the destination is directly connected.</param>
/// <param name="Link">The outgoing link's index, or 0 to infer it from the gateway.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct Route(IPNetwork Destination, IPAddress? Gateway, int Link);
