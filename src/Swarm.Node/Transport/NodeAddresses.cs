// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>Helpers for choosing a manager's advertised and local addresses.</summary>
internal static class NodeAddresses
{
    /// <summary>The port of a peer or an advertised address that is given without one.</summary>
    public const int DefaultPeerPort = 4242;

    /// <summary>
    /// Gets the configured advertise address, falling back to the listen address. A wildcard is replaced with this machine's first address.
    /// </summary>
    public static string GetAdvertisedAddress(string advertise, string listen)
    {
        if (advertise.Length == 0 && RpcAddress.ParseListen(listen).Port == 0)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"this manager's transport requires a fixed port, but the address is {listen}. Set a port in --listen-remote-api (in C#: "
                    + "SwarmNodeOptions.Addresses.Listen)."
            );
        }

        return GetOfferedAddress(advertise, listen);
    }

    /// <summary>Gets the address that a node would advertise as a manager. The port is 0 if it has yet to be selected.</summary>
    public static string GetOfferedAddress(string advertise, string listen)
    {
        if (advertise.Length > 0)
        {
            return advertise;
        }

        IPEndPoint endpoint = RpcAddress.ParseListen(listen);
        return IsWildcard(endpoint.Address)
            ? new IPEndPoint(FirstAddress(endpoint.AddressFamily), endpoint.Port).ToString()
            : endpoint.ToString();
    }

    /// <summary>Completes an advertised host with the port on which the node will listen.</summary>
    public static string? AddDefaultPort(string? advertise, string listen, IEnumerable<string> peers)
    {
        string host = advertise ?? "";
        UriHostNameType type = Uri.CheckHostName(host);
        if (type == UriHostNameType.Unknown)
        {
            return advertise;
        }

        if (type == UriHostNameType.IPv6 && !host.StartsWith('['))
        {
            host = $"[{host}]";
        }

        int? port = FindPort(listen);
        if (port is null or 0)
        {
            string? own = peers.FirstOrDefault(p => $"{p}:".StartsWith(host + ":", StringComparison.OrdinalIgnoreCase));
            port = FindPort(own ?? peers.FirstOrDefault()) ?? DefaultPeerPort;
        }

        return string.Create(CultureInfo.InvariantCulture, $"{host}:{port}");
    }

    /// <summary>Completes a listen address that has no fixed port, because the advertised address would never reach a random one.</summary>
    /// <param name="listen">The configured listen address.</param>
    /// <param name="advertise">The advertised address with its port, or null.</param>
    public static string ListenAsAdvertised(string listen, string? advertise)
    {
        if (advertise is null || FindPort(listen) != 0 || FindPort(advertise) is not ({ } port and > 0))
        {
            return listen;
        }

        string host = listen[..listen.LastIndexOf(':')];
        if (listen == NodeAddressOptions.DefaultListen && !advertise.StartsWith("localhost:", StringComparison.OrdinalIgnoreCase))
        {
            if (IPEndPoint.TryParse(advertise, out IPEndPoint? endpoint) && IPAddress.IsLoopback(endpoint.Address))
            {
                return advertise;
            }

            host = advertise.StartsWith('[') ? "[::]" : "0.0.0.0";
        }

        return string.Create(CultureInfo.InvariantCulture, $"{host}:{port}");
    }

    /// <summary>Checks whether these settings advertise the given address.</summary>
    public static bool IsAdvertised(string address, string advertise, string listen) =>
        (advertise.Length > 0 || RpcAddress.ParseListen(listen).Port != 0) && address == GetAdvertisedAddress(advertise, listen);

    /// <summary>Gets the address a manager uses to connect to itself.</summary>
    public static string GetLocalAddress(string listen)
    {
        IPEndPoint endpoint = RpcAddress.ParseListen(listen);
        return IsWildcard(endpoint.Address)
            ? new IPEndPoint(
                endpoint.AddressFamily == AddressFamily.InterNetworkV6 ? IPAddress.IPv6Loopback : IPAddress.Loopback,
                endpoint.Port
            ).ToString()
            : endpoint.ToString();
    }

    /// <summary>Gets the IP address, without a port, that other nodes use to reach this manager.</summary>
    /// <returns>The address, or null if the manager advertises a host name or is reachable only locally.</returns>
    public static string? FindManagerAddress(string advertise, string listen)
    {
        if (!IPEndPoint.TryParse(advertise.Length > 0 ? advertise : listen, out IPEndPoint? endpoint))
        {
            return null;
        }

        IPAddress address = IsWildcard(endpoint.Address) ? FirstAddress(endpoint.AddressFamily) : endpoint.Address;
        return IPAddress.IsLoopback(address) ? null : address.ToString();
    }

    /// <summary>
    /// Checks whether automatic address detection finds only loopback. Returns false if loopback was configured explicitly.
    /// </summary>
    public static bool LacksAddress(string advertise, string listen) =>
        advertise.Length == 0
        && IPEndPoint.TryParse(listen, out IPEndPoint? endpoint)
        && IsWildcard(endpoint.Address)
        && IPAddress.IsLoopback(FirstAddress(endpoint.AddressFamily));

    /// <summary>Gets the host that other nodes use to reach this node, without the cost of enumerating network interfaces.</summary>
    /// <returns>An IP address or host name, or an empty string if the configured address is a wildcard or loopback.</returns>
    public static string FindHost(string advertise, string listen)
    {
        string configured = advertise.Length > 0 ? advertise : listen;
        if (!IPEndPoint.TryParse(configured, out IPEndPoint? endpoint))
        {
            return configured[..Math.Max(0, configured.LastIndexOf(':'))];
        }

        if (IsWildcard(endpoint.Address) || IPAddress.IsLoopback(endpoint.Address))
        {
            return "";
        }

        return endpoint.Address.ToString();
    }

    /// <summary>Selects the preferred port if it is available, or any free port otherwise.</summary>
    public static int SelectPort(IPAddress address, int preferred)
    {
        try
        {
            using var listener = new TcpListener(address, preferred);
            listener.Start();
            return ((IPEndPoint)listener.LocalEndpoint).Port;
        }
        catch (SocketException) when (preferred != 0)
        {
            return SelectPort(address, 0);
        }
        catch (SocketException e)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"cannot listen on {address}: {e.Message.TrimEnd('.')}. "
                    + "Set --listen-remote-api (in C#: SwarmNodeOptions.Addresses.Listen) to an address of this machine.",
                e
            );
        }
    }

    /// <summary>Resolves this node's address for task-to-task traffic.</summary>
    /// <param name="text">An IP address, or the name of a network interface.</param>
    /// <returns>The IP address. IPv4 is preferred on a dual-stack interface.</returns>
    /// <exception cref="SwarmException">The value is neither a specific IP address nor an interface with exactly one address.</exception>
    public static string FindDataPathAddress(string text)
    {
        const string Option = "--data-path-addr, in C#: SwarmNodeOptions.Addresses.DataPath";
        if (IPAddress.TryParse(text, out IPAddress? address))
        {
            return IsWildcard(address)
                ? throw new SwarmException(
                    SwarmErrorCode.InvalidArgument,
                    $"other nodes cannot send to {text}. Use a specific address of this machine ({Option})"
                )
                : address.ToString();
        }

        NetworkInterface found = NetworkInterface.GetAllNetworkInterfaces().FirstOrDefault(i => i.Name == text)
            ?? throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"'{text}' is neither an IP address nor a network interface of this machine ({Option})"
            );
        IPAddress[] all = [.. found.GetIPProperties().UnicastAddresses.Select(static a => a.Address).Where(static a => !a.IsIPv6LinkLocal)];
        IPAddress[] preferred = Array.FindAll(all, static a => a.AddressFamily == AddressFamily.InterNetwork);
        preferred = preferred.Length > 0 ? preferred : all;
        return preferred.Length == 1
            ? preferred[0].ToString()
            : throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"interface {text} has {preferred.Length} addresses. Specify an IP address instead of the interface ({Option})"
            );
    }

    /// <summary>Throws if an address does not have the form HOST:PORT.</summary>
    /// <param name="place">The source of the address, for the error message.</param>
    public static void RequireHostAndPort(string address, string place)
    {
        int colon = address.LastIndexOf(':');
        if (colon <= 0 || !int.TryParse(address.AsSpan(colon + 1), NumberStyles.None, null, out int port) || port > 65535)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"'{address}' is not an address of the form HOST:PORT ({place})");
        }
    }

    /// <summary>Checks whether an address is the IPv4 or IPv6 wildcard.</summary>
    public static bool IsWildcard(IPAddress address) => address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);

    private static int? FindPort(string? address)
    {
        int colon = address?.LastIndexOf(':') ?? -1;
        bool hasPort = colon > 0 && Uri.CheckHostName(address) == UriHostNameType.Unknown;
        return hasPort && ushort.TryParse(address.AsSpan(colon + 1), NumberStyles.None, null, out ushort port) ? port : null;
    }

    // Link-local addresses are unusable from other machines, and also appear on the interfaces to local task networks.
    private static bool IsLinkLocal(IPAddress address) => address.IsIPv6LinkLocal || address.GetAddressBytes() is [169, 254, _, _];

    // On Linux, most bridges (such as docker0) connect only local containers. Elsewhere, WSL, Hyper-V and VM adapters can be recognized by
    // their lack of a gateway.
    private static bool IsInternal(NetworkInterface adapter) =>
        OperatingSystem.IsLinux()
            ? Directory.Exists($"/sys/class/net/{adapter.Name}/bridge")
            : !adapter.GetIPProperties().GatewayAddresses.Any(static g => !IsWildcard(g.Address));

    private static IPAddress FirstAddress(AddressFamily family)
    {
        IPAddress? first = NetworkInterface
            .GetAllNetworkInterfaces()
            .Where(i => i.OperationalStatus == OperationalStatus.Up && i.NetworkInterfaceType != NetworkInterfaceType.Loopback)
            .OrderBy(IsInternal)
            .SelectMany(i => i.GetIPProperties().UnicastAddresses)
            .Select(a => a.Address)
            .FirstOrDefault(a => a.AddressFamily == family && !IsLinkLocal(a));
        IPAddress loopback = family == AddressFamily.InterNetworkV6 ? IPAddress.IPv6Loopback : IPAddress.Loopback;
        return first ?? loopback;
    }
}
