// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>Tracks a subnet's addresses and their owners. Pool numbers are offsets from the first address.</summary>
internal sealed class Subnet
{
    /// <summary>Creates a subnet with no addresses allocated.</summary>
    /// <param name="config">The automatic allocation range, gateway and reserved addresses.</param>
    public Subnet(AddressRange range, IPAMConfig config)
    {
        Range = range;
        AddressRange automatic =
            AddressRange.TryParse(config.Range) is { } part
            && part.PrefixLength >= range.PrefixLength
            && range.Contains(part.IsIPv6, part.First)
                ? part
                : range;
        Numbers = new NumberPool(range.HostBits, automatic.First - range.First, automatic.Last - range.First);

        // Exclude the network address and the IPv4 broadcast address. IPv4 point-to-point links have neither.
        if (range.IsIPv6 || range.HostBits > 1)
        {
            Numbers.Block(UInt128.Zero);
        }

        if (!range.IsIPv6 && range.HostBits > 1)
        {
            Numbers.Block(range.Last - range.First);
        }

        Block(config.Gateway);
        foreach (string reserved in config.Reserved.Values)
        {
            Block(reserved);
        }
    }

    public AddressRange Range { get; }

    public NumberPool Numbers { get; }

    /// <summary>
    /// Creates an allocated network's subnets, IPv4 first. Returns an empty list if the network is unallocated or node-local.
    /// </summary>
    public static IReadOnlyList<Subnet> Create(Network network)
    {
        if (network.DriverState is null || network.Ipam is not { } ipam || network.IsNodeLocal())
        {
            return [];
        }

        var subnets = new List<Subnet>();
        foreach (IPAMConfig config in ipam.Configs)
        {
            if (AddressRange.TryParse(config.Subnet) is { } range)
            {
                subnets.Add(new Subnet(range, config));
            }
        }

        return [.. subnets.OrderBy(static s => s.Range.IsIPv6)];
    }

    /// <summary>Finds the subnet and offset of an address such as <c>10.0.1.5/24</c>.</summary>
    public static bool TryFind(IReadOnlyList<Subnet> subnets, string address, [NotNullWhen(true)] out Subnet? subnet, out UInt128 number)
    {
        if (AddressRange.TryParseAddress(address, out bool isIPv6, out UInt128 parsed))
        {
            for (int i = 0; i < subnets.Count; i++)
            {
                if (subnets[i].Range.Contains(isIPv6, parsed))
                {
                    subnet = subnets[i];
                    number = parsed - subnet.Range.First;
                    return true;
                }
            }
        }

        subnet = null;
        number = UInt128.Zero;
        return false;
    }

    /// <summary>Formats an address in the CIDR notation used by network attachments, for example <c>10.0.1.5/24</c>.</summary>
    public string Format(UInt128 number) => Range.Format(Range.First + number);

    private void Block(string address)
    {
        if (AddressRange.TryParseAddress(address, out bool isIPv6, out UInt128 parsed) && Range.Contains(isIPv6, parsed))
        {
            Numbers.Block(parsed - Range.First);
        }
    }
}
