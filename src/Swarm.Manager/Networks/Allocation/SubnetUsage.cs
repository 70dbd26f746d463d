// SPDX-License-Identifier: Apache-2.0
using System.Net;

namespace Swarm.Orchestration;

/// <summary>The use of one address range of a network. Immutable and thread-safe.</summary>
/// <param name="Subnet">The range.</param>
/// <param name="Used">The number of addresses that tasks, services and nodes have.</param>
/// <param name="Total">
/// The number of addresses that the cluster can give automatically. The gateway and reserved addresses are not included. Large ranges report
/// <see cref="long.MaxValue"/>.
/// </param>
internal sealed record SubnetUsage(IPNetwork Subnet, long Used, long Total);
