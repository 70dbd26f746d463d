// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.NetworkInformation;
using Swarm.Networking.Firewall;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Links;

namespace Swarm.Networking.State;

/// <summary>
/// One object in a network namespace of the kernel, for example a link or a route. The desired state is a list of entries, and so is the
/// current state. Links are identified by name, not by index, because the kernel selects the index.
/// </summary>
internal abstract record KernelEntry
{
    /// <summary>
    /// Identifies the object in its namespace. Two entries with the same key are the same object, possibly with different settings.
    /// </summary>
    public abstract object Key { get; }

    /// <summary>The order of changes. Entries with a lower number are added first and removed last.</summary>
    public abstract int Order { get; }

    /// <summary>
    /// The key of the parent entry. If the parent is removed, the kernel also removes this entry. Null if there is no parent.
    /// </summary>
    public virtual object? Parent => null;
}

/// <summary>A link.</summary>
/// <param name="Kind">The name of its type in the kernel.</param>
/// <param name="Mtu">The largest packet in bytes.</param>
/// <param name="Address">The link address. Null matches any address.</param>
/// <param name="Master">The name of the bridge if the link is a port of a bridge. Otherwise "".</param>
internal sealed record LinkEntry(string Name, string Kind, int Mtu, PhysicalAddress? Address, string Master) : KernelEntry
{
    /// <summary>
    /// The settings that create the link. Null for the second end of a pair, because it is created together with the first end.
    /// </summary>
    public LinkKind? Definition { get; init; }

    /// <summary>For the first end of a pair: the file of the namespace that gets the second end.</summary>
    public string PeerNamespace { get; init; } = "";

    /// <summary>
    /// For the first end of a pair: whether another program uses the second end. Then it does not belong to the owner, and is never
    /// changed.
    /// </summary>
    public bool HasExternalPeer { get; init; }

    /// <summary>For the second end of a pair: the namespace and the name of the first end.</summary>
    public (string Namespace, string Name) FirstEnd { get; init; }

    /// <summary>For a tunnel: its settings. If they change, the link must be created again.</summary>
    public VxlanLink? Tunnel { get; init; }

    /// <summary>
    /// Whether the link is created in the host's namespace and then moved. The UDP socket of a tunnel stays in the host's namespace.
    /// </summary>
    public bool IsCreatedInHost { get; init; }

    /// <summary>Whether the link is enabled.</summary>
    public bool IsUp { get; init; } = true;

    public override object Key => (nameof(LinkEntry), Name);

    public override int Order => Master.Length > 0 ? 1 : 0;

    // The settings for creation are not compared, because they cannot be read from the kernel. An address of null matches any address.
    public bool Equals(LinkEntry? other) =>
        other is not null
        && Name == other.Name
        && IsCompatible(other)
        && Mtu == other.Mtu
        && Master == other.Master
        && IsUp == other.IsUp
        && (Address is null || other.Address is null || Address.Equals(other.Address));

    /// <summary>Whether this link can get the settings of the other link. Otherwise the link must be created again.</summary>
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

    /// <summary>Whether the value is a minimum. Higher values are also accepted.</summary>
    public bool IsMinimum { get; init; }

    /// <summary>Whether to write the setting after the packet filter rules.</summary>
    public bool IsAfterRules { get; init; }

    public override object Key => (nameof(SettingEntry), Path);

    // Some settings exist only after IPVS was used in the namespace.
    public override int Order => IsAfterRules ? 8 : 6;

    public override string ToString() => $"setting {Path} = {Value}";
}

/// <summary>An address of a link.</summary>
/// <param name="Link">The name of the link.</param>
/// <param name="PrefixLength">The number of leading bits that belong to the network.</param>
internal sealed record AddressEntry(string Link, IPAddress Address, int PrefixLength) : KernelEntry
{
    public override object Key => (nameof(AddressEntry), Link, Address, PrefixLength);

    public override int Order => 2;

    public override object? Parent => (nameof(LinkEntry), Link);

    public override string ToString() => $"address {Address}/{PrefixLength} of {Link}";
}

/// <summary>A route.</summary>
/// <param name="Gateway">The next router.</param>
/// <param name="Link">The name of the link.</param>
internal sealed record RouteEntry(IPNetwork Destination, IPAddress Gateway, string Link) : KernelEntry
{
    public override object Key => (nameof(RouteEntry), Destination, Gateway, Link);

    public override int Order => 3;

    public override object? Parent => (nameof(LinkEntry), Link);

    public override string ToString() => $"route {Destination} via {Gateway} on {Link}";
}

/// <summary>The link address of an IP address at the other end of a tunnel.</summary>
/// <param name="Link">The name of the tunnel's link.</param>
internal sealed record NeighbourEntry(string Link, IPAddress Address, PhysicalAddress LinkAddress) : KernelEntry
{
    public override object Key => (nameof(NeighbourEntry), Link, Address);

    public override int Order => 3;

    public override object? Parent => (nameof(LinkEntry), Link);

    public override string ToString() => $"neighbour {Address} at {LinkAddress} on {Link}";
}

/// <summary>The host that has a link address at the other end of a tunnel.</summary>
/// <param name="Link">The name of the tunnel's link.</param>
/// <param name="Remote">The address of the host.</param>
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

/// <summary>A destination of an IPVS service.</summary>
internal sealed record DestinationEntry(IpvsServiceKey Service, IpvsDestination Destination) : KernelEntry
{
    public override object Key => (Service, Destination.Address, Destination.Port);

    public override int Order => 5;

    public override object? Parent => Service;

    public override string ToString() =>
        $"IPVS destination {new IPEndPoint(Destination.Address, Destination.Port)} of {Service} ({Destination.Forwarding}, weight {Destination.Weight})";
}

/// <summary>The time after which IPVS deletes TCP connections without packets.</summary>
/// <param name="Tcp">The time, in whole seconds.</param>
internal sealed record IpvsTimeoutEntry(TimeSpan Tcp) : KernelEntry
{
    public override object Key => nameof(IpvsTimeoutEntry);

    public override int Order => 4;

    public override string ToString() => $"IPVS timeout for TCP: {Tcp.TotalSeconds} s";
}

/// <summary>
/// A task that gets connections from packet filter rules instead of IPVS. When this entry is removed, its tracked UDP connections
/// and its connections without a reply are deleted. Otherwise clients would continue to send packets there.
/// </summary>
internal sealed record BackendEntry(string Service, IPAddress Address) : KernelEntry
{
    public override object Key => (nameof(BackendEntry), Service, Address);

    public override int Order => 8;

    public override string ToString() => $"backend {Address}";
}

/// <summary>All packet filter rules of one owner for one address family.</summary>
internal sealed record RulesEntry(bool IsIPv6, IReadOnlyList<PacketRule> Rules) : KernelEntry
{
    public override object Key => (nameof(RulesEntry), IsIPv6);

    public override int Order => 7;

    public bool Equals(RulesEntry? other) => other is not null && IsIPv6 == other.IsIPv6 && Rules.SequenceEqual(other.Rules);

    public override int GetHashCode() => Rules.Count;

    /// <summary>
    /// Represents rules in the kernel that do not match the desired rules. Another program or an earlier run of this program created them.
    /// </summary>
    public static RulesEntry Unknown(bool isIPv6) =>
        new(isIPv6, [new PacketRule(PacketHook.Input, new PacketAction.SetMark(uint.MaxValue))]);

    public override string ToString() => $"{(Equals(Unknown(IsIPv6)) ? "other" : Rules.Count)} rules for IPv{(IsIPv6 ? 6 : 4)}";
}

/// <summary>All rules of one owner for frames at single links. They need nftables.</summary>
/// <param name="Chains">The chains. The hook of each chain has a link.</param>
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
