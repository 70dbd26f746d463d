// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet.Models;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Docker.Guest;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker.Snapshots;

/// <summary>A local volume's files, which a helper container reads and writes. Thread-safe.</summary>
/// <param name="name">The volume name.</param>
/// <param name="identity">The identity that it must have, or an empty string for any.</param>
/// <param name="services">The executor's shared services.</param>
/// <param name="turn">Keeps this volume's captures and restores from overlapping.</param>
internal sealed class VolumeFiles(string name, string identity, DockerServices services, SemaphoreSlim turn) : IFileSet
{
    public const string Directory = "/volume";

    public static bool IsHelper(ContainerListResponse container) =>
        container.Labels?.Contains(new(ContainerLabels.Owner, HelperContainers.Owner)) == true;

    public static bool IsRunning(ContainerListResponse container) => container.State is "running" or "paused" or "restarting" or "stopping";

    /// <summary>Gets the task that created a container, or null if it doesn't belong to this node.</summary>
    public static string? FindOwnTask(ContainerListResponse container, DockerServices services) =>
        container.Labels is { } labels
        && labels.TryGetValue(ContainerLabels.Owner, out string? owner)
        && labels.TryGetValue(ContainerLabels.TaskId, out string? taskId)
        && (services.GetNodeIds().Contains(owner) || services.Sandboxes.Find(taskId) is not null)
            ? taskId
            : null;

    /// <summary>Lists the containers that mount a volume, whether or not they are running.</summary>
    public static Task<IList<ContainerListResponse>> ListUsersAsync(string volume, DockerServices services, CancellationToken stop) =>
        services.Access.ListContainersAsync(EngineAccess.Filters(("volume", [volume])), stop);

    public Task<NodeDataResult> DescribeAsync(CancellationToken cancellationToken) =>
        SnapshotErrors.TranslateAsync(DescribeVolumeAsync(cancellationToken));

    public Task<long> MeasureFilesAsync(CancellationToken cancellationToken) =>
        SnapshotErrors.TranslateAsync(UseAsync(isReadOnly: true, files => files.MeasureFilesAsync(cancellationToken), cancellationToken));

    public Task<CaptureKind> CaptureAsync(Stream? since, Stream archive, Stream index, CancellationToken cancellationToken) =>
        SnapshotErrors.TranslateAsync(
            UseAloneAsync(isReadOnly: true, files => files.CaptureAsync(since, archive, index, cancellationToken), cancellationToken)
        );

    public Task RestoreAsync(IAsyncEnumerable<Stream> archives, Stream index, CancellationToken cancellationToken) =>
        SnapshotErrors.TranslateAsync(
            UseAloneAsync(
                isReadOnly: false,
                async files =>
                {
                    await files.RestoreAsync(archives, index, cancellationToken);
                    return true;
                },
                cancellationToken
            )
        );

    private async Task<NodeDataResult> DescribeVolumeAsync(CancellationToken stop)
    {
        (VolumeResponse volume, string found) = await InspectAsync(stop);
        var result = new NodeDataResult
        {
            Identity = found,
            Blocker = FindBlocker(volume, await ListUsersAsync(name, services, stop)) ?? "",
        };
        foreach ((string key, string value) in volume.Labels ?? new Dictionary<string, string>())
        {
            if (!key.StartsWith("swarm.ext.", StringComparison.Ordinal))
            {
                result.Labels[key] = value;
            }
        }

        return result;
    }

    private async Task<(VolumeResponse Volume, string Identity)> InspectAsync(CancellationToken stop)
    {
        services.Info ??= await services.Capabilities.GetInfoAsync(stop);
        VolumeResponse volume = await services.Access.CallIfExistsAsync((client, token) => client.Volumes.InspectAsync(name, token), stop)
            ?? throw Missing();
        string found = VolumeIdentities.Of(volume, (await services.Access.ConnectAsync(stop)).Version);
        return EngineVolumes.IdentitiesDiffer(found, identity)
            ? throw new SwarmException(SwarmErrorCode.NotFound, $"the volume {name} was deleted, and a different volume now has its name")
            : (volume, found);
    }

    private SwarmException Missing() => new(SwarmErrorCode.NotFound, $"the volume {name} does not exist on this node");

    private string? FindBlocker(VolumeResponse volume, IList<ContainerListResponse> users)
    {
        if (volume.Driver != LocalVolumes.Driver)
        {
            return $"the volume {name} has the driver {volume.Driver}. Use that driver's own tools to copy it";
        }

        if (ContainerRuntime.Of(host: null, services.Info).IsGVisor)
        {
            return $"the engine's default runtime is gVisor, which hides some attributes of the files in {name}. Make runc the default";
        }

        if (volume.Options is { Count: > 0 })
        {
            return $"the volume {name} has driver options, so its files may be stored elsewhere. Copy them where they are stored";
        }

        return users.FirstOrDefault(user => !IsHelper(user) && FindOwnTask(user, services) is null) is { } other
            ? $"the volume {name} is used by the container {other.ID[..12]}, which is not one of this node's tasks. Remove that container"
            : null;
    }

    private async Task RequireUnusedAsync(CancellationToken stop)
    {
        (VolumeResponse volume, _) = await InspectAsync(stop);
        IList<ContainerListResponse> users = await ListUsersAsync(name, services, stop);
        if (FindBlocker(volume, users) is { } blocker)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, blocker);
        }

        foreach (ContainerListResponse user in users.Where(IsRunning))
        {
            // Podman lists only the mount points.
            if (
                FindOwnTask(user, services) is { } taskId
                && services.Sandboxes.Find(taskId)?.MayWrite != false
                && (await services.InspectAsync(user.ID, stop))?.Mounts?.Any(mount => mount.Name == name && mount.RW) == true
            )
            {
                throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"task {taskId} can write to the volume {name}. Stop it first");
            }
        }
    }

    private async Task<T> UseAloneAsync<T>(bool isReadOnly, Func<GuestArchives, Task<T>> use, CancellationToken stop)
    {
        await turn.WaitAsync(stop);
        try
        {
            await RequireUnusedAsync(stop);
            T result = await UseAsync(isReadOnly, use, stop);

            // The engine can't lock a volume, so a writer may have started meanwhile.
            await RequireUnusedAsync(stop);
            return result;
        }
        finally
        {
            turn.Release();
        }
    }

    private async Task<T> UseAsync<T>(bool isReadOnly, Func<GuestArchives, Task<T>> use, CancellationToken stop)
    {
        (_, string before) = await InspectAsync(stop);

        // If the volume is removed just now, the engine creates an empty one for the helper. The label gives that another identity.
        string creator = IIdGenerator.Default.NewId();
        var mount = new Mount
        {
            Type = "volume",
            Source = name,
            Target = Directory,
            ReadOnly = isReadOnly,
            VolumeOptions = new VolumeOptions
            {
                NoCopy = true,
                Labels = new Dictionary<string, string> { [EngineVolumes.CreatorLabel] = creator },
            },
        };
        return await services.Helpers.RunAsync(
            mount,
            async guest =>
                (await InspectAsync(stop)).Identity != before ? throw Missing() : await use(GuestArchives.ForVolume(guest, Directory)),
            stop
        );
    }
}
