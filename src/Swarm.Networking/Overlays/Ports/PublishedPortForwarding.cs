// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Ipvs;
using Swarm.Networking.State;

namespace Swarm.Networking.Overlays;

/// <summary>
/// Computes the entries that forward published ports to tasks in two steps. First, the host redirects a connection to the same port in the
/// network's namespace. There, IPVS or firewall rules select a task. Performs no I/O.
/// </summary>
internal static class PublishedPortForwarding
{
    // A published port's mark encodes its kind, protocol and port. Virtual IP marks are always higher.
    public const uint MeshMark = 0x00400000;
    public const uint LocalMark = 0x00800000;
    public const uint MarkKinds = 0xffc00000;

    /// <summary>Gets the host rules that redirect published ports into the network's namespace.</summary>
    /// <param name="uplink">The uplink address inside the network's namespace.</param>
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

    /// <summary>Gets the rules that mark packets for <see cref="BalanceWithIpvs"/>.</summary>
    public static IEnumerable<PacketRule> MarkForIpvs(OverlayNetwork network) => network.Ports.Select(port => Mark(network, port));

    /// <summary>Gets the IPVS services and destinations for the published ports.</summary>
    public static IEnumerable<KernelEntry> BalanceWithIpvs(OverlayNetwork network, AddressFamily family, HostPlan host) =>
        network.Ports.SelectMany(port =>
        {
            OverlayService service = ServiceOf(network, port);

            // With persistence, IPVS honors the destination's port only for address-based services (ip_vs_sched_persist in ip_vs_core.c).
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

    /// <summary>Gets the rules that select a task when IPVS is not in use.</summary>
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

    // For a local-only port, filters out backends on other hosts.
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
