// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Protocol = Swarm.Api.PortConfig.Types.Protocol;
using PublishMode = Swarm.Api.PortConfig.Types.PublishMode;

namespace Swarm.Core;

/// <summary>Parses published ports in Docker's short and long syntax. Thread-safe.</summary>
/// <remarks>
/// <para>The short format is <c>[ADDRESS:][PUBLISHED:]TARGET[/PROTOCOL]</c>, for example <c>30000:80</c> or <c>10.0.0.5:30053:53/udp</c>.
/// Ports can be ranges, for example <c>30000-30002:80-82</c>. More fields can follow, for example <c>30000:80,local=true</c>.</para>
/// <para>The long format consists of fields: <c>published=30000,target=80,protocol=tcp,mode=ingress,local=true,address=10.0.0.5,keep-address=false</c>.</para>
/// </remarks>
internal static class PublishText
{
    /// <summary>Parses ports.</summary>
    /// <param name="text">A port or port range. If the published port is omitted, the cluster picks a free one.</param>
    /// <returns>The ports, which default to TCP and ingress mode.</returns>
    /// <exception cref="SwarmException">The syntax is invalid. See <see cref="TextRules"/> for the possible reasons.</exception>
    public static IReadOnlyList<PortPublication> Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        var fields = new Fields();
        string[] parts = text.Split(',');
        int first = 0;
        if (!parts[0].Contains('=', StringComparison.Ordinal))
        {
            ReadShort(parts[0], fields);
            first = 1;
        }

        foreach (string part in parts.AsSpan(first))
        {
            (string key, string value) = SpecParser.ParsePair(part);
            Read(key.Trim().ToLowerInvariant(), value.Trim(), fields);
        }

        TextRules.PublishForm.Require(fields.Target.Length > 0);
        TextRules.PublishLocal.Require(!fields.Options.IsLocal || fields.Port.PublishMode == PublishMode.Ingress);
        TextRules.PublishKeepAddress.Require(fields.Options.PreserveClientAddress || fields.Port.PublishMode == PublishMode.Ingress);
        return Expand(fields);
    }

    private static void ReadShort(string text, Fields fields)
    {
        int slash = text.IndexOf('/', StringComparison.Ordinal);
        if (slash >= 0)
        {
            Read("protocol", text[(slash + 1)..], fields);
            text = text[..slash];
        }

        // Parse from the right, because IPv6 addresses contain colons.
        int target = text.LastIndexOf(':');
        Read("target", text[(target + 1)..], fields);
        if (target < 0)
        {
            return;
        }

        int published = target == 0 ? -1 : text.LastIndexOf(':', target - 1);
        string port = text[(published + 1)..target];
        if (port.Length > 0)
        {
            Read("published", port, fields);
        }

        if (published > 0)
        {
            Read("address", text[..published], fields);
        }
    }

    private static void Read(string key, string value, Fields fields)
    {
        TextRules.DuplicatePortField.Require(fields.Keys.Add(key), key);
        switch (key)
        {
            case "name":
                fields.Port.Name = value;
                break;
            case "target":
                fields.Target = value;
                break;
            case "published":
                fields.Published = value;
                break;
            case "protocol":
                fields.Port.Protocol = SpecParser.ParseProtocol(value);
                break;
            case "mode":
                fields.Port.PublishMode = SpecParser.ParsePublishMode(value);
                break;
            case "local":
                TextRules.TrueOrFalse.Require(value is "" or "true" or "false", key);
                fields.Options = fields.Options with { IsLocal = value != "false" };
                break;
            case "keep-address":
                TextRules.TrueOrFalse.Require(value is "" or "true" or "false", key);
                fields.Options = fields.Options with { PreserveClientAddress = value != "false" };
                break;
            case "address":
                TextRules.PublishAddress.Require(IPAddress.TryParse(value.Trim('[', ']'), out IPAddress? address), value);
                fields.Options = fields.Options with { HostAddress = address };
                break;
            default:
                throw TextRules.PublishForm.Rejection();
        }
    }

    private static List<PortPublication> Expand(Fields fields)
    {
        (uint target, uint targets) = ReadRange(fields.Target);
        (uint published, uint count) = fields.Published.Length > 0 ? ReadRange(fields.Published) : (0, targets);
        TextRules.PublishRange.Require(targets == 1 || targets == count, fields.Published, fields.Target);
        var ports = new List<PortPublication>((int)count);
        for (uint i = 0; i < count; i++)
        {
            PortConfig port = fields.Port.Clone();
            port.TargetPort = targets == 1 ? target : target + i;
            port.PublishedPort = published == 0 ? 0 : published + i;
            ports.Add(new PortPublication(port, fields.Options));
        }

        return ports;
    }

    private static (uint First, uint Count) ReadRange(string text)
    {
        int dash = text.IndexOf('-', StringComparison.Ordinal);
        uint first = SpecParser.ParsePortNumber(dash < 0 ? text : text[..dash]);
        uint last = dash < 0 ? first : SpecParser.ParsePortNumber(text[(dash + 1)..]);
        TextRules.PortNumber.Require(first <= last && (dash < 0 || first > 0), text);
        return (first, last - first + 1);
    }

    private sealed class Fields
    {
        public HashSet<string> Keys { get; } = new(StringComparer.Ordinal);

        public PortConfig Port { get; } = new();

        public string Target { get; set; } = "";

        public string Published { get; set; } = "";

        public PublishOptions Options { get; set; } = new();
    }
}
