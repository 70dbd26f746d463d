// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;

namespace Swarm.Networking.Ipvs;

/// <summary>A connection that IPVS tracks.</summary>
public sealed record IpvsConnection
{
    /// <summary>Gets the protocol.</summary>
    public IpvsProtocol Protocol { get; init; }

    /// <summary>Gets the address and port of the client.</summary>
    public required IPEndPoint Client { get; init; }

    /// <summary>Gets the virtual address and port.</summary>
    public required IPEndPoint Service { get; init; }

    /// <summary>Gets the address and port of the destination.</summary>
    public required IPEndPoint Destination { get; init; }

    /// <summary>Gets the state, for example ESTABLISHED, FIN_WAIT or UDP.</summary>
    public required string State { get; init; }

    /// <summary>Gets the time remaining until the connection expires if it stays idle.</summary>
    public TimeSpan Expires { get; init; }

    // Example: "TCP C0A83202 9C40 0A000003 0050 0A000004 0050 ESTABLISHED 899". IPv6 addresses are in brackets in some kernel versions.
    internal static IpvsConnection? Parse(string line)
    {
        string[] part = line.Split(' ', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        return
            part.Length >= 9
            && Enum.TryParse(part[0], ignoreCase: true, out IpvsProtocol protocol)
            && EndPoint(part[1], part[2]) is { } client
            && EndPoint(part[3], part[4]) is { } service
            && EndPoint(part[5], part[6]) is { } destination
            && int.TryParse(part[8], CultureInfo.InvariantCulture, out int seconds)
            ? new IpvsConnection
            {
                Protocol = protocol,
                Client = client,
                Service = service,
                Destination = destination,
                State = part[7],
                Expires = TimeSpan.FromSeconds(seconds),
            }
            : null;
    }

    // The address is "C0A83202" or "fd00:…", in brackets in some kernel versions. The port is hexadecimal, for example "9C40".
    internal static IPEndPoint? EndPoint(ReadOnlySpan<char> address, ReadOnlySpan<char> port)
    {
        if (!ushort.TryParse(port, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out ushort number))
        {
            return null;
        }

        if (address.Length == 8 && uint.TryParse(address, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out uint bits))
        {
            return new IPEndPoint(new IPAddress([(byte)(bits >> 24), (byte)(bits >> 16), (byte)(bits >> 8), (byte)bits]), number);
        }

        return IPAddress.TryParse(address.Trim("[]"), out IPAddress? ipv6) ? new IPEndPoint(ipv6, number) : null;
    }
}
