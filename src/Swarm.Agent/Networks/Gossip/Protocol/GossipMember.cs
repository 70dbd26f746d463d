// SPDX-License-Identifier: Apache-2.0
using System.Net;

namespace Swarm.Networking.Gossip;

/// <summary>Another member, as this member sees it. Immutable.</summary>
/// <param name="Name">The name.</param>
/// <param name="Address">The address.</param>
/// <param name="IsReachable">Whether the member responds. If not, its entries are hidden.</param>
/// <param name="IsSuspected">Whether any member suspects it. It can still respond.</param>
public sealed record GossipMember(string Name, IPEndPoint Address, bool IsReachable, bool IsSuspected);
