// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Ipvs;

/// <summary>Information about the kernel's IPVS implementation.</summary>
/// <param name="Version">The version, for example 1.2.1.</param>
/// <param name="ConnectionTableSize">The number of buckets in the connection table.</param>
internal sealed record IpvsInfo(Version Version, int ConnectionTableSize);
