// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Rpc;

/// <summary>The address of a manager.</summary>
/// <param name="NodeId">The node id of the manager. Empty if only the address is known.</param>
/// <param name="Address">The address of its remote API, HOST:PORT.</param>
public readonly record struct ManagerPeer(string NodeId, string Address);
