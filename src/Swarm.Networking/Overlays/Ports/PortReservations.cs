// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Internal;
using Swarm.Networking.Ipvs;

namespace Swarm.Networking.Overlays;

/// <summary>
/// Binds the host's published ports to keep other processes from using them and to detect conflicts. The sockets carry no traffic; see
/// <see cref="PublishedPortForwarding"/>. Wildcard TCP listeners are IPv4-only, so on a network without IPv6, clients are refused and fall
/// back to IPv4. Not thread-safe.
/// </summary>
internal sealed class PortReservations(NetworkNamespace host) : IDisposable
{
    private static readonly TimeSpan AcceptRetryDelay = TimeSpan.FromMilliseconds(100);

    // A port keeps its socket if only its service or its target changes.
    private static readonly EqualityComparer<PublishedPort> SameSocket = EqualityComparer<PublishedPort>.Create(
        static (a, b) => a?.Protocol == b?.Protocol && a?.Port == b?.Port && Equals(a?.HostAddress, b?.HostAddress),
        static p => p.Port
    );

    private readonly Dictionary<PublishedPort, Socket> _reserved = new(SameSocket);

    /// <summary>The ports that the last <see cref="Reserve"/> call failed to reserve. Safe to read from any thread.</summary>
    public IReadOnlyList<UnpublishedPort> Unpublished { get; private set; } = [];

    /// <summary>Reserves the ports in the desired state, and releases all others.</summary>
    /// <returns>The desired state without the ports that could not be reserved.</returns>
    public HostNetworks Reserve(HostNetworks desired, ICollection<Exception> failures)
    {
        HashSet<PublishedPort> needed = desired.Networks.SelectMany(static n => n.Ports).ToHashSet(SameSocket);
        var unpublished = new List<UnpublishedPort>();

        // Publishing the tunnel port would cut this host's tasks off from all other hosts.
        if (needed.RemoveWhere(p => p.Protocol == IpvsProtocol.Udp && p.Port == desired.TunnelPort) > 0)
        {
            unpublished.Add(
                Fail(
                    IpvsProtocol.Udp,
                    desired.TunnelPort,
                    "it is reserved for task-to-task traffic. Publish a different port",
                    null,
                    failures
                )
            );
        }

        foreach (PublishedPort gone in _reserved.Keys.Except(needed, SameSocket).ToArray())
        {
            _reserved.Remove(gone, out Socket? socket);
            socket!.Dispose();
        }

        foreach (PublishedPort port in needed)
        {
            if (!_reserved.ContainsKey(port) && Open(port, failures) is { } problem)
            {
                unpublished.Add(problem);
            }
        }

        Unpublished = unpublished;
        HashSet<(IpvsProtocol, ushort)> taken =
        [
            .. unpublished.Where(static p => p.Reason.Length > 0).Select(static p => (p.Protocol, p.Port)),
        ];
        if (taken.Count == 0)
        {
            return desired;
        }

        return desired with
        {
            Networks = [.. desired.Networks.Select(n => n with { Ports = [.. n.Ports.Where(p => !taken.Contains((p.Protocol, p.Port)))] })],
        };
    }

    public void Dispose()
    {
        foreach (Socket socket in _reserved.Values)
        {
            socket.Dispose();
        }
    }

    /// <summary>Accepts and resets connections until the port is released, so that clients don't hang.</summary>
    internal static async Task ResetConnectionsAsync(Func<Task<Socket>> accept)
    {
        while (true)
        {
            try
            {
                using Socket client = await accept();
                client.LingerState = new LingerOption(true, 0);
            }
            catch (ObjectDisposedException)
            {
                return;
            }
            catch (SocketException)
            {
                // The listener is still usable after errors such as "too many open files".
                await Task.Delay(AcceptRetryDelay, TimeProvider.System);
            }
        }
    }

    // Returns null if the port can be published.
    private UnpublishedPort? Open(PublishedPort port, ICollection<Exception> failures)
    {
        try
        {
            Socket socket = host.Run(() => Bind(port.Protocol, port.Port, port.HostAddress));
            _reserved.Add(port, socket);
            if (port.Protocol == IpvsProtocol.Tcp)
            {
                _ = ResetConnectionsAsync(() => socket.AcceptAsync());
            }

            return null;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode switch
            {
                // The host doesn't support this protocol, so no other process can take the port either.
                SocketError.ProtocolNotSupported or SocketError.SocketNotSupported => null,

                // The address isn't currently assigned to this host. Retry on the next call.
                SocketError.AddressNotAvailable when port.HostAddress is not null => new UnpublishedPort(port.Protocol, port.Port, ""),
                SocketError.AddressAlreadyInUse when port.Protocol == IpvsProtocol.Tcp && port.Port is 80 or 443 => Fail(
                    port.Protocol,
                    port.Port,
                    "it is in use by another process, such as swarmd --gateway. Stop that process or publish a different port",
                    e,
                    failures
                ),
                SocketError.AddressAlreadyInUse => Fail(
                    port.Protocol,
                    port.Port,
                    "it is in use by another process. Stop that process or publish a different port",
                    e,
                    failures
                ),
                _ => Fail(port.Protocol, port.Port, e.Message, e, failures),
            };
        }
    }

    private static UnpublishedPort Fail(
        IpvsProtocol protocol,
        ushort port,
        string reason,
        Exception? cause,
        ICollection<Exception> failures
    )
    {
        failures.Add(
            new UnpublishedPortException(
                $"Port {port}/{protocol.ToString().ToLowerInvariant()} is not published on this host: {reason}.",
                cause
            )
        );
        return new UnpublishedPort(protocol, port, reason);
    }

    private static Socket Bind(IpvsProtocol protocol, ushort port, IPAddress? address)
    {
        // Binding alone doesn't reserve a TCP port, so listen as well. An IPv4 wildcard listener blocks other IPv4 and dual-stack wildcard
        // listeners.
        Socket socket = protocol switch
        {
            IpvsProtocol.Udp => new Socket(address?.AddressFamily ?? Family, SocketType.Dgram, ProtocolType.Udp),
            IpvsProtocol.Tcp => new Socket(address?.AddressFamily ?? AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp),
            _ => new Socket(address?.AddressFamily ?? AddressFamily.InterNetwork, SocketType.Stream, (ProtocolType)132),
        };
        try
        {
            bool isIPv6 = socket.AddressFamily == AddressFamily.InterNetworkV6;
            if (isIPv6 && address is null)
            {
                socket.DualMode = true;
            }

            IPAddress anyAddress = isIPv6 ? IPAddress.IPv6Any : IPAddress.Any;
            socket.Bind(new IPEndPoint(address ?? anyAddress, port));
            if (protocol == IpvsProtocol.Tcp)
            {
                socket.Listen();
            }

            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private static AddressFamily Family => Socket.OSSupportsIPv6 ? AddressFamily.InterNetworkV6 : AddressFamily.InterNetwork;
}
