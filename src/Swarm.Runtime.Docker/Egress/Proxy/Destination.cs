// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Swarm.Core.Internal;

namespace Swarm.Runtime.Docker.Egress;

/// <summary>A host and port in canonical form. The proxy checks, resolves and forwards only this form, never the program's spelling.</summary>
/// <param name="Host">A name, an IPv4 address, or an IPv6 address in brackets.</param>
/// <param name="Address">The address, unless the host is a name.</param>
internal sealed record Destination(string Host, int Port, IPAddress? Address)
{
    public const int HttpPort = 80;

    /// <summary>Gets the value of a <c>Host</c> header.</summary>
    public string Authority => Port == HttpPort ? Host : ToString();

    /// <summary>Gets whether this is how a program names its own machine. Servers print the address that they listen on, such as 0.0.0.0.</summary>
    public bool IsLocal =>
        Address is null
            ? Host == "localhost" || Host.EndsWith(".localhost", StringComparison.Ordinal)
            : IPAddress.IsLoopback(Address) || Address.Equals(IPAddress.Any) || Address.Equals(IPAddress.IPv6Any);

    /// <exception cref="ProxyException">The host or port is invalid.</exception>
    public static Destination Parse(string authority, ushort defaultPort = HttpPort)
    {
        int colon = authority.EndsWith(']') ? -1 : authority.LastIndexOf(':');
        string host = colon < 0 ? authority : authority[..colon];
        ushort port = defaultPort;
        if (
            colon >= 0
            && (!ushort.TryParse(authority.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out port) || port == 0)
        )
        {
            throw ProxyException.Invalid("the port is invalid");
        }

        if (AllowedDomains.NormalizeName(host) is { } name)
        {
            return new Destination(name, port, null);
        }

        return IPAddress.TryParse(host, out IPAddress? address) switch
        {
            true when address.AddressFamily == AddressFamily.InterNetwork && host == address.ToString() => new(host, port, address),
            true when host is ['[', .., ']'] && !host.Contains('%') && !address.IsIPv4MappedToIPv6 => new($"[{address}]", port, address),
            _ => throw ProxyException.Invalid("the host is not an ASCII name or a plain IP address"),
        };
    }

    public override string ToString() => $"{Host}:{Port}";
}
