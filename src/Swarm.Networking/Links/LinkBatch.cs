// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.NetworkInformation;
using Swarm.Networking.Internal;
using Swarm.Networking.Netlink;
using static Swarm.Networking.Links.LinkWire;

namespace Swarm.Networking.Links;

/// <summary>
/// A set of link, address, route and neighbor changes that <see cref="LinkClient.Apply(LinkBatch)"/> sends together. Batches are not
/// transactional: the kernel applies changes in order and continues past failures. Not thread-safe.
/// </summary>
internal sealed class LinkBatch
{
    private const NetlinkFlags New = NetlinkFlags.Create | NetlinkFlags.Exclusive;
    private const NetlinkFlags Put = NetlinkFlags.Create | NetlinkFlags.Replace;
    private readonly List<(string Operation, object Target)> _changes = [];

    /// <summary>The number of changes.</summary>
    public int Count => _changes.Count;

    internal NetlinkBatch Messages { get; } = new();

    /// <summary>Clears the batch for reuse.</summary>
    public void Clear()
    {
        Messages.Clear();
        _changes.Clear();
    }

    /// <summary>Creates a link, which is initially down unless <paramref name="settings"/> brings it up.</summary>
    /// <param name="name">The name, up to 15 bytes. If a link with this name exists, the change fails (errno 17).</param>
    /// <param name="kind">The link type.</param>
    /// <param name="settings">Optional link settings.</param>
    public LinkBatch AddLink(string name, LinkKind kind, LinkSettings? settings = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        Begin(Message.NewLink, New, "add the link", name).Header(HeaderOf(0, settings)).Put(LinkWire.Name, name);
        PutSettings(settings);
        int info = Messages.BeginNest(Info);
        kind.Put(Messages);
        Messages.EndNest(info).End();
        return this;
    }

    /// <summary>Changes the settings of a link.</summary>
    /// <param name="link">The link index. Fails with errno 19 if the link does not exist.</param>
    /// <param name="settings">The new settings.</param>
    public LinkBatch SetLink(int link, LinkSettings settings)
    {
        Begin(Message.SetLink, NetlinkFlags.None, "change the link", link).Header(HeaderOf(link, settings));
        if (settings.Name is { } name)
        {
            Messages.Put(LinkWire.Name, name);
        }

        PutSettings(settings);
        Messages.End();
        return this;
    }

    /// <summary>Removes a link. Removing either end of a veth pair removes both.</summary>
    /// <param name="link">The link index. Fails with errno 19 if the link does not exist.</param>
    public LinkBatch RemoveLink(int link)
    {
        Begin(Message.DeleteLink, NetlinkFlags.None, "remove the link", link).Header(new LinkHeader { Index = link }).End();
        return this;
    }

    /// <summary>Adds an address to a link, skipping duplicate address detection so that it is usable immediately.</summary>
    /// <param name="address">The address. If the link already has it, the change fails (errno 17).</param>
    public LinkBatch AddAddress(LinkAddress address) => PutAddress(Message.NewAddress, New, "add the address", address);

    /// <summary>Removes an address from a link.</summary>
    /// <param name="address">The address. If the link does not have it, the change fails (errno 99).</param>
    public LinkBatch RemoveAddress(LinkAddress address) =>
        PutAddress(Message.DeleteAddress, NetlinkFlags.None, "remove the address", address);

    /// <summary>Adds a route to the main table.</summary>
    /// <param name="route">The route. If there is already a route to the same destination, the change fails (errno 17).</param>
    public LinkBatch AddRoute(Route route) => PutRoute(Message.NewRoute, New, "add the route", route);

    /// <summary>Removes a route from the main table.</summary>
    /// <param name="route">The route. If it does not exist, the change fails (errno 3).</param>
    public LinkBatch RemoveRoute(Route route) => PutRoute(Message.DeleteRoute, NetlinkFlags.None, "remove the route", route);

    /// <summary>Adds or replaces a permanent neighbor entry.</summary>
    public LinkBatch SetNeighbor(Neighbor neighbor) => PutNeighbor(Message.NewNeighbor, Put, "set the neighbor", neighbor);

    /// <summary>Removes a neighbor entry.</summary>
    /// <param name="neighbor">The entry. If it does not exist, the change fails (errno 2).</param>
    public LinkBatch RemoveNeighbor(Neighbor neighbor) =>
        PutNeighbor(Message.DeleteNeighbor, NetlinkFlags.None, "remove the neighbor", neighbor);

    /// <summary>Adds or replaces a VXLAN forwarding entry, which maps a MAC address to a remote host.</summary>
    public LinkBatch SetFdbEntry(FdbEntry entry) => PutFdbEntry(Message.NewNeighbor, Put, "set the forwarding entry", entry);

    /// <summary>Removes a VXLAN forwarding entry.</summary>
    /// <param name="entry">The entry. If it does not exist, the change fails (errno 2).</param>
    public LinkBatch RemoveFdbEntry(FdbEntry entry) =>
        PutFdbEntry(Message.DeleteNeighbor, NetlinkFlags.None, "remove the forwarding entry", entry);

    /// <summary>Describes a change for use in a "cannot ..." error message.</summary>
    /// <param name="index">The zero-based index of the change.</param>
    /// <returns>The operation and its target.</returns>
    public (string Operation, string Target) Describe(int index) => (_changes[index].Operation, _changes[index].Target.ToString() ?? "");

    private static LinkHeader HeaderOf(int link, LinkSettings? settings) =>
        new()
        {
            Index = link,
            Flags = settings?.IsUp == true ? Up : 0,
            Change = settings?.IsUp is null ? 0 : Up,
        };

    private static byte[] Bytes(IPAddress address) => address.GetAddressBytes();

    private void PutSettings(LinkSettings? settings)
    {
        if (settings?.Mtu is { } mtu)
        {
            Messages.Put(Mtu, mtu);
        }

        if (settings?.Address is { } address)
        {
            Messages.Put(HardwareAddress, address.GetAddressBytes());
        }

        if (settings?.Master is { } master)
        {
            Messages.Put(Master, master);
        }

        if (settings?.Group is { } group)
        {
            Messages.Put(Group, group);
        }

        if (settings?.Namespace is { } ns)
        {
            Messages.Put(NamespaceDescriptor, ns.Descriptor);
        }
    }

    private LinkBatch PutAddress(Message type, NetlinkFlags flags, string operation, LinkAddress address)
    {
        byte[] bytes = Bytes(address.Address);
        Begin(type, flags, operation, address)
            .Header(new AddressHeader(FamilyOf(address.Address), (byte)address.PrefixLength, NoDuplicateDetection, 0, address.Link))
            .Put(AddressLocal, bytes)
            .Put(AddressOfPeer, bytes)
            .End();
        return this;
    }

    private LinkBatch PutRoute(Message type, NetlinkFlags flags, string operation, Route route)
    {
        IPAddress destination = route.Destination.BaseAddress;
        byte length = (byte)route.Destination.PrefixLength;
        byte scope = (byte)(
            route.Gateway is null && destination.AddressFamily == System.Net.Sockets.AddressFamily.InterNetwork ? LinkScope : 0
        );
        Begin(type, flags, operation, route)
            .Header(new RouteHeader(FamilyOf(destination), length, 0, 0, MainTable, Static, scope, Unicast, 0));
        if (length > 0)
        {
            Messages.Put(RouteDestination, Bytes(destination));
        }

        if (route.Gateway is { } gateway)
        {
            Messages.Put(RouteGateway, Bytes(gateway));
        }

        if (route.Link != 0)
        {
            Messages.Put(RouteLink, route.Link);
        }

        Messages.End();
        return this;
    }

    private LinkBatch PutNeighbor(Message type, NetlinkFlags flags, string operation, Neighbor neighbor)
    {
        Begin(type, flags, operation, neighbor)
            .Header(new NeighborHeader(FamilyOf(neighbor.Address), 0, 0, neighbor.Link, Permanent, 0, 0))
            .Put(NeighborAddress, Bytes(neighbor.Address))
            .Put(NeighborLinkAddress, neighbor.LinkAddress.GetAddressBytes())
            .End();
        return this;
    }

    private LinkBatch PutFdbEntry(Message type, NetlinkFlags flags, string operation, FdbEntry entry)
    {
        Begin(type, flags, operation, entry)
            .Header(new NeighborHeader(Bridge, 0, 0, entry.Link, Permanent, Self, 0))
            .Put(NeighborAddress, Bytes(entry.Remote))
            .Put(NeighborLinkAddress, entry.LinkAddress.GetAddressBytes())
            .End();
        return this;
    }

    private NetlinkBatch Begin(Message type, NetlinkFlags flags, string operation, object target)
    {
        _changes.Add((operation, target));
        return Messages.Begin((ushort)type, flags);
    }
}

/// <summary>Link settings to apply. Null properties are left unchanged.</summary>
internal sealed record LinkSettings
{
    /// <summary>Whether the link is administratively up.</summary>
    public bool? IsUp { get; init; }

    /// <summary>The name, up to 15 bytes. Older kernels cannot rename a link while it is up.</summary>
    public string? Name { get; init; }

    /// <summary>The MTU in bytes.</summary>
    public int? Mtu { get; init; }

    /// <summary>The 6-byte MAC address.</summary>
    public PhysicalAddress? Address { get; init; }

    /// <summary>The index of the bridge to attach the link to, or 0 to detach it.</summary>
    public int? Master { get; init; }

    /// <summary>The link group, used to tag links by owner or purpose. The default group is 0.</summary>
    public int? Group { get; init; }

    /// <summary>
    /// The network namespace to move the link to, which may change its index. Do not dispose the namespace until the batch has been
    /// applied.
    /// </summary>
    public NetworkNamespace? Namespace { get; init; }
}
