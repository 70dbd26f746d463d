// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Security.Cryptography;
using System.Text;
using Swarm.Core.Internal;

namespace Swarm.Runtime.Docker.Egress;

/// <summary>The bridge between the host and one container that has an egress policy.</summary>
/// <param name="Slot">Determines the addresses. Unique on the engine, which rejects overlapping subnets.</param>
/// <param name="Policy">What the container may reach.</param>
internal sealed record EgressLink(int Slot, EgressPolicy Policy)
{
    /// <summary>The number of /30 subnets in 198.19.0.0/17, which RFC 2544 reserves. Docker's default pools hold only 31.</summary>
    public const int Slots = 8192;

    /// <summary>Gets the prefix of a node's bridge and chain names, which keeps nodes on one host apart.</summary>
    public static string GetPrefix(string nodeId) => "eg" + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(nodeId)))[..9];

    public string GetBridge(string prefix) => $"{prefix}{Slot:x4}";

    public IPNetwork GetSubnet(bool isIPv6) => new(GetAddress(isIPv6, 0), isIPv6 ? 64 : 30);

    public IPAddress GetGateway(bool isIPv6) => GetAddress(isIPv6, 1);

    public IPAddress GetContainer(bool isIPv6) => GetAddress(isIPv6, 2);

    private IPAddress GetAddress(bool isIPv6, int host) =>
        IPAddress.Parse(isIPv6 ? $"fd5e:7a1c:e6e5:{Slot:x}::{host}" : $"198.19.{Slot / 64}.{(Slot % 64 * 4) + host}");
}
