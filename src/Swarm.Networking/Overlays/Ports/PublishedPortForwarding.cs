// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Internal;
using Swarm.Networking.Ipvs;
using Swarm.Networking.State;

namespace Swarm.Networking.Overlays;

/// <summary>
/// Computes how the kernel forwards connections from published ports to tasks. This takes two steps. The host sends a connection into the
/// namespace of the network, with the same port. There, IPVS or the packet filter selects a task. Does no I/O.
/// </summary>
internal static class PublishedPortForwarding
{
    // The marks of published ports contain a kind, the protocol and the port. The marks of virtual addresses are always higher.
    public const uint MeshMark = 0x00400000;
    public const uint LocalMark = 0x00800000;
    public const uint MarkKinds = 0xffc00000;

    /// <summary>The first step: gets the rules of the host.</summary>
    /// <param name="uplink">The address of the link to the host, in the namespace of the network.</param>
    public static IEnumerable<PacketRule> RedirectToNetwork(OverlayNetwork network, IPAddress uplink)
    {
        IEnumerable<PublishedPort> portsOfFamily = network.Ports.Where(p =>
            p.HostAddress is null || p.HostAddress.AddressFamily == uplink.AddressFamily
        );
        foreach (PublishedPort port in portsOfFamily)
        {
            var rule = new PacketRule(PacketHook.TranslateArriving, new PacketAction.Redirect([new PacketTarget(uplink, 0, 1)]))
            {
                Protocol = port.Protocol,
                Port = port.Port,
                Destination = port.HostAddress is { } address ? SandboxRules.SingleAddress(address) : null,
                IsDestinationLocal = true,
            };
            yield return rule;
            yield return rule with
            {
                Hook = PacketHook.TranslateLocal,
            };
        }
    }

    /// <summary>The second step with IPVS: gets the rules that mark the packets for <see cref="BalanceWithIpvs"/>.</summary>
    public static IEnumerable<PacketRule> MarkForIpvs(OverlayNetwork network) => network.Ports.Select(port => Mark(network, port));

    /// <summary>The second step with IPVS: gets the services and their destinations.</summary>
    public static IEnumerable<KernelEntry> BalanceWithIpvs(OverlayNetwork network, AddressFamily family, HostPlan host) =>
        network.Ports.SelectMany(port =>
        {
            OverlayService service = ServiceOf(network, port);

            // With persistence, IPVS uses the port of the destination only for services by address (ip_vs_sched_persist in ip_vs_core.c).
            IpvsServiceKey key =
                service.Persistence > TimeSpan.Zero
                    ? IpvsServiceKey.ByAddress(
                        port.Protocol,
                        host.GetUplinkAddresses(network, family == AddressFamily.InterNetworkV6).There,
                        port.Port
                    )
                    : IpvsServiceKey.ByMark(MarkOf(port), family);
            return OverlayPlan.IpvsEntries(service, key, port.TargetPort, isDirect: false);
        });

    /// <summary>The second step without IPVS: gets the rules that select a task.</summary>
    public static IEnumerable<PacketRule> BalanceWithRules(OverlayNetwork network, AddressFamily family)
    {
        foreach (PublishedPort port in network.Ports)
        {
            if (SandboxRules.RedirectTo(ServiceOf(network, port), family, port.TargetPort) is { } redirect)
            {
                PacketRule mark = Mark(network, port);
                if (port.IsLocal || port.IsTranslated)
                {
                    yield return mark;
                }

                yield return mark with
                {
                    Hook = PacketHook.TranslateArriving,
                    Action = redirect,
                };
            }
        }
    }

    public static uint MarkOf(PublishedPort port)
    {
        uint protocol = port.Protocol switch
        {
            IpvsProtocol.Tcp => 1,
            IpvsProtocol.Udp => 2,
            _ => 3,
        };
        return (port.IsLocal ? LocalMark : MeshMark) | protocol << 16 | port.Port;
    }

    private static PacketRule Mark(OverlayNetwork network, PublishedPort port) =>
        new(PacketHook.MarkArriving, new PacketAction.SetMark(MarkOf(port)))
        {
            In = OverlayPlan.UplinkOf(network),
            Protocol = port.Protocol,
            Port = port.Port,
        };

    // If only tasks on this host can get connections, the other tasks are removed from the service.
    private static OverlayService ServiceOf(OverlayNetwork network, PublishedPort port)
    {
        OverlayService service = network.Services.First(s => s.Name == port.Service);
        if (!port.IsLocal)
        {
            return service;
        }

        return service with
        {
            Backends = [.. service.Backends.Where(b => network.Endpoints.Any(e => b.Addresses.Any(e.Addresses.Contains)))],
        };
    }
}
