// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Ipvs;
using Swarm.Networking.State;

namespace Swarm.Networking.Overlays;

/// <summary>
/// Computes the firewall rules for a network's namespace. The rules mark packets for IPVS or, without IPVS, do the load balancing
/// themselves. Either way, connections are source-NATed to the load balancer's address so that replies return through this host, except as
/// described in <see cref="ClientAddressRules"/>. Performs no I/O.
/// </summary>
internal static class SandboxRules
{
    // These bits are set only in virtual IP marks.
    private const uint VirtualIpMarkBits = 0xff000000;
    private const ushort DnsPort = 53;

    public static IEnumerable<KernelEntry> CreateEntries(OverlayNetwork network, bool hasIpvs, HostPlan host)
    {
        foreach (IPAddress balancer in network.BalancerAddresses)
        {
            AddressFamily family = balancer.AddressFamily;
            PacketRule[] balance = hasIpvs
                ? [.. PublishedPortForwarding.MarkForIpvs(network), .. Mark(network, family)]
                : [.. PublishedPortForwarding.BalanceWithRules(network, family), .. Balance(network, family)];
            IEnumerable<PacketRule> drop = hasIpvs ? DropUnmarked(network, balancer) : DropUnbalanced(balance);
            PacketRule[] sources =
            [
                .. TranslateSources(network, balancer, hasIpvs, host),
                .. ClientAddressRules.MarkReplies(network, balancer, hasIpvs),
            ];
            PacketRule[] rules =
            [
                .. OnDemandServices.CreateRules(network, family),
                .. CaptureDns(network, balancer),
                .. balance,
                .. drop,
                .. sources,
                .. ConfineInternalTasks(network, balancer),
            ];
            yield return new RulesEntry(family == AddressFamily.InterNetworkV6, rules);
            foreach (KernelEntry entry in hasIpvs ? PublishedPortForwarding.BalanceWithIpvs(network, family, host) : [])
            {
                yield return entry;
            }
        }
    }

    public static IPNetwork DefaultDestination(IPAddress like) =>
        new(like.AddressFamily == AddressFamily.InterNetworkV6 ? IPAddress.IPv6Any : IPAddress.Any, 0);

    public static IPNetwork SingleAddress(IPAddress address) =>
        new(address, address.AddressFamily == AddressFamily.InterNetworkV6 ? 128 : 32);

    /// <summary>Gets the action that selects one of a service's tasks, or null if none is accepting connections.</summary>
    public static PacketAction.Redirect? RedirectTo(OverlayService service, AddressFamily family, ushort port)
    {
        PacketTarget[] targets =
        [
            .. service
                .Backends.Where(static b => b.Weight > 0)
                .SelectMany(b => b.Addresses.Where(a => a.AddressFamily == family).Select(a => new PacketTarget(a, port, b.Weight))),
        ];
        return targets.Length > 0 && !service.IsClosed ? new(targets, service.Persistence > TimeSpan.Zero) : null;
    }

    private static IEnumerable<PacketRule> Mark(OverlayNetwork network, AddressFamily family) =>
        from address in network.Services.SelectMany(static s => s.VirtualAddresses)
        where address.AddressFamily == family
        select new PacketRule(PacketHook.MarkInput, new PacketAction.SetMark(OverlayPlan.MarkOf(address)))
        {
            Destination = SingleAddress(address),
        };

    private static IEnumerable<PacketRule> ConfineInternalTasks(OverlayNetwork network, IPAddress balancer)
    {
        if (!network.IsLinkedToHost || !network.Endpoints.Any(static e => e.IsInternal))
        {
            yield break;
        }

        var arriving = new PacketRule(PacketHook.MarkArriving, new PacketAction.Drop()) { In = OverlayPlan.Bridge, IsNew = true };
        PacketRule leaving = arriving with { Hook = PacketHook.Forward, Out = OverlayPlan.UplinkOf(network) };
        foreach (OverlayEndpoint endpoint in network.Endpoints.Where(static e => e.IsInternal))
        {
            PacketRule rule = endpoint.IsDefaultRoute ? arriving : leaving;
            foreach (IPAddress address in endpoint.Addresses.Where(a => a.AddressFamily == balancer.AddressFamily))
            {
                yield return rule with
                {
                    Source = SingleAddress(address),
                };
                if (SpoofingRules.AppliesTo(endpoint))
                {
                    // A raw socket can send packets that neither open a connection nor belong to one.
                    yield return leaving with
                    {
                        Action = new PacketAction.Statement("ct state invalid,untracked drop"),
                        Source = SingleAddress(address),
                        IsNew = false,
                    };
                }
            }
        }

        // Even an unprivileged task can send from its address on another network, so allow only sources in this subnet.
        yield return leaving with
        {
            Action = new PacketAction.Accept(),
            Source = network.SubnetOf(balancer),
        };
        yield return leaving;
    }

    // Queries reach these rules only if the task routes the server's address through the load balancer.
    private static IEnumerable<PacketRule> CaptureDns(OverlayNetwork network, IPAddress balancer) =>
        from server in network.CapturedDnsServers
        where server.AddressFamily == balancer.AddressFamily
        from protocol in (IpvsProtocol[])[IpvsProtocol.Udp, IpvsProtocol.Tcp]
        select new PacketRule(PacketHook.TranslateArriving, new PacketAction.Redirect([new PacketTarget(balancer, 0, 1)]))
        {
            In = OverlayPlan.Bridge,
            Destination = SingleAddress(server),
            Protocol = protocol,
            Port = DnsPort,
        };

    private static IEnumerable<PacketRule> Balance(OverlayNetwork network, AddressFamily family)
    {
        foreach (OverlayService service in network.Services)
        {
            if (RedirectTo(service, family, 0) is { } redirect)
            {
                foreach (IPAddress address in service.VirtualAddresses.Where(a => a.AddressFamily == family))
                {
                    yield return new PacketRule(PacketHook.TranslateArriving, redirect) { Destination = SingleAddress(address) };
                }
            }
        }
    }

    // During an nftables update, a packet can hit an old rule whose map is already gone. It would then be delivered locally and refused, so
    // drop it and let the client retransmit.
    private static IEnumerable<PacketRule> DropUnbalanced(IEnumerable<PacketRule> balance) =>
        balance
            .Where(static r => r.Action is PacketAction.Redirect)
            .Select(static r => r with { Hook = PacketHook.Input, Action = new PacketAction.Drop(), IsNew = true });

    // The IPVS counterpart of DropUnbalanced, where only virtual IP marking uses a map. Any local subnet address other than the load
    // balancer's is a virtual IP.
    private static IEnumerable<PacketRule> DropUnmarked(OverlayNetwork network, IPAddress balancer) =>
        [
            new PacketRule(PacketHook.Input, new PacketAction.Accept()) { Destination = SingleAddress(balancer) },
            new PacketRule(PacketHook.Input, new PacketAction.Drop())
            {
                Destination = network.SubnetOf(balancer),
                Mark = (0, uint.MaxValue, false),
                IsNew = true,
            },
        ];

    private static IEnumerable<PacketRule> TranslateSources(OverlayNetwork network, IPAddress balancer, bool hasIpvs, HostPlan host)
    {
        var toTask = new PacketRule(PacketHook.TranslateLeaving, new PacketAction.TranslateSource(balancer))
        {
            Destination = network.SubnetOf(balancer),
        };
        foreach (PublishedPort port in network.Ports.Where(static p => p.IsTranslated))
        {
            yield return toTask with
            {
                Mark = (PublishedPortForwarding.MarkOf(port), uint.MaxValue, false),
            };
        }

        if (!hasIpvs)
        {
            yield return toTask with
            {
                Action = new PacketAction.Accept(),
                Mark = (PublishedPortForwarding.LocalMark, PublishedPortForwarding.MarkKinds, false),
            };
        }

        PacketRule balanced;
        if (hasIpvs)
        {
            balanced = toTask with { Mark = (PublishedPortForwarding.MeshMark, PublishedPortForwarding.MarkKinds, false) };
        }
        else
        {
            balanced = toTask with { IsTranslated = true };
        }

        foreach (PacketRule rule in ClientAddressRules.Limit(balanced, network, balancer, host))
        {
            yield return rule;
        }

        if (hasIpvs && !network.IsDirectReturn)
        {
            yield return toTask with
            {
                Mark = (0, VirtualIpMarkBits, true),
            };
        }

        yield return new PacketRule(PacketHook.TranslateLeaving, new PacketAction.TranslateSource(null))
        {
            Out = OverlayPlan.UplinkOf(network),
        };
    }
}
