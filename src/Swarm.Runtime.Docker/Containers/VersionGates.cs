// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime.Docker.Engine;
using MountType = Swarm.Api.Mount.Types.Type;

namespace Swarm.Runtime.Docker.Containers;

/// <summary>A feature that not all engines support.</summary>
/// <param name="Feature">The name of the feature for error messages.</param>
/// <param name="Since">The API version that introduced the feature. Older engines silently ignore it.</param>
/// <param name="IsUsed">Checks whether a task uses the feature.</param>
internal sealed record VersionGate(string Feature, Version Since, Func<ClusterTask, bool> IsUsed);

/// <summary>
/// Lists the features that older engines lack, based on the Engine API changelog. Features with a fallback, such as the CPU limit and
/// mounts (<see cref="MountPlanner.PutAsBinds"/>), are omitted.
/// </summary>
internal static class VersionGates
{
    public static IReadOnlyList<VersionGate> All { get; } =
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
        new("a GPU or another device with a driver", new(1, 40), DevicePlanner.NeedsRequests),
        new("a bind mount that creates its source", new(1, 42), static t => AnyBind(t, static o => o.Createmountpoint)),
        new("a health check start interval", new(1, 44), static t =>
            Of(t).Healthcheck?.StartInterval is { } d && d.ToTimeSpan() > default(TimeSpan)
        ),
        new("a recursive read-only bind mount", new(1, 44), static t => AnyBind(t, static o => o.Readonlyforcerecursive)),
        new("a volume subpath", new(1, 45), static t => AnyVolume(t, static o => o.Subpath.Length > 0)),
        new("a tmpfs mount option", new(1, 46), static t =>
            Of(t).Mounts.Any(static m => m.Type == MountType.Tmpfs && m.TmpfsOptions is { } o && MountPlanner.HasOptions(o))
        ),
    ];

    /// <summary>Verifies that the engine supports every feature that a task uses.</summary>
    /// <exception cref="TaskControllerException">Fatal: a feature is unsupported. The message names the required version.</exception>
    public static void Check(ClusterTask task, Version engine)
    {
        if (engine < EngineAccess.MinApiVersion)
        {
            throw Rejection("a task", EngineAccess.MinApiVersion, engine);
        }

        foreach (VersionGate gate in All)
        {
            if (engine < gate.Since && gate.IsUsed(task))
            {
                throw Rejection(gate.Feature, gate.Since, engine);
            }
        }
    }

    private static TaskControllerException Rejection(string feature, Version since, Version engine) =>
        new($"{feature} requires Docker Engine API {since} or newer, but this node uses API {engine}");

    private static ContainerSpec Of(ClusterTask task) => task.Spec.Container;

    private static IEnumerable<PortConfig> HostPorts(ClusterTask task) =>
        (task.Endpoint?.Ports ?? []).Where(static port => port.PublishMode == PortConfig.Types.PublishMode.Host);

    private static bool AnyBind(ClusterTask task, Func<Api.Mount.Types.BindOptions, bool> uses) =>
        Of(task).Mounts.Any(mount => mount.Type == MountType.Bind && mount.BindOptions is { } options && uses(options));

    private static bool AnyVolume(ClusterTask task, Func<Api.Mount.Types.VolumeOptions, bool> uses) =>
        Of(task).Mounts.Any(mount => mount.Type == MountType.Volume && mount.VolumeOptions is { } options && uses(options));
}
