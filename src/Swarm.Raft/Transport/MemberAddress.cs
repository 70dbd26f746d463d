// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;

namespace Swarm.Raft;

/// <summary>Parses member addresses.</summary>
internal static class MemberAddress
{
    /// <exception cref="FormatException">The value is not an IP address or host name followed by a port.</exception>
    internal static EndPoint Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        int colon = text.LastIndexOf(':');
        if (
            colon > 0
            && ushort.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out ushort port)
            && port > 0
        )
        {
            string host = text[..colon];
            switch (Uri.CheckHostName(host))
            {
                case UriHostNameType.IPv4
                or UriHostNameType.IPv6 when IPEndPoint.TryParse(text, out IPEndPoint? address) && address.Port == port:
                    return address;
                case UriHostNameType.Dns:
                    return new DnsEndPoint(host, port);
            }
        }

        throw new FormatException($"'{text}' is not a valid host:port address. Use an address such as 10.0.0.1:7001 or host:7001.");
    }
}
