// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Protocol = Swarm.Api.PortConfig.Types.Protocol;

namespace Swarm.Core;

/// <summary>Parses ports in two formats: NAME:TARGET[/PROTOCOL][:PUBLISHED], and target=…,published=…,mode=…. Thread-safe.</summary>
internal static class PortText
{
    /// <summary>Parses ports.</summary>
    /// <param name="text">
    /// Comma-separated ports whose fields are separated by semicolons, or a single port with Docker-style comma-separated fields.
    /// </param>
    /// <exception cref="SwarmException">The syntax is invalid. See <see cref="TextRules"/> for the possible reasons.</exception>
    public static IReadOnlyList<PortConfig> ParseAll(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return text.Contains('=', StringComparison.Ordinal) && !text.Contains(';', StringComparison.Ordinal)
            ? [ReadFields(text)]
            : [.. text.Split(',').Select(Parse)];
    }

    /// <summary>Parses a port.</summary>
    /// <param name="text">A single port, with fields separated by commas or semicolons.</param>
    /// <exception cref="SwarmException">The syntax is invalid. See <see cref="TextRules"/> for the possible reasons.</exception>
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
            (string key, string value) = SpecParser.ParsePair(field);
            TextRules.DuplicatePortField.Require(keys.Add(key.Trim()), key);
            switch (key.Trim().ToLowerInvariant())
            {
                case "name":
                    port.Name = value;
                    break;
                case "target":
                    port.TargetPort = SpecParser.ParsePortNumber(value);
                    break;
                case "published":
                    port.PublishedPort = SpecParser.ParsePortNumber(value);
                    break;
                case "protocol":
                    port.Protocol = SpecParser.ParseProtocol(value);
                    break;
                case "mode":
                    port.PublishMode = SpecParser.ParsePublishMode(value);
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
        return slash < 0
            ? (SpecParser.ParsePortNumber(part), null)
            : (SpecParser.ParsePortNumber(part[..slash]), SpecParser.ParseProtocol(part[(slash + 1)..]));
    }
}
