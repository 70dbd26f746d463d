// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api;
using Swarm.Core;
using Availability = Swarm.Api.VolumeSpec.Types.VolumeAvailability;
using Scope = Swarm.Api.VolumeAccessMode.Types.Scope;
using Sharing = Swarm.Api.VolumeAccessMode.Types.Sharing;

namespace Swarm.Samples.Swarmctl;

/// <summary>The argument and flags for <c>volume create</c>, named to match Docker.</summary>
internal sealed class VolumeCreateFlags
{
    private readonly Argument<string> _name = new("name") { Description = "Name of the new volume" };

    private readonly Option<string?> _driver = Flag.Text("--driver", "Storage plugin name (see swarmd --volume-plugin)", "driver")
        .WithAlias("-d");

    private readonly Option<string[]> _options = Flag.Pairs("--opt", "Storage plugin options").WithAlias("-o");

    private readonly Option<string?> _type = Flag.OneOf(
        "--type",
        "Access type: mount (file system, default) or block (block device)",
        "mount",
        "block"
    );

    private readonly Option<string?> _scope = Flag.OneOf(
        "--scope",
        "How many nodes can use the volume at once: single (default) or multi",
        "single",
        "multi"
    );

    private readonly Option<string?> _sharing = Flag.OneOf(
        "--sharing",
        "How tasks can share the volume: none (one task only, default), readonly, onewriter or all",
        "none",
        "readonly",
        "onewriter",
        "all"
    );

    private readonly Option<string?> _group = Flag.Text(
        "--group",
        "Volume group. A service can request any volume in a group with group:NAME",
        "group"
    );

    private readonly Option<long?> _required = Flag.Value("--required-bytes", "Minimum size, such as 10g", "bytes", SpecParser.ParseBytes);

    private readonly Option<long?> _limit = Flag.Value("--limit-bytes", "Maximum size (default: no limit)", "bytes", SpecParser.ParseBytes);

    private readonly Option<Topology[]> _topologyRequired = Topologies(
        "--topology-required",
        "Topology that the volume must be accessible from, such as zone=a"
    );

    private readonly Option<Topology[]> _topologyPreferred = Topologies(
        "--topology-preferred",
        "Topology that the volume should be accessible from, in order of preference"
    );

    private readonly Option<string[]> _secrets = Flag.Pairs("--secret", "Secrets for the storage plugin: KEY=SECRET");

    private readonly Option<string?> _availability = CreateAvailability();

    private readonly Option<string[]> _labels = Flag.Pairs("--label", "Volume labels");

    /// <summary>Creates the --availability flag, which is shared with <c>volume update</c>.</summary>
    public static Option<string?> CreateAvailability() =>
        Flag.OneOf("--availability", "active, pause (no new tasks) or drain (also stop the current tasks)", "active", "pause", "drain");

    /// <summary>Gets the argument and all flags.</summary>
    public IEnumerable<Symbol> All =>
        [
            _name,
            _driver,
            _options,
            _type,
            _scope,
            _sharing,
            _group,
            _required,
            _limit,
            _topologyRequired,
            _topologyPreferred,
            _secrets,
            _availability,
            _labels,
        ];

    /// <summary>Converts the flags to a spec.</summary>
    /// <param name="run">The current invocation, used to resolve secret names to IDs.</param>
    /// <exception cref="SwarmException">The driver is missing, or a secret does not exist.</exception>
    public async Task<VolumeSpec> ToSpecAsync(Invocation run)
    {
        Cli.Require(run.Get(_driver) is { Length: > 0 }, "a storage plugin is required: add --driver NAME");
        var spec = new VolumeSpec
        {
            Annotations = new Annotations { Name = run.Get(_name) },
            Driver = new Driver { Name = run.Get(_driver) },
            Group = run.Get(_group) ?? "",
            AccessMode = ToAccessMode(run.Result),
            Availability = run.Result.GetWord<Availability>(_availability) ?? Availability.Active,
        };
        SpecFlags.ReplacePairs(spec.Annotations.Labels, run.Get(_labels) ?? []);
        SpecFlags.ReplacePairs(spec.Driver.Options, run.Get(_options) ?? []);
        if ((run.Get(_required) ?? run.Get(_limit)) is not null)
        {
            spec.CapacityRange = new CapacityRange { RequiredBytes = run.Get(_required) ?? 0, LimitBytes = run.Get(_limit) ?? 0 };
        }

        Topology[] required = run.Get(_topologyRequired) ?? [],
            preferred = run.Get(_topologyPreferred) ?? [];
        if (required.Length + preferred.Length > 0)
        {
            spec.AccessibilityRequirements = new TopologyRequirement { Requisite = { required }, Preferred = { preferred } };
        }

        foreach (string pair in run.Get(_secrets) ?? [])
        {
            (string key, string name) = SpecParser.ParsePair(pair);
            spec.Secrets.Add(new VolumeSecret { Key = key, Secret = (await run.Client.Secrets.ResolveAsync(name, run.Cancellation)).Id });
        }

        return spec;
    }

    private static Option<Topology[]> Topologies(string name, string description) =>
        Flag.Many<Topology>(name, description, "topology", static text =>
        {
            var topology = new Topology();
            SpecFlags.ReplacePairs(topology.Segments, text.Split(','));
            return [topology];
        });

    private VolumeAccessMode ToAccessMode(ParseResult result)
    {
        var access = new VolumeAccessMode
        {
            Scope = result.GetValue(_scope) == "multi" ? Scope.MultiNode : Scope.SingleNode,
            Sharing = result.GetWord<Sharing>(_sharing) ?? Sharing.None,
        };
        if (result.GetValue(_type) == "block")
        {
            access.Block = new VolumeAccessMode.Types.BlockVolume();
        }
        else
        {
            access.Mount = new VolumeAccessMode.Types.MountVolume();
        }

        return access;
    }
}
