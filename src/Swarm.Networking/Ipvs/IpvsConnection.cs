// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;

namespace Swarm.Networking.Ipvs;

/// <summary>A connection that IPVS tracks.</summary>
/// <param name="Protocol">The protocol.</param>
/// <param name="Client">The address and port of the client.</param>
/// <param name="Service">The virtual address and port.</param>
/// <param name="Destination">The address and port of the destination.</param>
/// <param name="State">The state, for example ESTABLISHED, FIN_WAIT or UDP.</param>
/// <param name="Expires">The time until the connection is deleted if it has no more packets.</param>
public sealed record IpvsConnection(
    IpvsProtocol Protocol,
    IPEndPoint Client,
    IPEndPoint Service,
    IPEndPoint Destination,
    string State,
    TimeSpan Expires
)
{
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
            ? new IpvsConnection(protocol, client, service, destination, part[7], TimeSpan.FromSeconds(seconds))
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
