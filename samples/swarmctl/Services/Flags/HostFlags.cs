// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>
/// The <c>--host</c>, <c>--host-add</c> and <c>--host-rm</c> flags. A bare name publishes the service through the gateways, while
/// NAME:ADDRESS adds a hosts file entry, as in Docker.
/// </summary>
internal sealed class HostFlags
{
    /// <summary>Gets the flags.</summary>
    public EditFlags Hosts { get; } =
        new(
            static (name, description) => Flag.Many(name, description, "host", static text => text.Split(',').Select(Parse)),
            "--host",
            "gateway host names (shop.example.com) or hosts file entries (NAME:ADDRESS)",
            KeyOf,
            "host"
        );

    /// <summary>Applies the flags to a service spec.</summary>
    /// <param name="result">The parsed command line.</param>
    /// <param name="spec">The service spec.</param>
    public void Apply(ParseResult result, ServiceSpec spec)
    {
        if (!Hosts.IsSet(result))
        {
            return;
        }

        MapField<string, string> labels = spec.Annotations.Labels;
        string[] names = labels
            .GetValueOrDefault(GatewayLabels.Host, "")
            .Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        string[] before = [.. names, .. spec.Task.Container?.Hosts ?? []];
        RepeatedField<string> hosts = [.. before];
        Hosts.Apply(result, hosts);

        // Replacing only gateway names preserves the hosts file entries, and vice versa.
        if (result.GetValue(Hosts.Replace) is [var first, ..] given && given.All(h => IsHostsFileEntry(h) == IsHostsFileEntry(first)))
        {
            string[] removed = result.GetValue(Hosts.Remove) ?? [];
            hosts.AddRange([
                .. before.Where(h => IsHostsFileEntry(h) != IsHostsFileEntry(first) && !hosts.Contains(h) && !removed.Contains(KeyOf(h))),
            ]);
        }

        Cli.Require(
            spec.Task.Container is not null || !hosts.Any(IsHostsFileEntry),
            "--host NAME:ADDRESS works only for containers, but this service does not run containers"
        );
        if (spec.Task.Container is { } container)
        {
            SpecFlags.Replace(container.Hosts, hosts.Where(IsHostsFileEntry));
        }

        if (hosts.All(IsHostsFileEntry))
        {
            labels.Remove(GatewayLabels.Host);
        }
        else
        {
            labels[GatewayLabels.Host] = string.Join(',', hosts.Where(static h => !IsHostsFileEntry(h)));
        }
    }

    private static string Parse(string text)
    {
        if (text.Contains("://", StringComparison.Ordinal))
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, "use only the URL's host name, such as shop.example.com");
        }

        if (text.Contains(':', StringComparison.Ordinal))
        {
            return SpecParser.ParseHost(text);
        }

        if (text.Contains('.', StringComparison.Ordinal) && !IsHostsFileEntry(text))
        {
            return text;
        }

        throw new SwarmException(
            SwarmErrorCode.InvalidArgument,
            "use a host name such as shop.example.com, or NAME:ADDRESS such as database:10.0.0.5"
        );
    }

    // The spec uses hosts file syntax (ADDRESS NAME), while the flags use Docker's (NAME:ADDRESS).
    private static bool IsHostsFileEntry(string host) => host.Any(char.IsWhiteSpace);

    private static string KeyOf(string host) => host.Split(' ', 2) is [var address, var name] ? $"{name}:{address}" : host;
}
