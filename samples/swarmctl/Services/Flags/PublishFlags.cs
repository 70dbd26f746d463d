// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api;
using Swarm.Core;
using Mode = Swarm.Api.EndpointSpec.Types.ResolutionMode;
using PublishMode = Swarm.Api.PortConfig.Types.PublishMode;

namespace Swarm.Samples.Swarmctl;

/// <summary>Flags for a service's published ports and endpoint mode.</summary>
internal sealed class PublishFlags
{
    private const string Format =
        "[ADDRESS:]PUBLISHED:TARGET[/PROTOCOL], such as 30000:80; add ,local=true to route only to tasks on the same node; add "
        + ",keep-address=false to hide client addresses; or published=30000,target=80,mode=host";

    private readonly Option<PortConfig[]> _ports = Flag.Many(
        "--ports",
        "Published ports, such as target=80,published=8080,mode=host; or NAME:TARGET[/PROTOCOL][:PUBLISHED], such as web:80/tcp:8080",
        "port",
        SpecParser.ParseNamedPorts
    );

    private readonly Option<PortPublication[]> _publish = Create("--publish", "Published ports: " + Format, "-p");

    private readonly Option<PortPublication[]> _add = Create("--publish-add", "Add or update a published port", "--port-add");

    private readonly Option<PortPublication[]> _remove = Create(
        "--publish-rm",
        "Remove a published port by its target port, such as 80 or 53/udp",
        "--port-rm"
    );

    private readonly Option<string?> _mode = Flag.OneOf(
        "--endpoint-mode",
        "Endpoint mode: vip (default, one virtual IP) or dnsrr (DNS round-robin across tasks)",
        "vip",
        "dnsrr"
    );

    /// <summary>Gets the flags that <c>create</c> and <c>update</c> share.</summary>
    public IEnumerable<Option> All => [_ports, _publish, _mode];

    /// <summary>Gets the update-only flags that add or remove individual ports.</summary>
    public IEnumerable<Option> Edits => [_add, _remove];

    /// <summary>Applies the flags to a service's published ports.</summary>
    /// <param name="result">The parsed command line.</param>
    /// <param name="spec">The service spec.</param>
    /// <exception cref="SwarmException">
    /// A port being removed is not published, or the service's tasks don't support a requested port.
    /// </exception>
    public void Apply(ParseResult result, ServiceSpec spec)
    {
        if (result.GetWord<Mode>(_mode) is { } mode)
        {
            (spec.Endpoint ??= new EndpointSpec()).Mode = mode;
        }

        if (!result.IsSet(_ports) && !result.IsSet(_publish) && !Edits.Any(result.IsSet))
        {
            return;
        }

        if (result.IsSet(_ports) || result.IsSet(_publish))
        {
            Replace(result, spec);
        }

        foreach (PortPublication removed in result.GetValue(_remove) ?? [])
        {
            string existing = string.Join(", ", (spec.Endpoint?.Ports ?? []).Select(Describe).Distinct());
            Cli.Require(
                PortPublication.Remove(spec, removed.Port.TargetPort, removed.Port.Protocol),
                $"the service does not publish target port {Describe(removed.Port)}. Published target ports: "
                    + (existing.Length > 0 ? existing : "none")
            );
        }

        foreach (PortPublication added in result.GetValue(_add) ?? [])
        {
            RequireFree(spec, added.Port);
            added.ReplaceIn(spec);
        }

        // A process already shares its node's network, so there is nothing for host mode to map.
        bool isProcess = spec.Task.IsProcess();
        Cli.Require(
            !isProcess || spec.Endpoint?.Ports.Any(static p => p.PublishMode == PublishMode.Host) != true,
            "a process opens its own ports on its node: mode=host works only for containers"
        );
    }

    private static Option<PortPublication[]> Create(string name, string description, string alias) =>
        Flag.Many(name, description, "port", SpecParser.ParsePublishedPorts).WithAlias(alias);

    private static string Describe(PortConfig port) => $"{port.TargetPort}/{port.Protocol.ToString().ToLowerInvariant()}";

    // Like Docker, reject a published port that is already mapped, so that a typo can't send clients to a different target port.
    private static void RequireFree(ServiceSpec spec, PortConfig added)
    {
        PortConfig? other =
            added.PublishedPort == 0
                ? null
                : spec.Endpoint?.Ports.FirstOrDefault(p =>
                    p.PublishedPort == added.PublishedPort && p.Protocol == added.Protocol && p.TargetPort != added.TargetPort
                );
        if (other is not null)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"port {other.PublishedPort} is already mapped to target port {Describe(other)}. To replace it, add --publish-rm "
                    + $"{Describe(other)}"
            );
        }
    }

    private void Replace(ParseResult result, ServiceSpec spec)
    {
        PortConfig[] before = [.. spec.Endpoint?.Ports ?? []];
        foreach (PortConfig port in before)
        {
            PortPublication.Remove(spec, port.TargetPort, port.Protocol);
        }

        IEnumerable<PortPublication> ports = (result.GetValue(_ports) ?? [])
            .Select(static p => new PortPublication(p, new PublishOptions()))
            .Concat(result.GetValue(_publish) ?? []);
        foreach (PortPublication port in ports)
        {
            port.AddTo(spec);
        }
    }
}
