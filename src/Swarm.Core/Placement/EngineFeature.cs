// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;
using MountType = Swarm.Api.Mount.Types.Type;

namespace Swarm.Core.Internal;

/// <summary>A container setting that older Docker Engines would silently ignore. Immutable.</summary>
/// <param name="Name">The name of the setting, for error messages.</param>
/// <param name="Since">The Engine API version that introduced it.</param>
/// <param name="IsUsed">Checks whether a container task uses it.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record EngineFeature(string Name, System.Version Since, Func<ClusterTask, bool> IsUsed)
{
    /// <summary>The engine label in which a node reports the Engine API version that it uses.</summary>
    public const string VersionLabel = NodeReports.CapabilityPrefix + "engine-api";

    /// <summary>
    /// Gets the settings, based on the Engine API changelog. Those with a fallback, such as the CPU limit and mounts, are omitted.
    /// </summary>
    public static IReadOnlyList<EngineFeature> All { get; } =
    [
        new("an init process (init)", new(1, 25), static t => Of(t).Init is not null),
        new("a volume label", new(1, 25), static t => AnyVolume(t, static o => o.Labels.Count > 0)),
        new("a mount's volume driver", new(1, 25), static t => AnyVolume(t, static o => o.DriverConfig is not null)),
        new("a health check start period", new(1, 29), static t =>
            Of(t).Healthcheck?.StartPeriod is { } d && d.ToTimeSpan() > default(TimeSpan)
        ),
        new("a named pipe mount", new(1, 32), static t => Of(t).Mounts.Any(static m => m.Type == MountType.Npipe)),
        new("a published SCTP port", new(1, 37), static t => HostPorts(t).Any(static p => p.Protocol == PortConfig.Types.Protocol.Sctp)),
        new("a non-recursive bind", new(1, 40), static t => AnyBind(t, static o => o.Nonrecursive)),
        new("a credential spec from a config", new(1, 40), static t =>
            Of(t).Privileges?.CredentialSpec?.SourceCase == Privileges.Types.CredentialSpec.SourceOneofCase.Config
        ),
        new("a bind mount that creates its source", new(1, 42), static t => AnyBind(t, static o => o.Createmountpoint)),
        new("a health check start interval", new(1, 44), static t =>
            Of(t).Healthcheck?.StartInterval is { } d && d.ToTimeSpan() > default(TimeSpan)
        ),
        new("a recursive read-only bind mount", new(1, 44), static t => AnyBind(t, static o => o.Readonlyforcerecursive)),
        new("a volume subpath", new(1, 45), static t => AnyVolume(t, static o => o.Subpath.Length > 0)),
        new("a tmpfs mount option", new(1, 46), static t =>
            Of(t).Mounts.Any(static m => m.Type == MountType.Tmpfs && m.TmpfsOptions is { Options: not ("" or "null") })
        ),
    ];

    /// <summary>Explains why an engine is too old for this setting.</summary>
    public string DescribeMissing(System.Version engine) =>
        $"{Name} requires Docker Engine API {Since} or newer, but this node uses API {engine}";

    private static ContainerSpec Of(ClusterTask task) => task.Spec.Container;

    private static IEnumerable<PortConfig> HostPorts(ClusterTask task) =>
        (task.Endpoint?.Ports ?? []).Where(static port => port.PublishMode == PortConfig.Types.PublishMode.Host);

    private static bool AnyBind(ClusterTask task, Func<Mount.Types.BindOptions, bool> uses) =>
        Of(task).Mounts.Any(mount => mount.Type == MountType.Bind && mount.BindOptions is { } options && uses(options));

    private static bool AnyVolume(ClusterTask task, Func<Mount.Types.VolumeOptions, bool> uses) =>
        Of(task).Mounts.Any(mount => mount.Type == MountType.Volume && mount.VolumeOptions is { } options && uses(options));
}
