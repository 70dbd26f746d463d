// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using Swarm.Networking.Links;
using Swarm.Networking.State;

namespace Swarm.Networking.Overlays;

/// <summary>
/// Computes the desired state of the host namespace: a veth pair and published port rules for each connected network. Performs no I/O.
/// </summary>
/// <param name="desired">The desired state.</param>
/// <param name="isRestricted">
/// Whether forwarding is restricted to the owner's networks, per address family. See <see cref="IpForwardSetting"/>.
/// </param>
/// <param name="idleTimeout">The TCP idle timeout, or zero to keep the kernel's setting.</param>
internal sealed class HostPlan(HostNetworks desired, (bool IPv4, bool IPv6) isRestricted, TimeSpan idleTimeout)
{
    private const int UplinkMtu = 1500;

    private static readonly PacketRule DropOthers = new(PacketHook.ForwardLast, new PacketAction.Drop())
    {
        Mark = (0, PacketAction.ForwardedMark, false),
    };

    private readonly List<KernelEntry> _links = [];
    private readonly List<PacketRule>[] _rules =
    [
        [],
        [],
    ];

    /// <summary>The host namespace entries for all networks connected so far.</summary>
    internal IEnumerable<KernelEntry> Entries
    {
        get
        {
            foreach (KernelEntry link in _links.DistinctBy(static l => l.Key))
            {
                yield return link;
            }

            // All namespaces share the kernel's neighbor table, whose default size is only enough for a few dozen tasks (see arp(7)).
            foreach (string family in desired.Networks.Count > 0 ? (string[])["ipv4", "ipv6"] : [])
            {
                foreach ((int number, int entries) in ((int, int)[])[(1, 8192), (2, 49152), (3, 65536)])
                {
                    yield return new SettingEntry($"net/{family}/neigh/default/gc_thresh{number}", $"{entries}")
                    {
                        IsOptional = true,
                        IsMinimum = true,
                    };
                }
            }

            for (int family = 0; family < 2; family++)
            {
                if (_rules[family].Count > 0)
                {
                    bool isGuarded = family == 1 ? isRestricted.IPv6 : isRestricted.IPv4;
                    yield return new RulesEntry(family == 1, isGuarded ? [.. _rules[family], DropOthers] : _rules[family]);
                }
            }
        }
    }

    /// <summary>Connects a network to the host, if the network has an uplink or published ports.</summary>
    /// <returns>The entries for the network's namespace.</returns>
    internal IEnumerable<KernelEntry> Connect(OverlayNetwork network)
    {
        if (!network.IsLinkedToHost)
        {
            yield break;
        }

        // The owner plus the VNI in hex always fits the 15-character limit on link names.
        string name = string.Create(CultureInfo.InvariantCulture, $"{desired.Owner}-{network.Id:x}");
        _links.Add(
            new LinkEntry(name, "veth", UplinkMtu, null, "")
            {
                FirstEnd = (OverlayPlan.SandboxOf(desired.Owner, network), OverlayPlan.UplinkOf(network)),
            }
        );
        yield return new LinkEntry(OverlayPlan.UplinkOf(network), "veth", UplinkMtu, null, "") { Definition = new VethLink(name) };
        foreach (IPAddress balancer in network.BalancerAddresses)
        {
            bool isIPv6 = balancer.AddressFamily == AddressFamily.InterNetworkV6;
            (IPNetwork range, IPAddress here, IPAddress there) = GetUplinkAddresses(network, isIPv6);
            _links.Add(new AddressEntry(name, here, range.PrefixLength));
            _links.Add(new SettingEntry(IpForwardSetting.PathOf(isIPv6), "1") { IsAfterRules = true });
            _links.AddRange(OverlayPlan.GetTrackingTimeout(idleTimeout));
            if (!isIPv6)
            {
                // Without this setting, the kernel drops packets from 127.0.0.1 to a published port.
                _links.Add(new SettingEntry($"net/ipv4/conf/{name}/route_localnet", "1"));
            }

            _rules[isIPv6 ? 1 : 0].AddRange([.. PublishedPortForwarding.RedirectToNetwork(network, there), .. UplinkRules(name, range)]);
            yield return new AddressEntry(OverlayPlan.UplinkOf(network), there, range.PrefixLength);
            yield return new RouteEntry(SandboxRules.DefaultDestination(here), here, OverlayPlan.UplinkOf(network));
        }
    }

    private static IEnumerable<PacketRule> UplinkRules(string link, IPNetwork range)
    {
        // Preserve the client's address unless replies could not be routed back. Masquerade only traffic from the host itself, from tasks
        // to their own host's ports (hairpin), and from tasks to other networks.
        var masquerade = new PacketRule(PacketHook.TranslateLeaving, new PacketAction.TranslateSource(null)) { Out = link };
        yield return masquerade with
        {
            IsSourceLocal = true,
        };
        yield return masquerade with
        {
            Source = range,
        };
        yield return masquerade with
        {
            Source = range,
            IsOutNegated = true,
        };

        var accept = new PacketRule(PacketHook.Forward, new PacketAction.AcceptForwarded());
        yield return accept with
        {
            In = link,
        };
        yield return accept with
        {
            Out = link,
            IsTranslated = true,
        };

        // A neighbor could route packets straight to the uplink, avoiding any rule that names the host's address.
        yield return new PacketRule(PacketHook.Forward, new PacketAction.Drop()) { Out = link, IsNew = true };
        yield return accept with
        {
            Out = link,
        };
    }

    /// <summary>Gets a network's four-address uplink subnet, along with the addresses of its host end and its sandbox end.</summary>
    internal (IPNetwork Range, IPAddress Here, IPAddress There) GetUplinkAddresses(OverlayNetwork network, bool isIPv6)
    {
        byte[] first = isIPv6
            ? [0xfd, .. SHA256.HashData(Encoding.UTF8.GetBytes(desired.Owner)).AsSpan(0, 5), 0, 0, 0, 0, 0, 0, 0, 0, 0, 0]
            : desired.Uplinks.BaseAddress.GetAddressBytes();
        uint slot = network.GetUplinkSlot(desired.Uplinks) * 4;
        first[^1] |= (byte)slot;
        first[^2] |= (byte)(slot >> 8);
        first[^3] |= (byte)(slot >> 16);
        IPAddress At(int offset) => new([.. first[..^1], (byte)(first[^1] + offset)]);
        return (new IPNetwork(At(0), isIPv6 ? 126 : 30), At(1), At(2));
    }
}
