// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api.Objects;
using Swarm.EngineApi.Http;
using Swarm.Manager;

namespace Swarm.EngineApi.Networks;

/// <summary>
/// Validates a new network's address ranges using Docker Engine's rules and messages. The managers' validation is less strict.
/// </summary>
internal static class AddressRangeRules
{
    /// <summary>Validates the ranges.</summary>
    /// <param name="ipam">The ranges, or null to let the managers allocate them.</param>
    /// <param name="hasIpv6">Whether IPv6 is enabled. If not, IPv6 ranges are ignored, as in Docker.</param>
    /// <exception cref="EngineApiException">A range is invalid. The message lists every problem.</exception>
    public static void Check(DockerAddressManagement? ipam, bool hasIpv6)
    {
        string[] problems = [.. (ipam?.Config ?? []).SelectMany(range => FindProblems(range, hasIpv6))];
        if (problems.Length > 0)
        {
            string list = problems.Length == 1 ? problems[0] : "* " + string.Join("\n* ", problems);
            throw EngineApiException.BadRequest($"invalid network config:\n{list}");
        }
    }

    private static IEnumerable<string> FindProblems(DockerAddressRange range, bool hasIpv6)
    {
        if (!AddressBlock.TryParse(range.Subnet, out AddressBlock subnet))
        {
            return [$"invalid subnet {range.Subnet}: invalid CIDR block notation"];
        }

        if (subnet.Family == "IPv6" && !hasIpv6)
        {
            return [];
        }

        List<string> problems = subnet == subnet.Masked ? [] : [$"invalid subnet {subnet}: it should be {subnet.Masked}"];
        if (range.IpRange.Length > 0)
        {
            problems.AddRange(FindRangeProblems(range.IpRange, subnet).Select(reason => $"invalid ip-range {reason}"));
        }

        if (FindAddressProblem(range.Gateway, subnet) is { } gateway)
        {
            problems.Add($"invalid gateway {range.Gateway}: {gateway}");
        }

        foreach ((string name, string address) in (range.AuxiliaryAddresses ?? []).OrderBy(static a => a.Key, StringComparer.Ordinal))
        {
            if (FindAddressProblem(address, subnet) is { } problem)
            {
                problems.Add($"invalid auxiliary address {name}: {problem}");
            }
        }

        return problems;
    }

    private static IEnumerable<string> FindRangeProblems(string text, AddressBlock subnet)
    {
        if (!AddressBlock.TryParse(text, out AddressBlock range))
        {
            yield return $"{text}: invalid CIDR block notation";
            yield break;
        }

        if (range.Family != subnet.Family)
        {
            yield return $"{text}: parent subnet is an {subnet.Family} block";
            yield break;
        }

        if (range.Length < subnet.Length)
        {
            yield return $"{text}: CIDR block is bigger than its parent subnet {subnet}";
        }

        if (range != range.Masked)
        {
            yield return $"{range}: it should be {range.Masked}";
        }

        if (!subnet.Overlaps(range))
        {
            yield return $"{text}: parent subnet {subnet} doesn't contain ip-range";
        }
    }

    private static string? FindAddressProblem(string text, AddressBlock subnet)
    {
        if (text.Length == 0)
        {
            return null;
        }

        if (!AddressBlock.TryParseAddress(text, out IPAddress? address))
        {
            return "invalid address";
        }

        if (AddressBlock.GetFamily(address) != subnet.Family)
        {
            return $"parent subnet is an {subnet.Family} block";
        }

        if (subnet.Contains(address))
        {
            return null;
        }

        return $"parent subnet {subnet} doesn't contain this address";
    }
}
