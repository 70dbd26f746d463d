// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.NetworkInformation;

namespace Swarm.ServiceDiscovery.Following;

/// <summary>Reads the addresses of this machine or container.</summary>
internal static class LocalAddresses
{
    /// <summary>Gets the local IP addresses, excluding loopback and IPv6 link-local addresses.</summary>
    /// <returns>The addresses, or an empty set if the operating system cannot report them.</returns>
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
