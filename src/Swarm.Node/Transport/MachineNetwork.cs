// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Swarm.Core.Internal;
using Swarm.Hosting.Internal;

namespace Swarm.Hosting;

/// <summary>What the operating system knows about names and addresses. A simulation replaces it.</summary>
internal sealed class MachineNetwork
{
    public Func<string, CancellationToken, Task<IPAddress[]>> Resolve { get; init; } = Dns.GetHostAddressesAsync;

    /// <summary>Gets the function that lists the addresses of this machine. It is slow on a machine with many containers.</summary>
    public Func<IPAddress[]> GetAddresses { get; init; } =
        static () =>
            [
                .. NetworkInterface
                    .GetAllNetworkInterfaces()
                    .SelectMany(static i => i.GetIPProperties().UnicastAddresses)
                    .Select(static a => a.Address),
            ];

    /// <summary>Gets the function that checks quickly whether this machine has an address.</summary>
    public Func<IPAddress, bool> HasAddress { get; init; } = CanBind;

    /// <summary>Gets the function that finds the address with which this machine reaches another machine. Null if there is no route.</summary>
    public Func<IPAddress, IPAddress?> FindSource { get; init; } = FindSourceByRoute;

    /// <summary>
    /// Gets the function that calls an action, on any thread, after the addresses of this machine have changed. It returns the action that ends
    /// this, or null if the operating system does not report changes.
    /// </summary>
    public Func<Action, Action?> WatchAddresses { get; init; } = WatchNetworkChanges;

    /// <summary>
    /// Gets the network of a node with this transport. A node in memory keeps its address. It must not ask this machine, because a seed would
    /// give other events on another machine. It must not get its events either, because a call from another thread ends a simulation.
    /// </summary>
    public static MachineNetwork For(INodeTransport transport) =>
        transport is InMemoryNodeTransport ? new() { HasAddress = static _ => true, WatchAddresses = static _ => static () => { } } : new();

    /// <summary>Lists this machine's public addresses, separated by commas.</summary>
    public string ListPublic()
    {
        try
        {
            return string.Join(',', PublicAddresses.Filter(GetAddresses()).Take(PublicAddresses.MaxReported));
        }
        catch (NetworkInformationException)
        {
            // Some hosting platforms hide their interfaces. The managers still know the address that the node connects from.
            return "";
        }
    }

    private static Action? WatchNetworkChanges(Action changed)
    {
        NetworkAddressChangedEventHandler handler = (_, _) => changed();
        try
        {
            NetworkChange.NetworkAddressChanged += handler;
            return () => NetworkChange.NetworkAddressChanged -= handler;
        }
        catch (Exception e) when (e is NetworkInformationException or SocketException or PlatformNotSupportedException)
        {
            return null;
        }
    }

    // This sends no packet, so the port has no meaning.
    private static IPAddress? FindSourceByRoute(IPAddress peer)
    {
        try
        {
            using var socket = new Socket(peer.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Connect(peer, IPEndPoint.MaxPort);
            return (socket.LocalEndPoint as IPEndPoint)?.Address;
        }
        catch (SocketException)
        {
            return null;
        }
    }

    private static bool CanBind(IPAddress address)
    {
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Bind(new IPEndPoint(address, 0));
            return true;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode != SocketError.AddressNotAvailable;
        }
    }
}
