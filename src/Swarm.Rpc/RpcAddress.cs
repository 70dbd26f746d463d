// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Swarm.Core;

namespace Swarm.Rpc;

/// <summary>Parses HOST:PORT and unix:///PATH addresses.</summary>
public static class RpcAddress
{
    /// <summary>Gets the kernel's maximum Unix socket path length, in bytes.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static int MaxSocketPath => OperatingSystem.IsMacOS() ? 103 : 107;

    private const string UnixPrefix = "unix://";

    /// <summary>Converts a Unix socket path to an address.</summary>
    /// <param name="path">The socket path.</param>
    /// <returns>The absolute path, prefixed with unix://.</returns>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string FromSocketPath(string path) => UnixPrefix + Path.GetFullPath(path);

    /// <summary>Parses a server address.</summary>
    /// <param name="address">HOST:PORT, [IPv6]:PORT or unix:///PATH.</param>
    /// <returns>The endpoint. Host names are not resolved.</returns>
    /// <exception cref="SwarmException">InvalidArgument: the address is not valid.</exception>
    public static EndPoint Parse(string address)
    {
        if (address.StartsWith(UnixPrefix, StringComparison.Ordinal))
        {
            return ParseSocket(address[UnixPrefix.Length..]);
        }

        if (IPEndPoint.TryParse(address, out IPEndPoint? ip) && address.EndsWith($":{ip.Port}", StringComparison.Ordinal))
        {
            return ip;
        }

        int colon = address.LastIndexOf(':');
        bool valid =
            colon > 0
            && !address.AsSpan(0, colon).ContainsAny("/:[] @")
            && ushort.TryParse(address.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out _);
        return valid
            ? new DnsEndPoint(address[..colon], int.Parse(address.AsSpan(colon + 1), CultureInfo.InvariantCulture))
            : throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"'{address}' is not a valid address. Use HOST:PORT, for example 192.168.0.10:4242."
            );
    }

    /// <summary>Parses an address to listen on.</summary>
    /// <param name="address">IP:PORT or :PORT. Port 0 selects any free port.</param>
    /// <exception cref="SwarmException">InvalidArgument: the address is not valid.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static IPEndPoint ParseListen(string address)
    {
        string full = address.StartsWith(':') ? "0.0.0.0" + address : address;
        full = full.StartsWith("localhost:", StringComparison.Ordinal) ? "127.0.0.1" + full["localhost".Length..] : full;
        return IPEndPoint.TryParse(full, out IPEndPoint? ip) && full.EndsWith($":{ip.Port}", StringComparison.Ordinal)
            ? ip
            : throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"'{address}' is not a valid address to listen on. Use IP:PORT, for example 0.0.0.0:4242."
            );
    }

    /// <summary>Parses a Unix socket path.</summary>
    /// <returns>An endpoint with an absolute path.</returns>
    /// <exception cref="SwarmException">InvalidArgument: the path is empty or too long.</exception>
    public static UnixDomainSocketEndPoint ParseSocket(string path)
    {
        if (path.Length == 0)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, "the control socket path is empty");
        }

        string full = Path.GetFullPath(path);
        int length = Encoding.UTF8.GetByteCount(full);
        return length <= MaxSocketPath
            ? new UnixDomainSocketEndPoint(full)
            : throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"the control socket path is {length} bytes, but the limit is {MaxSocketPath}. Use a shorter path than {full}."
            );
    }
}
