// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>The schema for a published port: <c>8080:80/udp</c>, or a mapping with <c>target</c> and <c>published</c>.</summary>
internal static class PortShape
{
    // About the memory that one port of a range takes until its stack is deployed.
    private const int PortBytes = 2 << 10;

    /// <summary>The port list. A range in short syntax expands to one entry per port.</summary>
    public static readonly Shape List = static (node, scope) =>
        node is ComposeList list
            ? new ComposeList(list.At, [.. list.Items.SelectMany(i => Read(i, scope))], list.Merge)
            : throw node.Expected("a list");

    private static readonly Shape _fields = Shapes.Keys(
        new()
        {
            ["target"] = Shapes.Number,
            ["published"] = ReadPublished,
            ["protocol"] = ReadProtocol,
            ["mode"] = Shapes.OneOf("ingress", "host"),
            ["host_ip"] = Shapes.Value(SpecParser.ParseAddress),
            ["name"] = Shapes.Text,
            ["app_protocol"] = Shapes.Ignored("published ports forward traffic regardless of the application protocol"),
        }
    );

    private static IEnumerable<ComposeNode> Read(ComposeNode node, ComposeScope scope)
    {
        if (scope.Keeps(node))
        {
            return [node];
        }

        if (node is ComposeScalar scalar)
        {
            IReadOnlyList<PortPublication> ports = scalar.Parse(ParseShort);
            scope.Count(scalar.At, (long)ports.Count * PortBytes);
            return ports.Select(p => Write(scalar.At, p));
        }

        var port = (ComposeMap)_fields(node, scope)!;
        if (port.Find("target") is null)
        {
            throw node.Reject("the key target is missing");
        }

        return [port];
    }

    private static ComposeNode? ReadProtocol(ComposeNode node, ComposeScope scope) =>
        Shapes.OneOf("tcp", "udp", "sctp")(
            scope.Keeps(node) ? node : new ComposeScalar(node.At, Shapes.RequireScalar(node).Text.ToLowerInvariant()),
            scope
        );

    // An empty string means any port. Given a range, Docker Compose picks a free local port, but we use the first.
    private static ComposeNode? ReadPublished(ComposeNode node, ComposeScope scope)
    {
        ComposeScalar published = Shapes.RequireScalar(node);
        int dash = scope.Keeps(node) ? -1 : published.Text.IndexOf('-', StringComparison.Ordinal);
        if (dash > 0)
        {
            scope.Warn(
                node.At,
                "only the first port of this range is published: use a string such as 8080-8081:80-81 to publish several ports"
            );
            published = new ComposeScalar(node.At, published.Text[..dash]);
        }

        return published.Text.Length == 0 ? null : Shapes.Number(published, scope);
    }

    // Reject the CLI's key=value port syntax. Compose files use a mapping instead.
    private static IReadOnlyList<PortPublication> ParseShort(string text) =>
        text.AsSpan().ContainsAny(',', '=')
            ? throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                "use PUBLISHED:TARGET, such as 8080:80, or a mapping with target and published"
            )
            : SpecParser.ParsePublishedPorts(text);

    private static ComposeMap Write(ComposePosition at, PortPublication port)
    {
        ComposeMap map = new ComposeMap(at, [])
            .With("mode", Text(port.Port.PublishMode.ToString()))
            .With("target", Number(port.Port.TargetPort));
        map = port.Port.PublishedPort == 0 ? map : map.With("published", Number(port.Port.PublishedPort));
        map = map.With("protocol", Text(port.Port.Protocol.ToString()));
        return port.Options.HostAddress is { } address ? map.With("host_ip", Text(address.ToString())) : map;

        ComposeScalar Number(uint value) => new(at, value.ToString(CultureInfo.InvariantCulture), isQuoted: false);

        ComposeScalar Text(string value) => new(at, value.ToLowerInvariant());
    }
}
