// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Swarm.Core.Internal;
using Swarm.Hosting.Internal;

namespace Swarm.Hosting;

/// <summary>Abstracts the operating system's DNS and address lookups so that simulations can replace them.</summary>
internal sealed class MachineNetwork
{
    public Func<string, CancellationToken, Task<IPAddress[]>> Resolve { get; init; } = Dns.GetHostAddressesAsync;

    /// <summary>Gets a delegate that lists this machine's addresses. It is slow on machines with many containers.</summary>
    public Func<IPAddress[]> GetAddresses { get; init; } =
        static () =>
            [
                .. NetworkInterface
                    .GetAllNetworkInterfaces()
                    .SelectMany(static i => i.GetIPProperties().UnicastAddresses)
                    .Select(static a => a.Address),
            ];

    /// <summary>Gets a delegate that quickly checks whether an address is local to this machine.</summary>
    public Func<IPAddress, bool> HasAddress { get; init; } = CanBind;

    /// <summary>Gets a delegate that returns the local address used to reach a remote address, or null if there is no route.</summary>
    public Func<IPAddress, IPAddress?> FindSource { get; init; } = FindSourceByRoute;

    /// <summary>
    /// Gets a delegate that subscribes to local address changes, which are reported on any thread. It returns an unsubscribe action, or
    /// null if the operating system does not report changes.
    /// </summary>
    public Func<Action, Action?> WatchAddresses { get; init; } = WatchNetworkChanges;

    /// <summary>
    /// Gets the network for a transport. In-memory nodes have fixed addresses and are isolated from the real network: querying it would
    /// make seeded runs machine-dependent, and a change notification from another thread would abort the simulation.
    /// </summary>
    public static MachineNetwork For(INodeTransport transport) =>
        transport.IsInMemory ? new() { HasAddress = static _ => true, WatchAddresses = static _ => static () => { } } : new();

    /// <summary>Lists this machine's public addresses, separated by commas.</summary>
    public string ListPublic()
    {
        try
        {
            return string.Join(',', IpRanges.SelectPublic(GetAddresses()).Take(ReportedAddress.MaxPublicAddresses));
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

    // Connecting a UDP socket sends nothing, so any port will do.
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
