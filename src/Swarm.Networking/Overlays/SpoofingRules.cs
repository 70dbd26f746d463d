// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Firewall;
using Swarm.Networking.Internal;
using Swarm.Networking.State;

namespace Swarm.Networking.Overlays;

/// <summary>
/// Filters the bridge ports of internal tasks. <see cref="SandboxRules"/> isolates a task by source address and only on its own host, so
/// these rules stop it from spoofing its source or using another host's load balancer as a gateway. Requires nftables.
/// </summary>
internal static class SpoofingRules
{
    public static bool AppliesTo(OverlayEndpoint endpoint) => endpoint.IsInternal && endpoint.IsDefaultRoute;

    /// <summary>Adds the port filters to a network's other frame rules, because a namespace has only one table for them.</summary>
    public static KernelEntry[] AddTo(KernelEntry[] entries, OverlayNetwork network)
    {
        OverlayEndpoint[] endpoints = [.. network.Endpoints.Where(AppliesTo)];
        if (endpoints.Length == 0)
        {
            return entries;
        }

        FrameRulesEntry other = entries.OfType<FrameRulesEntry>().SingleOrDefault() ?? new FrameRulesEntry([], []);
        var merged = new FrameRulesEntry(
            [.. other.Chains, .. endpoints.Select(e => CreateChain(OverlayPlan.PortOf(e), [.. CreateRules(network, e)]))],
            [.. other.Links, .. endpoints.Select(OverlayPlan.PortOf)]
        );
        return [.. entries.Where(static e => e is not FrameRulesEntry), merged];
    }

    /// <summary>Probes for support by applying a port filter in a scratch namespace.</summary>
    public static bool AreSupported()
    {
        var trial = new FrameRulesEntry([CreateChain("trial", ["drop"])], ["trial"]);
        try
        {
            using NetworkNamespace empty = FrameRules.CreateNamespace(trial);
            return FirewallTool.TryRun(empty, "nft", ["-f", "-"], trial.ToTable("trial").ToScript(), out _, out _);
        }
        catch (IOException)
        {
            return false;
        }
    }

    private static NftChain CreateChain(string port, string[] rules) =>
        new(port, rules) { Hook = new NftHook("filter", "ingress", 0) { Device = port } };

    private static IEnumerable<string> CreateRules(OverlayNetwork network, OverlayEndpoint endpoint)
    {
        string gateway = ClientAddressRules.Format(OverlayPlan.LinkAddressOf(network.BalancerAddresses));
        yield return $"ether saddr != {ClientAddressRules.Format(endpoint.LinkAddress)} drop";
        foreach (IPAddress address in endpoint.Addresses)
        {
            string ip = ClientAddressRules.FamilyOf(address);
            IPNetwork subnet = network.SubnetOf(address);
            yield return $"{ip} saddr {address} {ip} daddr {subnet} accept";
            yield return $"{ip} saddr {address} ether daddr {gateway} accept";
            yield return address.AddressFamily == AddressFamily.InterNetwork
                ? $"arp saddr ip {address} accept"
                : $"ip6 daddr {{ ff02::/16, fe80::/10, {subnet} }} icmpv6 type {{ nd-neighbor-solicit, nd-neighbor-advert }} accept";
        }

        yield return "drop";
    }
}
