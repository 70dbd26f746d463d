// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Rpc;

/// <summary>The address of a manager.</summary>
/// <param name="NodeId">The manager's node ID, or empty if only the address is known.</param>
/// <param name="Address">The manager's remote API address, as HOST:PORT.</param>
public readonly record struct ManagerPeer(string NodeId, string Address);
