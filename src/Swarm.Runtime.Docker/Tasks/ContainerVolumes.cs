// SPDX-License-Identifier: Apache-2.0
using System.Formats.Tar;
using Docker.DotNet;
using Docker.DotNet.Models;
using Microsoft.Extensions.Logging;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Archives;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Containers;

/// <summary>Guards against data loss in a container's local volumes.</summary>
internal static class ContainerVolumes
{
    private const string All = "*";

    /// <summary>Gets whether a task is a run, a sandbox or part of a batch job, whose anonymous volumes would pile up.</summary>
    public static bool IsShortLived(ClusterTask task) => TaskSettings.IsStandalone(task) || task.JobIteration is not null;

    /// <summary>Gets whether none of a container's anonymous volumes needs to be kept.</summary>
    public static bool AreAllTemporary(ContainerInspectResponse? container) =>
        container?.Config?.Labels is { } labels && labels.TryGetValue(ContainerLabels.TemporaryVolumes, out string? paths) && paths == All;

    /// <summary>Gets whether a mount is a writable volume that was created for this container, rather than mounted by name.</summary>
    public static bool IsAnonymous(MountPoint mount, ContainerInspectResponse container) =>
        mount.RW
        && IsLocal(mount)
        && VolumeIdentities.IsAnonymous(mount.Name)
        && container.HostConfig?.Mounts?.Any(m => m.Source == mount.Name) != true;

    /// <summary>Labels new volumes with their identity, and records which anonymous volumes are temporary.</summary>
    public static void Mark(ClusterTask task, CreateContainerParameters container)
    {
        IList<Mount> mounts = container.HostConfig?.Mounts ?? [];
        foreach (Mount mount in mounts.Where(static m => m is { Type: "volume", Source.Length: > 0 }))
        {
            if (mount.VolumeOptions?.DriverConfig?.Name is null or "" or LocalVolumes.Driver)
            {
                // The engine ignores the labels if the volume exists.
                mount.VolumeOptions ??= new VolumeOptions();
                mount.VolumeOptions.Labels ??= new Dictionary<string, string>(StringComparer.Ordinal);
                mount.VolumeOptions.Labels[EngineVolumes.CreatorLabel] = task.Id;
            }
        }

        // Volumes for copied secrets follow the spec's mounts in the plan.
        string[] temporary =
            IsShortLived(task) || LocalVolumes.MayLoseData(task.ServiceAnnotations)
                ? [All]
                :
                [
                    .. mounts
                        .Where(static m => m.Type == "volume")
                        .Skip(task.Spec.Container.Mounts.Count(static m => m.Type == Api.Mount.Types.Type.Volume))
                        .Where(static m => m.Source is null)
                        .Select(static m => m.Target!),
                ];
        if (temporary.Length > 0)
        {
            container.Labels![ContainerLabels.TemporaryVolumes] = string.Join('\n', temporary);
        }
    }

    /// <summary>Verifies that a task's data volumes still exist. The engine would otherwise silently create empty ones.</summary>
    /// <exception cref="TaskControllerException">A volume is missing or has been replaced by another with the same name.</exception>
    public static async Task RequireExpectedAsync(ClusterTask task, EngineAccess access, ILogger logger, CancellationToken stop)
    {
        foreach (string volume in DataLocationRecords.GetExpectedVolumes(task))
        {
            string? identity = await VolumeIdentities.FindAsync(volume, access, stop);
            if (identity is null || EngineVolumes.IdentitiesDiffer(identity, DataLocationRecords.GetExpectedIdentity(task, volume)))
            {
                string next = identity is null
                    ? "It was removed or pruned, or the Docker Engine's disk was replaced"
                    : "It was deleted, and a different volume now has its name";
                next += TaskSettings.IsStandalone(task) ? ". To start over, call Volumes.RemoveLocalAsync" : "";
                throw new TaskControllerException($"the volume {volume} that held this task's data no longer exists. {next}")
                {
                    Reason = StatusReason.DataGone,
                };
            }

            if (identity == EngineVolumes.ForeignIdentity)
            {
                DockerLog.VolumeNotVerified(logger, task.Id, volume);
            }
        }
    }

    /// <summary>
    /// Verifies that no other node's copy of a service still writes to its volumes. Such a container outlives its node, so a node with a
    /// new state directory would start a second database on the same files.
    /// </summary>
    /// <exception cref="TaskControllerException">There is one.</exception>
    public static async Task RequireNoOtherWriterAsync(
        ClusterTask task,
        CreateContainerParameters container,
        EngineAccess access,
        CancellationToken stop
    )
    {
        if (!PinnedTasks.IsPinned(task))
        {
            return;
        }

        HashSet<string?> sources =
        [
            .. container.HostConfig?.Mounts?.Where(static m => m.ReadOnly != true).Select(static m => m.Source) ?? [],
        ];
        string service = $"{ContainerLabels.ServiceName}={task.ServiceAnnotations?.Name}";
        IList<ContainerListResponse> copies = await access.ListContainersAsync(
            EngineAccess.Filters(("label", [service]), ("status", ["running", "paused"])),
            stop
        );
        foreach (ContainerListResponse other in copies.Where(c => c.Labels?.Contains(new(ContainerLabels.Owner, task.NodeId)) != true))
        {
            if (other.Mounts?.FirstOrDefault(m => m.RW && m.Type == "volume" && sources.Contains(m.Name)) is { } shared)
            {
                throw new TaskControllerException(
                    $"the volume {shared.Name} is still in use by this service's container from another node or state directory. "
                        + $"Go back to that state directory, or run 'docker stop {other.ID[..12]}'"
                );
            }
        }
    }

    /// <summary>Verifies that existing volumes have the options that the mounts ask for. The engine would silently ignore them.</summary>
    /// <exception cref="TaskControllerException">A volume was created with other options.</exception>
    public static async Task RequireSameOptionsAsync(CreateContainerParameters container, EngineAccess access, CancellationToken stop)
    {
        foreach (Mount mount in (container.HostConfig?.Mounts ?? []).Where(static m => m is { Type: "volume", Source.Length: > 0 }))
        {
            // A mount without options accepts any volume, unless a stack defines it.
            IDictionary<string, string> wanted = mount.VolumeOptions?.DriverConfig?.Options ?? new Dictionary<string, string>();
            bool isFromStack = IsFromStack(mount.VolumeOptions?.Labels);
            if (wanted.Count == 0 && !isFromStack)
            {
                continue;
            }

            VolumeResponse? volume = await access.CallIfExistsAsync(
                (client, token) => client.Volumes.InspectAsync(mount.Source!, token),
                stop
            );
            if (volume is null || (wanted.Count == 0 && !IsFromStack(volume.Labels)))
            {
                continue;
            }

            // The values can contain passwords.
            if (FindChangedOptions(volume, wanted) is { Length: > 0 } names)
            {
                throw new TaskControllerException(
                    $"the volume {mount.Source} already exists with different driver options ({string.Join(", ", names)}), and volumes "
                        + "cannot be modified. Use a new volume name, restore the old options, or remove the volume on this node"
                );
            }
        }

        static bool IsFromStack(IDictionary<string, string>? labels) => labels?.ContainsKey(ObjectNaming.StackLabel) == true;
    }

    /// <summary>Describes the volumes for the task status, or returns null if the engine cannot inspect them.</summary>
    public static async Task<string?> DescribeAsync(
        ClusterTask task,
        ContainerInspectResponse container,
        EngineAccess access,
        CancellationToken stop
    )
    {
        var named = new List<(string Name, string Identity)>();
        try
        {
            IReadOnlyList<string> followed = LocalVolumes.GetFollowedSources(task);
            IEnumerable<MountPoint> tracked = (container.Mounts ?? []).Where(m => IsLocal(m) && (m.RW || followed.Contains(m.Name)));
            foreach (MountPoint mount in tracked.Where(static m => !VolumeIdentities.IsAnonymous(m.Name)))
            {
                named.Add((mount.Name!, await VolumeIdentities.FindAsync(mount.Name!, access, stop) ?? ""));
            }
        }
        catch (DockerApiException)
        {
            return null;
        }

        return EngineVolumes.FormatMounted(
            named.Order(),
            GetAnonymous(container).Select(static m => m.Destination).Order(StringComparer.Ordinal)
        );
    }

    /// <summary>Finds the anonymous volumes that contain files. Unreadable volumes are assumed to contain some.</summary>
    public static async Task<List<MountPoint>> FindAnonymousWithFilesAsync(
        ContainerInspectResponse container,
        EngineAccess access,
        CancellationToken stop
    )
    {
        var found = new List<MountPoint>();
        foreach (MountPoint mount in ContainerExitStatus.WasStarted(container) ? GetAnonymous(container) : [])
        {
            if (await HasFilesAsync(container.ID, mount.Destination, access, stop))
            {
                found.Add(mount);
            }
        }

        return found;
    }

    private static string[] FindChangedOptions(VolumeResponse volume, IDictionary<string, string> wanted)
    {
        // An engine doesn't know the options of a plugin's volume that was created on another machine.
        var actual = new Dictionary<string, string>(volume.Options ?? new Dictionary<string, string>());
        if (volume.Driver != LocalVolumes.Driver && actual.Count == 0)
        {
            return [];
        }

        // Podman adds options that it derives from these three.
        string[] dropped = [.. actual.Keys.Intersect(["type", "device", "o"]).Except(wanted.Keys)];
        return
        [
            .. wanted
                .Where(o => actual.GetValueOrDefault(o.Key) != o.Value)
                .Select(static o => o.Key)
                .Concat(dropped)
                .Order(StringComparer.Ordinal),
        ];
    }

    private static bool IsLocal(MountPoint mount) => mount is { Name.Length: > 0, Driver: LocalVolumes.Driver };

    private static IEnumerable<MountPoint> GetAnonymous(ContainerInspectResponse container)
    {
        string[] temporary =
            container.Config?.Labels is { } labels && labels.TryGetValue(ContainerLabels.TemporaryVolumes, out string? paths)
                ? paths.Split('\n')
                : [];
        return (container.Mounts ?? []).Where(m =>
            m.RW && VolumeIdentities.IsAnonymous(m.Name) && !temporary.Contains(All) && !temporary.Contains(m.Destination)
        );
    }

    private static async Task<bool> HasFilesAsync(string container, string path, EngineAccess access, CancellationToken stop)
    {
        try
        {
            return await access.CallAsync<bool>(ReadAsync, stop);
        }
        catch (Exception e) when (e is DockerApiException or InvalidDataException)
        {
            return true;
        }

        async Task<bool> ReadAsync(DockerClient client, CancellationToken token)
        {
            ContainerArchiveResponse archive = await client.Containers.GetArchiveFromContainerAsync(
                container,
                new() { Path = path },
                false,
                token
            );
            await using Stream entries = archive.Stream!;
            await foreach ((_, TarEntryType type, _) in TarListing.ReadAsync(entries, token))
            {
                if (type != TarEntryType.Directory)
                {
                    return true;
                }
            }

            return false;
        }
    }
}
