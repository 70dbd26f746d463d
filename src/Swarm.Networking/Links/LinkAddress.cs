// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using System.Net.NetworkInformation;
using Swarm.Networking.Links;

namespace Swarm.Networking.Internal;

/// <summary>An IP address assigned to a link.</summary>
/// <param name="Link">The index of the link.</param>
/// <param name="Address">The address.</param>
/// <param name="PrefixLength">The network prefix length in bits.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct LinkAddress(int Link, IPAddress Address, int PrefixLength);
