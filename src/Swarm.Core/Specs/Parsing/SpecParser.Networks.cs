// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using Swarm.Api;
using Swarm.Core.Internal;
using Protocol = Swarm.Api.PortConfig.Types.Protocol;
using PublishMode = Swarm.Api.PortConfig.Types.PublishMode;

namespace Swarm.Core;

public static partial class SpecParser
{
    /// <summary>Gets the rule that rejects a port with a repeated field, which usually means that two ports were written as one.</summary>
    public static SpecRule DuplicatePortField => TextRules.DuplicatePortField;

    /// <summary>
    /// Parses a port or port range in Docker's <c>--publish</c> syntax. The defaults are TCP, ingress mode and any free published port.
    /// </summary>
    /// <remarks>
    /// The short form is <c>[ADDRESS:][PUBLISHED:]TARGET[/PROTOCOL]</c>, such as <c>30000-30002:80-82</c>. The long form, whose fields can
    /// also follow the short form, is
    /// <c>published=30000,target=80,protocol=tcp,mode=ingress,local=true,address=10.0.0.5,keep-address=false</c>.
    /// </remarks>
    /// <exception cref="SwarmException">InvalidArgument: the value is malformed.</exception>
    public static IReadOnlyList<PortPublication> ParsePublishedPorts(string text) => PublishText.Parse(text);

    /// <summary>
    /// Parses comma-separated ports in SwarmKit's syntax, <c>NAME:TARGET[/PROTOCOL][:PUBLISHED]</c>, or one port written as
    /// <c>name=web,target=80,published=8080</c>.
    /// </summary>
    /// <exception cref="SwarmException">InvalidArgument: the value is malformed.</exception>
    public static IReadOnlyList<PortConfig> ParseNamedPorts(string text) => PortText.ParseAll(text);

    /// <summary>Parses a port number from 0 to 65535.</summary>
    /// <exception cref="SwarmException">InvalidArgument: the value is malformed.</exception>
    public static uint ParsePortNumber(string digits)
    {
        bool ok = ushort.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out ushort number);
        TextRules.PortNumber.Require(ok, digits);
        return number;
    }

    /// <summary>Parses <c>tcp</c>, <c>udp</c> or <c>sctp</c>, ignoring case.</summary>
    /// <exception cref="SwarmException">InvalidArgument: the value is malformed.</exception>
    public static Protocol ParseProtocol(string name) =>
        name.ToLowerInvariant() switch
        {
            "tcp" => Protocol.Tcp,
            "udp" => Protocol.Udp,
            "sctp" => Protocol.Sctp,
            _ => throw TextRules.PortProtocol.Rejection(name),
        };

    /// <summary>Parses <c>host</c> or <c>ingress</c>.</summary>
    /// <exception cref="SwarmException">InvalidArgument: the value is malformed.</exception>
    public static PublishMode ParsePublishMode(string name)
    {
        TextRules.PortMode.Require(name is "host" or "ingress");
        return name == "host" ? PublishMode.Host : PublishMode.Ingress;
    }

    /// <summary>Parses an IPv4 or IPv6 address.</summary>
    /// <exception cref="SwarmException">InvalidArgument: the value is malformed.</exception>
    public static IPAddress ParseAddress(string text)
    {
        TextRules.Address.Require(IPAddress.TryParse(text, out IPAddress? address));
        return address!;
    }

    /// <summary>Parses a subnet in CIDR notation. Host bits are ignored, so <c>10.5.0.7/24</c> means <c>10.5.0.0/24</c>.</summary>
    /// <exception cref="SwarmException">InvalidArgument: the value is malformed.</exception>
    public static IPNetwork ParseSubnet(string text)
    {
        TextRules.Subnet.Require(IPNetwork.TryParse(text, out IPNetwork subnet));
        return subnet;
    }

    /// <summary>
    /// Parses an allow list entry: a single address, or a CIDR range without host bits. Errors name the setting given in
    /// <paramref name="option"/>.
    /// </summary>
    /// <exception cref="SwarmException">InvalidArgument: the value is malformed.</exception>
    public static IPNetwork ParseAddressRange(string? text, string option)
    {
        // .NET reads "10" as 0.0.0.10, and 10.0.0.5/8 as 10.0.0.0/8. Both are probably mistakes.
        string first = text?.Split('/')[0] ?? "";
        SwarmException.Require(
            IPAddress.TryParse(first, out IPAddress? address) && (first.Contains(':') || first.Split('.').Length == 4),
            $"{option} '{text}' must be an IP address or a range, for example 10.0.0.0/8"
        );
        if (first == text)
        {
            return new IPNetwork(address, 8 * address.GetAddressBytes().Length);
        }

        SwarmException.Require(
            IPNetwork.TryParse(text, out IPNetwork range) && range.BaseAddress.Equals(address),
            $"{option} '{text}' must be a range that begins with its first address, for example 10.0.0.0/8"
        );
        return range;
    }
}
