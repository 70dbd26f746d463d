// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Api;
using Protocol = Swarm.Api.PortConfig.Types.Protocol;
using PublishMode = Swarm.Api.PortConfig.Types.PublishMode;

namespace Swarm.Core.Internal;

/// <summary>Parses ports in two formats: NAME:TARGET[/PROTOCOL][:PUBLISHED], and target=…,published=…,mode=…. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class PortText
{
    /// <summary>Parses ports.</summary>
    /// <param name="text">
    /// Ports, separated by commas. If fields are separated by commas instead of semicolons, as in Docker, the text is one port.
    /// </param>
    /// <returns>The ports.</returns>
    /// <exception cref="SwarmException">The text has another format. <see cref="TextRules"/> contains the reasons.</exception>
    public static IReadOnlyList<PortConfig> ParseAll(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return text.Contains('=', StringComparison.Ordinal) && !text.Contains(';', StringComparison.Ordinal)
            ? [ReadFields(text)]
            : [.. text.Split(',').Select(Parse)];
    }

    /// <summary>Parses a port.</summary>
    /// <param name="text">One port. Its fields are separated by commas or semicolons.</param>
    /// <returns>The port.</returns>
    /// <exception cref="SwarmException">The text has another format. <see cref="TextRules"/> contains the reasons.</exception>
    public static PortConfig Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return text.Contains('=', StringComparison.Ordinal) ? ReadFields(text) : ReadShort(text);
    }

    private static PortConfig ReadShort(string text)
    {
        string[] parts = text.Split(':');
        TextRules.PortForm.Require(parts.Length is 2 or 3);
        (uint target, Protocol? protocol) = ReadPort(parts[1]);
        var port = new PortConfig
        {
            Name = parts[0],
            TargetPort = target,
            Protocol = protocol ?? Protocol.Tcp,
        };
        if (parts.Length == 3)
        {
            (uint published, Protocol? second) = ReadPort(parts[2]);
            TextRules.PortProtocols.Require(second is null || second == port.Protocol);
            port.PublishedPort = published;
        }

        return port;
    }

    private static PortConfig ReadFields(string text)
    {
        var port = new PortConfig();
        var keys = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        foreach (string field in text.Split([';', ','], StringSplitOptions.RemoveEmptyEntries))
        {
            (string key, string value) = SpecText.ParsePair(field);
            TextRules.PortRepeated.Require(keys.Add(key.Trim()), key);
            switch (key.Trim().ToLowerInvariant())
            {
                case "name":
                    port.Name = value;
                    break;
                case "target":
                    port.TargetPort = ReadNumber(value);
                    break;
                case "published":
                    port.PublishedPort = ReadNumber(value);
                    break;
                case "protocol":
                    port.Protocol = ReadProtocol(value);
                    break;
                case "mode":
                    port.PublishMode = ReadMode(value);
                    break;
                default:
                    throw TextRules.PortForm.Rejection();
            }
        }

        return port;
    }

    private static (uint Number, Protocol? Protocol) ReadPort(string part)
    {
        int slash = part.IndexOf('/', StringComparison.Ordinal);
        return slash < 0 ? (ReadNumber(part), null) : (ReadNumber(part[..slash]), ReadProtocol(part[(slash + 1)..]));
    }

    /// <summary>Parses a port number.</summary>
    /// <param name="digits">The text.</param>
    /// <returns>The number, from 0 to 65535.</returns>
    public static uint ReadNumber(string digits)
    {
        bool ok = ushort.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out ushort number);
        TextRules.PortNumber.Require(ok, digits);
        return number;
    }

    /// <summary>Parses the mode of a published port.</summary>
    /// <param name="name">The text.</param>
    /// <returns>The mode.</returns>
    public static PublishMode ReadMode(string name)
    {
        TextRules.PortMode.Require(name is "host" or "ingress");
        return name == "host" ? PublishMode.Host : PublishMode.Ingress;
    }

    /// <summary>Parses a protocol.</summary>
    /// <param name="name">The text, in any case.</param>
    /// <returns>The protocol.</returns>
    public static Protocol ReadProtocol(string name) =>
        name.ToLowerInvariant() switch
        {
            "tcp" => Protocol.Tcp,
            "udp" => Protocol.Udp,
            "sctp" => Protocol.Sctp,
            _ => throw TextRules.PortProtocol.Rejection(name),
        };
}
