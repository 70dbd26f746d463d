// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Ipvs;
using Swarm.Networking.State;

namespace Swarm.Networking.Overlays;

/// <summary>Validates a desired state before it is applied.</summary>
internal static class HostNetworksValidator
{
    /// <summary>Throws if the desired state is invalid.</summary>
    /// <exception cref="ArgumentException">The desired state is invalid. The message has one line for each problem.</exception>
    public static void ThrowIfInvalid(HostNetworks desired)
    {
        ArgumentNullException.ThrowIfNull(desired);
        string[] problem = [.. Find(desired)];
        if (problem.Length > 0)
        {
            throw new ArgumentException(string.Join(Environment.NewLine, problem), nameof(desired));
        }
    }

    private static IEnumerable<string> Find(HostNetworks desired)
    {
        if (
            desired.Owner.Length is 0 or > 8
            || !char.IsAsciiLetterLower(desired.Owner[0])
            || !desired.Owner.All(static c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c))
        )
        {
            yield return $"Owner '{desired.Owner}': use up to 8 lower-case letters and digits, starting with a letter.";
        }

        if (desired.Uplinks.BaseAddress.AddressFamily != AddressFamily.InterNetwork || desired.Uplinks.PrefixLength > 24)
        {
            yield return $"Uplinks {desired.Uplinks}: use an IPv4 network with at least 256 addresses, for example 172.29.240.0/20.";
        }

        foreach (string duplicate in FindDuplicates(desired.Networks, static n => $"{n.Id}"))
        {
            yield return $"Two networks have the number {duplicate}. Network numbers must be unique.";
        }

        if (desired.Keys.Count == 0 && desired.Networks.FirstOrDefault(static n => n.IsEncrypted) is { } encrypted)
        {
            yield return $"Network {encrypted.Name} is encrypted, but there are no Keys. Add a key.";
        }

        if (desired.Keys.Any(static k => k.Value.Length is not (16 or 24 or 32)))
        {
            yield return "Keys: each key must be 16, 24 or 32 random bytes.";
        }

        foreach (string duplicate in FindDuplicates(desired.Keys, static k => $"{k.Tag}"))
        {
            yield return $"Keys: two keys have the tag {duplicate}. Use different tags.";
        }

        IEnumerable<OverlayPeer> peersOfOtherFamily = desired
            .Networks.SelectMany(static n => n.Peers)
            .Where(p => p.Host.AddressFamily != desired.Address.AddressFamily);
        foreach (OverlayPeer peer in peersOfOtherFamily)
        {
            yield return $"A peer has the address {peer.Host}, but this host has {desired.Address}: use the same address family on all hosts.";
        }

        (string Network, OverlayEndpoint Task)[] tasks = [.. desired.Networks.SelectMany(static n => n.Endpoints.Select(e => (n.Name, e)))];
        IEnumerable<string> duplicateLinks = FindDuplicates(tasks, static t =>
            $"{t.Task.Interface} of {(t.Task.IsExternal ? "the host" : t.Task.Namespace)}"
        );
        foreach (string duplicate in duplicateLinks)
        {
            yield return $"Two networks use the link {duplicate}: set a different Interface for the task in one of them.";
        }

        string own = ManagedNamespaces.PrefixOf(desired.Owner);
        IEnumerable<(string Network, OverlayEndpoint Task)> withoutOwnNamespace = tasks.Where(t =>
            (t.Task.Namespace.Length == 0 && !t.Task.IsExternal) || t.Task.Namespace.StartsWith(own, StringComparison.Ordinal)
        );
        foreach ((_, OverlayEndpoint task) in withoutOwnNamespace)
        {
            yield return $"The task {task.Name} needs its own network namespace, with a name that does not start with {own}.";
        }

        OverlayNetwork[] linked = [.. desired.Networks.Where(static n => n.IsLinkedToHost)];
        foreach (string slot in FindDuplicates(linked, n => $"{n.GetUplinkSlot(desired.Uplinks)}"))
        {
            yield return $"Two networks have the same position {slot} in Uplinks {desired.Uplinks}: use a larger range, or other network numbers.";
        }

        PublishedPort[] ports = [.. desired.Networks.SelectMany(static n => n.Ports)];
        foreach (string port in FindDuplicates(ports, static p => $"{p.Port}/{p.Protocol.ToString().ToLowerInvariant()}"))
        {
            yield return $"Port {port} is published twice. Publish a different port.";
        }

        foreach (string problem in desired.Networks.SelectMany(n => Find(n, desired.Address)))
        {
            yield return problem;
        }
    }

    private static IEnumerable<string> Find(OverlayNetwork network, IPAddress host)
    {
        string at = $"Network {network.Name}:";
        if (network.Name.Length is 0 or > 200 || !network.Name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '_' or '.' or '-'))
        {
            yield return $"Network '{network.Name}': use only letters, digits, _, . and - in the name.";
        }

        if (network.Id is 0 or > 0xffffff)
        {
            yield return $"{at} its number is {network.Id}. Use a number from 1 to 16777215.";
        }

        if (network.Mtu is < 576 or > 65485)
        {
            yield return $"{at} its MTU is {network.Mtu}. Use a value from 576 to 65485.";
        }

        if (network.Subnets.Any(static s => s.BaseAddress.AddressFamily == AddressFamily.InterNetworkV6) && network.LinkMtuFor(host) < 1280)
        {
            yield return $"{at} its MTU leaves {network.LinkMtuFor(host)} bytes for each packet, but IPv6 needs 1280. Use a larger MTU.";
        }

        if (
            network.Subnets.Count is 0 or > 2
            || network.Subnets.DistinctBy(static s => s.BaseAddress.AddressFamily).Count() != network.Subnets.Count
        )
        {
            yield return $"{at} set Subnets to one IPv4 range, one IPv6 range, or one of each.";
            yield break;
        }

        if (
            network.BalancerAddresses.Count != network.Subnets.Count
            || network.Subnets.Any(s => !network.BalancerAddresses.Any(s.Contains))
        )
        {
            yield return $"{at} this host's load balancer needs one address in each of the ranges {string.Join(", ", network.Subnets)}.";
        }

        var all = new List<(string Whose, IPAddress Address)>();
        all.AddRange(network.BalancerAddresses.Select(static a => ("the balancer", a)));
        all.AddRange(network.Endpoints.SelectMany(static e => e.Addresses.Select(a => ($"the task {e.Name}", a))));
        all.AddRange(network.Peers.SelectMany(static p => p.Addresses.Select(a => ($"a peer at {p.Host}", a))));
        all.AddRange(network.Services.SelectMany(static s => s.VirtualAddresses.Select(a => ($"the service {s.Name}", a))));
        foreach ((string whose, IPAddress address) in all.Where(a => !network.Subnets.Any(s => s.Contains(a.Address))))
        {
            yield return $"{at} {address} of {whose} is not in {string.Join(", ", network.Subnets)}.";
        }

        IEnumerable<IGrouping<IPAddress, (string Whose, IPAddress)>> sharedAddresses = all.GroupBy(static a => a.Address)
            .Where(static g => g.Count() > 1);
        foreach (IGrouping<IPAddress, (string Whose, IPAddress)> shared in sharedAddresses)
        {
            yield return $"{at} {shared.Key} belongs to {string.Join(" and ", shared.Select(static s => s.Whose))}.";
        }

        IEnumerable<OverlayEndpoint> invalidEndpoints = network.Endpoints.Where(static e =>
            e.Addresses.Count == 0 || e.Interface == "lo" || e.Interface?.Length is 0 or > 15
        );
        foreach (OverlayEndpoint endpoint in invalidEndpoints)
        {
            yield return $"{at} the task {endpoint.Name} needs an address, and an Interface with a name of up to 15 characters that is not lo.";
        }

        foreach (OverlayPeer peer in network.Peers.Where(static p => p.Addresses.Count == 0))
        {
            yield return $"{at} a peer at {peer.Host} needs an address.";
        }

        // MAC addresses and firewall marks use only the last 32 bits of an IPv6 address, so they can collide.
        IReadOnlyList<IPAddress>[] links =
        [
            .. network.Endpoints.Select(static e => e.Addresses),
            .. network.Peers.Select(static p => p.Addresses),
        ];
        IPAddress[] marked = [.. network.Services.SelectMany(static s => s.VirtualAddresses)];
        IReadOnlyList<IPAddress>[] linksWithAddress = [.. links.Where(static l => l.Count > 0)];
        IEnumerable<string> duplicateLinks = FindDuplicates(linksWithAddress, static l => $"link address {OverlayPlan.LinkAddressOf(l)}");
        IEnumerable<string> duplicateMarks = FindDuplicates(marked, static a => $"mark {OverlayPlan.MarkOf(a):x} ({a.AddressFamily})");
        foreach (string shared in duplicateLinks.Concat(duplicateMarks))
        {
            yield return $"{at} two addresses map to the same {shared}: use IPv6 addresses that differ in their last 32 bits.";
        }

        foreach (string name in FindDuplicates(network.Services, static s => s.Name))
        {
            yield return $"{at} two services have the name {name}. Use different names.";
        }

        IEnumerable<OverlayBackend> withInvalidWeight = network
            .Services.SelectMany(static s => s.Backends)
            .Where(static b => b.Weight is < 0 or > 65535);
        foreach (OverlayBackend backend in withInvalidWeight)
        {
            yield return $"{at} the weight of {backend.Name} is {backend.Weight}. Use a value from 0 to 65535.";
        }

        IEnumerable<OverlayService> withInvalidPersistence = network.Services.Where(static s =>
            s.Persistence < TimeSpan.Zero || s.Persistence.Ticks % TimeSpan.TicksPerSecond > 0 || s.Persistence.TotalDays > 1
        );
        foreach (OverlayService service in withInvalidPersistence)
        {
            yield return $"{at} the persistence of {service.Name} is {service.Persistence}. Use whole seconds, up to 1 day.";
        }

        foreach (PublishedPort port in network.Ports)
        {
            if (network.Services.All(s => s.Name != port.Service))
            {
                yield return $"{at} port {port.Port} targets service {port.Service}, which does not exist in this network.";
            }

            if (port.Port == 0 || port.TargetPort == 0 || port.Protocol is not (IpvsProtocol.Tcp or IpvsProtocol.Udp or IpvsProtocol.Sctp))
            {
                yield return $"{at} a published port needs a protocol (TCP, UDP or SCTP) and two ports from 1 to 65535.";
            }

            if (port.HostAddress is { } address && (address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any)))
            {
                yield return $"{at} port {port.Port} is published on {address}. To publish it on all host addresses, set HostAddress to null.";
            }
        }
    }

    private static IEnumerable<string> FindDuplicates<T>(IReadOnlyList<T> items, Func<T, string> key) =>
        items.GroupBy(key, StringComparer.Ordinal).Where(static g => g.Count() > 1).Select(static g => g.Key);
}
