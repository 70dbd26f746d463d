// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Networks;

namespace Swarm.EngineApi.Clusters;

/// <summary>Parses user-supplied cluster addresses. The host can be an IP address or the name of a local network interface.</summary>
internal static class AddressResolver
{
    private const int DefaultPort = 2377;

    /// <summary>Resolves a manager's listen address.</summary>
    /// <param name="text">HOST:PORT, HOST or :PORT.</param>
    /// <exception cref="EngineApiException">The address is not valid.</exception>
    public static IPEndPoint FindListen(string text)
    {
        (string host, int port) = Split(text, "ListenAddr", DefaultPort);
        IPAddress address =
            host.Length == 0
                ? IPAddress.Any
                : Find(host)
                    ?? throw EngineApiException.BadRequest(
                        "listen address must be an IP address or network interface (with optional port number)"
                    );
        return new IPEndPoint(address, port);
    }

    /// <summary>Resolves the address that a manager advertises to other nodes.</summary>
    /// <param name="text">HOST:PORT or HOST.</param>
    /// <param name="port">The port to use if none is specified.</param>
    /// <exception cref="EngineApiException">The address is not valid.</exception>
    public static IPEndPoint FindAdvertise(string text, int port)
    {
        (string host, int given) = Split(text, "AdvertiseAddr", port);
        return FindOne(host) is { } address
            ? new IPEndPoint(address, given)
            : throw EngineApiException.BadRequest(
                "advertise address must be a non-zero IP address or network interface (with optional port number)"
            );
    }

    /// <summary>Resolves this node's address for task-to-task traffic.</summary>
    /// <param name="text">An IP address, or the name of a network interface.</param>
    /// <exception cref="EngineApiException">The address is not valid.</exception>
    public static IPAddress FindDataPath(string text) =>
        FindOne(text)
        ?? throw EngineApiException.BadRequest(
            "data path address must be a non-zero IP address or network interface (without a port number)"
        );

    /// <summary>Parses another manager's address, which may use any host name.</summary>
    /// <param name="text">HOST:PORT or HOST.</param>
    /// <returns>HOST:PORT.</returns>
    /// <exception cref="EngineApiException">The address is not valid.</exception>
    public static string ReadRemote(string text)
    {
        (string host, int port) = Split(text, "remoteAddr", DefaultPort);
        return host.Contains(':', StringComparison.Ordinal) ? $"[{host}]:{port}" : $"{host}:{port}";
    }

    private static (string Host, int Port) Split(string text, string name, int defaultPort)
    {
        const string Scheme = "tcp://";
        string address = text.StartsWith(Scheme, StringComparison.Ordinal) ? text[Scheme.Length..] : text;
        if (address.Length == 0)
        {
            throw EngineApiException.BadRequest($"invalid {name} \"{text}\": invalid empty address");
        }

        // An IPv6 address has a port only if it is bracketed.
        int colon = address.LastIndexOf(':');
        bool hasPort =
            colon >= 0 && !address.EndsWith(']') && (address.IndexOf(':', StringComparison.Ordinal) == colon || address[colon - 1] == ']');
        if (!hasPort)
        {
            return (address.Trim('[', ']'), defaultPort);
        }

        return ushort.TryParse(address.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out ushort port)
            ? (address[..colon].Trim('[', ']'), port)
            : throw EngineApiException.BadRequest($"invalid {name} \"{text}\": invalid port: {address[(colon + 1)..]}");
    }

    // Other nodes cannot connect to a wildcard address.
    private static IPAddress? FindOne(string host) =>
        Find(host) is { } address && !address.Equals(IPAddress.Any) && !address.Equals(IPAddress.IPv6Any) ? address : null;

    private static IPAddress? Find(string host)
    {
        if (Array.Find(NetworkInterface.GetAllNetworkInterfaces(), i => i.Name == host) is { } network)
        {
            return FindAddress(network);
        }

        return AddressBlock.TryParseAddress(host, out IPAddress? address) ? address : null;
    }

    private static IPAddress FindAddress(NetworkInterface network)
    {
        IPAddress[] all =
        [
            .. network.GetIPProperties().UnicastAddresses.Select(static a => a.Address).Where(static a => !a.IsIPv6LinkLocal),
        ];
        IPAddress[] preferred = Array.FindAll(all, static a => a.AddressFamily == AddressFamily.InterNetwork);
        string family = preferred.Length > 0 ? "IPv4" : "IPv6";
        return (preferred.Length > 0 ? preferred : all) switch
        {
            [] => throw EngineApiException.BadRequest($"interface {network.Name} has no usable IPv4 or IPv6 address"),
            [var only] => only,
            [var first, var second, ..] => throw EngineApiException.BadRequest(
                $"interface {network.Name} has more than one {family} address ({first} and {second})"
            ),
        };
    }
}
