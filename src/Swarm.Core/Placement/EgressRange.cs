// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Swarm.Core.Internal;

/// <summary>An address range that a container may connect to, on one port or on all.</summary>
/// <param name="Port">The port, or null for every port and protocol.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct EgressRange(IPNetwork Network, int? Port)
{
    /// <summary>Parses an address or CIDR range with an optional port, such as <c>10.1.0.0/16:443</c> or <c>[fd00::5]:443</c>.</summary>
    /// <exception cref="SwarmException">InvalidArgument: the text is invalid.</exception>
    public static EgressRange Parse(string text)
    {
        (string addresses, string? suffix) = SplitPort(text);
        int? port = suffix is null ? null : TypedLabel.ParseNumber(suffix, 0, ushort.MaxValue) ?? 0;
        if (port == 0 || ParseNetwork(addresses) is not { } network)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"'{text}' is not a valid egress destination: use an IP address or a CIDR range with an optional port, such as 10.1.2.3, "
                    + "10.1.0.0/16:443 or [fd00::5]:443"
            );
        }

        return new EgressRange(network, port);
    }

    /// <summary>Checks whether the range covers an address and port.</summary>
    public bool Contains(IPAddress address, int port) =>
        Network.BaseAddress.AddressFamily == address.AddressFamily && Network.Contains(address) && (Port is null || Port == port);

    /// <summary>Returns the canonical form, which always has a prefix length.</summary>
    public override string ToString() =>
        Port is null ? Network.ToString() : string.Create(CultureInfo.InvariantCulture, $"{Network}:{Port}");

    /// <summary>Checks whether an entry starts with an address rather than a name.</summary>
    internal static bool IsAddress(string text) => IPAddress.TryParse(SplitPort(text).Addresses.Split('/')[0], out _);

    // The last group of a bare IPv6 address is never a port.
    private static (string Addresses, string? Port) SplitPort(string text)
    {
        int colon = text.LastIndexOf(':');
        int slash = text.IndexOf('/', StringComparison.Ordinal);
        if (text.StartsWith('[') && colon > 1 && text[colon - 1] == ']')
        {
            return (text[1..(colon - 1)], text[(colon + 1)..]);
        }

        bool hasPort = slash >= 0 ? colon > slash : colon >= 0 && colon == text.IndexOf(':', StringComparison.Ordinal);
        return hasPort ? (text[..colon], text[(colon + 1)..]) : (text, null);
    }

    private static IPNetwork? ParseNetwork(string text)
    {
        // .NET also accepts "10.1", octal numbers, ports and host bits, all of which would allow something other than what was meant.
        string host = text.Split('/')[0];
        if (!IPAddress.TryParse(host, out IPAddress? address) || address.IsIPv4MappedToIPv6)
        {
            return null;
        }

        bool isIPv4 = address.AddressFamily == AddressFamily.InterNetwork;
        bool isPlain = isIPv4 ? host == address.ToString() : host.All(static c => char.IsAsciiHexDigit(c) || c is ':' or '.');
        string fullLength = isIPv4 ? "/32" : "/128";
        string cidr = host == text ? host + fullLength : text;
        return isPlain && IPNetwork.TryParse(cidr, out IPNetwork range) && range.BaseAddress.Equals(address) ? range : null;
    }
}
