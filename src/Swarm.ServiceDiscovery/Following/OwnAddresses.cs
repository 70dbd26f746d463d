// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.NetworkInformation;

namespace Swarm.ServiceDiscovery.Following;

/// <summary>Reads the addresses of this machine or container.</summary>
internal static class OwnAddresses
{
    /// <summary>Reads the addresses that other machines can use.</summary>
    /// <returns>The addresses. Empty if the operating system does not report them.</returns>
    public static IReadOnlySet<IPAddress> Read()
    {
        try
        {
            return NetworkInterface
                .GetAllNetworkInterfaces()
                .SelectMany(static i => i.GetIPProperties().UnicastAddresses)
                .Select(static a => a.Address)
                .Where(static a => !IPAddress.IsLoopback(a) && !a.IsIPv6LinkLocal)
                .ToHashSet();
        }
        catch (Exception e) when (e is NetworkInformationException or PlatformNotSupportedException)
        {
            return new HashSet<IPAddress>();
        }
    }
}
