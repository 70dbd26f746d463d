// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>The host that owns a key. Immutable.</summary>
/// <param name="NodeId">The id of its node.</param>
/// <param name="Hostname">The name of its node.</param>
/// <param name="Address">The host name or IP address at which other nodes reach it, without a port.</param>
/// <param name="IsLocal">Whether it is this node.</param>
public sealed record KeyOwner(string NodeId, string Hostname, string Address, bool IsLocal);
