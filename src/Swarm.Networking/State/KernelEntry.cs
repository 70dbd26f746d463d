// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.NetworkInformation;
using Swarm.Networking.Firewall;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Links;

namespace Swarm.Networking.State;

/// <summary>
/// A kernel object in a network namespace, such as a link or route. Both desired and current state are lists of entries. Links are
/// identified by name because their indexes are assigned by the kernel.
/// </summary>
internal abstract record KernelEntry
{
    /// <summary>
    /// Identifies the object in its namespace. Two entries with the same key are the same object, possibly with different settings.
    /// </summary>
    public abstract object Key { get; }

    /// <summary>The dependency order. Entries with lower values are added first and removed last.</summary>
    public abstract int Order { get; }

    /// <summary>The parent entry's key, or null if there is none. The kernel removes an entry along with its parent.</summary>
    public virtual object? Parent => null;
}

/// <summary>A link.</summary>
/// <param name="Kind">The kernel's name for the link type.</param>
/// <param name="Mtu">The MTU in bytes.</param>
/// <param name="Address">The MAC address, or null to match any.</param>
/// <param name="Master">The bridge that the link is attached to, or an empty string if none.</param>
internal sealed record LinkEntry(string Name, string Kind, int Mtu, PhysicalAddress? Address, string Master) : KernelEntry
{
    /// <summary>The settings used to create the link, or null for a veth peer, which is created along with the first end.</summary>
    public LinkKind? Definition { get; init; }

    /// <summary>For the first end of a veth pair, the name or path of the peer's namespace.</summary>
    public string PeerNamespace { get; init; } = "";

    /// <summary>For the first end of a veth pair, whether the peer is managed externally and must never be modified.</summary>
    public bool HasExternalPeer { get; init; }

    /// <summary>For a veth peer, the namespace and name of the first end.</summary>
    public (string Namespace, string Name) FirstEnd { get; init; }

    /// <summary>The VXLAN settings, if this is a tunnel. Changing them requires recreating the link.</summary>
    public VxlanLink? Tunnel { get; init; }

    /// <summary>Whether the link is created from the host namespace, which keeps a tunnel's UDP socket there.</summary>
    public bool IsCreatedInHost { get; init; }

    /// <summary>Whether the link is administratively up.</summary>
    public bool IsUp { get; init; } = true;

    public override object Key => (nameof(LinkEntry), Name);

    public override int Order => Master.Length > 0 ? 1 : 0;

    // Ignores creation-only settings, which cannot be read back from the kernel. A null address matches any address.
    public bool Equals(LinkEntry? other) =>
        other is not null
        && Name == other.Name
        && IsCompatible(other)
        && Mtu == other.Mtu
        && Master == other.Master
        && IsUp == other.IsUp
        && (Address is null || other.Address is null || Address.Equals(other.Address));

    /// <summary>Whether this link can be updated in place to match the other, rather than recreated.</summary>
    public bool IsCompatible(LinkEntry other) => Kind == other.Kind && Tunnel == other.Tunnel;

    public override int GetHashCode() => Mtu;

    public override string ToString()
    {
        string master = Master.Length > 0 ? $", port of {Master}" : "";
        string down = IsUp ? "" : ", down";
        return $"link {Name} ({Kind}, MTU {Mtu}{master}{down})";
    }
}

/// <summary>A setting in <c>/proc/sys</c>.</summary>
/// <param name="Path">The path, for example <c>net/ipv4/ip_forward</c>.</param>
internal sealed record SettingEntry(string Path, string Value) : KernelEntry
{
    /// <summary>Whether to ignore the setting if the kernel does not have it.</summary>
    public bool IsOptional { get; init; }

    /// <summary>Whether the value is a lower bound rather than an exact value.</summary>
    public bool IsMinimum { get; init; }

    /// <summary>Whether to write the setting after the packet filter rules.</summary>
    public bool IsAfterRules { get; init; }

    public override object Key => (nameof(SettingEntry), Path);

    // Ordered after IPVS, because some sysctls appear only once it has been used in the namespace.
    public override int Order => IsAfterRules ? 8 : 6;

    public override string ToString() => $"setting {Path} = {Value}";
}

/// <summary>An IP address assigned to a link.</summary>
/// <param name="Link">The name of the link.</param>
/// <param name="PrefixLength">The network prefix length in bits.</param>
internal sealed record AddressEntry(string Link, IPAddress Address, int PrefixLength) : KernelEntry
{
    public override object Key => (nameof(AddressEntry), Link, Address, PrefixLength);

    public override int Order => 2;

    public override object? Parent => (nameof(LinkEntry), Link);

    public override string ToString() => $"address {Address}/{PrefixLength} of {Link}";
}

/// <summary>A route.</summary>
/// <param name="Gateway">The next hop.</param>
/// <param name="Link">The name of the link.</param>
internal sealed record RouteEntry(IPNetwork Destination, IPAddress Gateway, string Link) : KernelEntry
{
    public override object Key => (nameof(RouteEntry), Destination, Gateway, Link);

    public override int Order => 3;

    public override object? Parent => (nameof(LinkEntry), Link);

    public override string ToString() => $"route {Destination} via {Gateway} on {Link}";
}

/// <summary>Maps an IP address on the far side of a tunnel to its MAC address.</summary>
/// <param name="Link">The tunnel interface name.</param>
internal sealed record NeighborEntry(string Link, IPAddress Address, PhysicalAddress LinkAddress) : KernelEntry
{
    public override object Key => (nameof(NeighborEntry), Link, Address);

    public override int Order => 3;

    public override object? Parent => (nameof(LinkEntry), Link);

    public override string ToString() => $"neighbor {Address} at {LinkAddress} on {Link}";
}

/// <summary>Maps a MAC address on the far side of a tunnel to its host.</summary>
/// <param name="Link">The tunnel interface name.</param>
/// <param name="Remote">The remote host's address.</param>
internal sealed record ForwardingEntry(string Link, PhysicalAddress LinkAddress, IPAddress Remote) : KernelEntry
{
    public override object Key => (nameof(ForwardingEntry), Link, LinkAddress);

    public override int Order => 3;

    public override object? Parent => (nameof(LinkEntry), Link);

    public override string ToString() => $"forwarding entry {LinkAddress} to {Remote} on {Link}";
}

/// <summary>An IPVS service.</summary>
internal sealed record ServiceEntry(IpvsService Service) : KernelEntry
{
    public override object Key => Service.Key;

    public override int Order => 4;

    public override string ToString() => $"IPVS service {Service.Key} ({Service.Scheduler})";
}

/// <summary>An IPVS destination (real server).</summary>
internal sealed record DestinationEntry(IpvsServiceKey Service, IpvsDestination Destination) : KernelEntry
{
    public override object Key => (Service, Destination.Address, Destination.Port);

    public override int Order => 5;

    public override object? Parent => Service;

    public override string ToString() =>
        $"IPVS destination {new IPEndPoint(Destination.Address, Destination.Port)} of {Service} ({Destination.Forwarding}, weight {Destination.Weight})";
}

/// <summary>The IPVS idle timeout for TCP connections.</summary>
/// <param name="Tcp">The timeout, in whole seconds.</param>
internal sealed record IpvsTimeoutEntry(TimeSpan Tcp) : KernelEntry
{
    public override object Key => nameof(IpvsTimeoutEntry);

    public override int Order => 4;

    public override string ToString() => $"IPVS timeout for TCP: {Tcp.TotalSeconds} s";
}

/// <summary>
/// A task that is load-balanced by firewall rules instead of IPVS. Removing this entry deletes the task's UDP and unreplied conntrack
/// entries, so that traffic stops going to it.
/// </summary>
internal sealed record BackendEntry(string Service, IPAddress Address) : KernelEntry
{
    public override object Key => (nameof(BackendEntry), Service, Address);

    public override int Order => 8;

    public override string ToString() => $"backend {Address}";
}

/// <summary>An owner's firewall rules for one address family.</summary>
internal sealed record RulesEntry(bool IsIPv6, IReadOnlyList<PacketRule> Rules) : KernelEntry
{
    public override object Key => (nameof(RulesEntry), IsIPv6);

    public override int Order => 7;

    public bool Equals(RulesEntry? other) => other is not null && IsIPv6 == other.IsIPv6 && Rules.SequenceEqual(other.Rules);

    public override int GetHashCode() => Rules.Count;

    /// <summary>A placeholder for kernel rules that differ from the desired ones, left by other software or a previous run.</summary>
    public static RulesEntry Unknown(bool isIPv6) =>
        new(isIPv6, [new PacketRule(PacketHook.Input, new PacketAction.SetMark(uint.MaxValue))]);

    public override string ToString() => $"{(Equals(Unknown(IsIPv6)) ? "other" : Rules.Count)} rules for IPv{(IsIPv6 ? 6 : 4)}";
}

/// <summary>An owner's per-link frame (netdev) rules. Requires nftables.</summary>
/// <param name="Chains">The chains, each hooked to a link.</param>
/// <param name="Links">The names of all links that the chains use.</param>
internal sealed record FrameRulesEntry(IReadOnlyList<NftChain> Chains, IReadOnlyList<string> Links) : KernelEntry
{
    /// <summary>Represents rules in the kernel that do not match the desired rules.</summary>
    public static FrameRulesEntry Unknown { get; } = new([], []);

    public override object Key => nameof(FrameRulesEntry);

    public override int Order => 7;

    public NftTable ToTable(string name) => new(NftFamily.Both, name, Chains) { IsForFrames = true };

    public bool Equals(FrameRulesEntry? other) =>
        other is not null
        && Chains.Select(static c => c.Hook).SequenceEqual(other.Chains.Select(static c => c.Hook))
        && Chains.SelectMany(static c => c.Rules).SequenceEqual(other.Chains.SelectMany(static c => c.Rules));

    public override int GetHashCode() => Chains.Count;

    public override string ToString() => $"{(Chains.Count == 0 ? "other" : Chains.Sum(static c => c.Rules.Count))} rules for frames";
}
