// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using AddressFamily = Swarm.Api.IPAMConfig.Types.AddressFamily;

namespace Swarm.Manager;

/// <summary>Assigns subnets, gateways and VXLAN IDs to networks, in SwarmKit's storage format.</summary>
internal sealed class NetworkPlanner(NetworkIndex networks, ChosenNumbers choices)
{
    private const int MaxUniqueLocalAttempts = 1000;

    /// <summary>Plans the next allocation step for a network.</summary>
    public AllocationStep Plan(string id, IStoreReader head)
    {
        if (head.Get<Network>(id) is not { } network || networks.Find(id) is not { } entry)
        {
            return default;
        }

        // Tasks and nodes cannot change addresses, so a conflicting network can be reallocated only while it is unused.
        bool mustMove = entry is { HasConflict: true, IsUsed: false };
        if (entry.IsAllocated && !mustMove)
        {
            return new AllocationStep(network, Warning: entry.TakeWarning());
        }

        if (network.IsNodeLocal())
        {
            return Write(network, new IPAMOptions { Driver = new Driver() }, new Driver { Name = network.GetDriver() });
        }

        IPAMOptions? requested = mustMove ? network.Spec?.Ipam : network.Ipam ?? network.Spec?.Ipam;
        string? driver = requested?.Driver?.Name;
        if (!string.IsNullOrEmpty(driver) && driver != SwarmDefaults.IpamDriver)
        {
            return Wait(network, entry, $"IPAM driver {driver} is not supported. Create the network without an IPAM driver");
        }

        var options = new SortedDictionary<string, string>(StringComparer.Ordinal);
        Copy(network.Spec?.DriverConfig, options);
        Copy(mustMove ? null : network.DriverState, options);
        List<IPAMConfig> configs = GetRanges(requested, network.Spec);

        // An IPv6-only network still needs one VXLAN ID.
        var vxlanIds = new List<uint>();
        int count = Math.Max(1, configs.Count(static c => !IsIPv6(c)));
        string? problem = PlanVxlanIds(id, options.GetValueOrDefault(NetworkObjects.VxlanIdsOption, ""), count, vxlanIds)
            ?? PlanRanges(entry, configs, vxlanIds[0], head);
        if (problem is not null)
        {
            return Wait(network, entry, problem);
        }

        options[NetworkObjects.VxlanIdsOption] = string.Join(',', vxlanIds.Select(static v => v.ToString(CultureInfo.InvariantCulture)));
        var addressDriver = new Driver { Name = SwarmDefaults.IpamDriver, Options = { requested?.Driver?.Options ?? [] } };
        AllocationStep step = Write(
            network,
            new IPAMOptions { Driver = addressDriver, Configs = { configs } },
            new Driver { Name = NetworkObjects.Overlay, Options = { options } }
        );
        string? warning = null;
        if (mustMove)
        {
            warning = $"network {entry.Name} is being assigned new addresses because another network had the same addresses or VXLAN ID";
        }
        else if (networks.Subnets.IsNearlyFull)
        {
            warning = $"networks are using 80% of the address pools {networks.Subnets.Text}. Remove unused networks";
        }

        return step with
        {
            Warning = warning,
        };
    }

    /// <summary>Gets the ranges a network needs. Those with no subnet or an all-zero address are allocated automatically.</summary>
    /// <param name="requested">The user-specified ranges, or null.</param>
    /// <param name="spec">The network spec, or null.</param>
    public static List<IPAMConfig> GetRanges(IPAMOptions? requested, NetworkSpec? spec)
    {
        var configs = new List<IPAMConfig>(requested?.Configs ?? []);
        if (configs.Count == 0)
        {
            configs.Add(new IPAMConfig { Family = AddressFamily.Ipv4 });
        }

        if (spec is { Ipv6Enabled: true })
        {
            // Users expect a dual-stack network even if they specify only an IPv6 range.
            if (configs.TrueForAll(IsIPv6))
            {
                configs.Insert(0, new IPAMConfig { Family = AddressFamily.Ipv4 });
            }

            if (!configs.Exists(IsIPv6))
            {
                configs.Add(new IPAMConfig { Family = AddressFamily.Ipv6 });
            }
        }

        return configs;
    }

    private static void Copy(Driver? driver, SortedDictionary<string, string> options)
    {
        foreach ((string name, string value) in driver?.Options ?? [])
        {
            options[name] = value;
        }
    }

    private static bool IsIPv6(IPAMConfig config) =>
        AddressRange.TryParse(config.Subnet) is { } range ? range.IsIPv6 : config.Family == AddressFamily.Ipv6;

    private static AllocationStep Write(Network network, IPAMOptions ipam, Driver state) =>
        new(network, tx => tx.Update(network.WithIpam(ipam).WithDriverState(state)));

    private static AllocationStep Wait(Network network, AllocatedNetwork entry, string problem) =>
        new(network, Shortage: new Shortage(NetworkIndex.AnyNetwork, $"network {entry.Name} cannot be used: {problem}"));

    private string? PlanVxlanIds(string networkId, string requested, int count, List<uint> chosen)
    {
        foreach (string text in requested.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries).Take(count))
        {
            if (
                !uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out uint number)
                || number is 0 or > NetworkObjects.MaxVxlanId
            )
            {
                return $"{text} is not a valid VXLAN ID. Set {NetworkObjects.VxlanIdsOption} to numbers from 1 to {NetworkObjects.MaxVxlanId}";
            }

            if (networks.VxlanIds.FindOwner(number) is { } other && other.Id != networkId)
            {
                return $"VXLAN ID {number} is in use by {other}. Change or remove the option {NetworkObjects.VxlanIdsOption}";
            }

            choices.Add(networks.VxlanIds, number);
            chosen.Add(number);
        }

        while (chosen.Count < count)
        {
            if (choices.Next(networks.VxlanIds) is not { } next)
            {
                return "all VXLAN IDs are in use. Remove unused networks";
            }

            chosen.Add((uint)next);
        }

        return null;
    }

    // Replaces each config with a copy that has its subnet and gateway filled in.
    private string? PlanRanges(AllocatedNetwork entry, List<IPAMConfig> configs, uint vxlanId, IStoreReader head)
    {
        var reserved = new List<AddressRange>();
        List<AddressRange> own = [.. entry.Subnets.Select(static s => s.Range)];
        own.ForEach(networks.Subnets.Unreserve);
        try
        {
            for (int i = 0; i < configs.Count; i++)
            {
                if (PlanRange(entry, configs[i], vxlanId, head, out AddressRange range) is { } problem)
                {
                    return problem;
                }

                // Keep this network's remaining ranges from overlapping this one.
                networks.Subnets.Reserve(range);
                reserved.Add(range);
                IPAMConfig config = configs[i].WithSubnet(range.ToString());
                if (config.Gateway.Length == 0)
                {
                    var subnet = new Subnet(range, config);
                    if (subnet.Numbers.Next() is not { } gateway)
                    {
                        return $"range {range} is too small. Use a larger range";
                    }

                    config = config.WithGateway(range.FormatAddress(range.First + gateway));
                }

                configs[i] = config;
            }

            return null;
        }
        finally
        {
            reserved.ForEach(networks.Subnets.Unreserve);
            own.ForEach(networks.Subnets.Reserve);
        }
    }

    private string? PlanRange(AllocatedNetwork entry, IPAMConfig config, uint vxlanId, IStoreReader head, out AddressRange range)
    {
        range = default;
        AddressRange? requested = AddressRange.TryParse(config.Subnet);
        if (requested is null && config.Subnet.Length > 0)
        {
            return $"{config.Subnet} is not a valid subnet. Use CIDR notation, such as 10.0.9.0/24";
        }

        // A range with an all-zero address, such as 0.0.0.0/26, specifies only a size.
        if (requested is { } given && given.First != UInt128.Zero)
        {
            range = given;
            return networks.Subnets.Overlaps(given)
                ? $"subnet {given} overlaps with {FindOverlap(entry, given, head)}. Use another subnet, or let the cluster choose one"
                : null;
        }

        if (IsIPv6(config))
        {
            if (FindUniqueLocal(head.GetByName<Cluster>(SwarmDefaults.ClusterName)?.Id ?? "", vxlanId) is not { } free)
            {
                return "no free IPv6 subnet was found in fd00::/8. Specify an IPv6 subnet when you create the network";
            }

            range = free;
            return null;
        }

        int length = requested is { PrefixLength: > 0 } sized ? sized.PrefixLength : networks.Subnets.Length;
        if (networks.Subnets.Next(length) is not { } next)
        {
            return $"the address pools ({networks.Subnets.Text}) have no free /{length} subnet. "
                + "Remove unused networks or specify a subnet for this network";
        }

        range = next;
        return null;
    }

    // Creates a range for private use (RFC 4193): fd, 32 bits that identify the cluster, and the VXLAN number. So networks of one cluster
    // never get the same range, and networks of two clusters rarely do.
    private AddressRange? FindUniqueLocal(string clusterId, uint vxlanId)
    {
        for (uint attempt = 0; attempt < MaxUniqueLocalAttempts; attempt++)
        {
            uint hash = 2166136261 + attempt;
            foreach (char c in clusterId)
            {
                hash = unchecked((hash ^ c) * 16777619); // FNV-1a
            }

            var range = new AddressRange(true, (UInt128)((0xFDUL << 56) | ((ulong)hash << 24) | vxlanId) << 64, 64);
            if (!networks.Subnets.Overlaps(range))
            {
                return range;
            }
        }

        return null;
    }

    private static string FindOverlap(AllocatedNetwork entry, AddressRange range, IStoreReader head) =>
        head.All<Network>()
            .Where(n => n.Id != entry.Id)
            .Where(n =>
                Subnet.Create(n).Any(s => s.Range.Contains(range.IsIPv6, range.First) || range.Contains(s.Range.IsIPv6, s.Range.First))
            )
            .Select(static n => $"network {n.Spec?.Annotations?.Name}")
            .FirstOrDefault("a subnet that is still in use");
}
