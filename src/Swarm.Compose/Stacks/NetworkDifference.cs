// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Compose;

/// <summary>Compares network specs semantically, because Docker clients represent the same network differently.</summary>
internal static class NetworkDifference
{
    /// <summary>Compares a network's definition in the file with the deployed network.</summary>
    /// <returns>The Compose keys whose values differ, if any.</returns>
    public static IEnumerable<string> Find(NetworkSpec desired, NetworkSpec stored)
    {
        (string Key, bool IsSame)[] parts =
        [
            ("driver", GetDriver(desired) == GetDriver(stored)),
            ("driver_opts", HasSame(desired.DriverConfig?.Options, stored.DriverConfig?.Options)),
            ("attachable", desired.Attachable == stored.Attachable),
            ("internal", desired.Internal == stored.Internal),
            ("enable_ipv6", HasIpv6(desired) == HasIpv6(stored)),
            ("ipam", GetIpamDriver(desired) == GetIpamDriver(stored) && HasSameSubnets(desired.Ipam, stored.Ipam)),
        ];
        return parts.Where(static p => !p.IsSame).Select(static p => p.Key);
    }

    private static string GetDriver(NetworkSpec spec) =>
        spec.DriverConfig is { Name.Length: > 0 } driver ? driver.Name : NetworkObjects.Overlay;

    private static string GetIpamDriver(NetworkSpec spec) =>
        spec.Ipam?.Driver is { Name.Length: > 0 } driver ? driver.Name : SwarmDefaults.IpamDriver;

    private static bool HasIpv6(NetworkSpec spec) =>
        spec.Ipv6Enabled || (spec.Ipam?.Configs ?? []).Any(static c => c.Subnet.Contains(':', StringComparison.Ordinal));

    private static bool HasSameSubnets(IPAMOptions? desired, IPAMOptions? stored)
    {
        RepeatedField<IPAMConfig> first = desired?.Configs ?? [];
        RepeatedField<IPAMConfig> second = stored?.Configs ?? [];
        return first.Count == second.Count && first.Zip(second).All(static p => IsSame(p.First, p.Second));
    }

    // If the file specifies no gateway, Docker's managers assign one and store it in the spec.
    private static bool IsSame(IPAMConfig desired, IPAMConfig stored) =>
        Normalize(desired.Subnet) == Normalize(stored.Subnet)
        && Normalize(desired.Range) == Normalize(stored.Range)
        && (desired.Gateway.Length == 0 || GetGateway(desired) == GetGateway(stored))
        && HasSame(desired.Reserved, stored.Reserved);

    private static string GetGateway(IPAMConfig config) =>
        IPAddress.TryParse(config.Gateway, out IPAddress? gateway) ? gateway.ToString() : config.Gateway;

    private static string Normalize(string subnet) => IPNetwork.TryParse(subnet, out IPNetwork parsed) ? parsed.ToString() : subnet;

    // The encryption option takes effect regardless of its value, so compare only its presence.
    private static bool HasSame(MapField<string, string>? desired, MapField<string, string>? stored) =>
        (desired?.Count ?? 0) == (stored?.Count ?? 0)
        && (stored ?? []).All(p =>
            desired!.TryGetValue(p.Key, out string? value) && (value == p.Value || p.Key == NetworkObjects.EncryptedOption)
        );
}
