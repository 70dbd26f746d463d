// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Docker.DotNet.Models;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Docker.Guest;
using Swarm.Runtime.Docker.Images;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker.Snapshots;

/// <summary>Gives snapshots access to an engine's volumes and images. Thread-safe.</summary>
internal sealed class DockerNodeData(DockerServices services, EngineImages images) : INodeData
{
    private readonly ConcurrentDictionary<string, SemaphoreSlim> _volumeTurns = new(StringComparer.Ordinal);

    private event Action? VolumesChanged;

    public void WatchVolumes(Action changed) => VolumesChanged += changed;

    public void OnVolumesChanged() => VolumesChanged?.Invoke();

    public IFileSet GetVolume(string name, string identity) =>
        new VolumeFiles(name, identity, services, _volumeTurns.GetOrAdd(name, static _ => new(1)));

    public async Task<string> CreateVolumeAsync(
        string name,
        string creator,
        IReadOnlyDictionary<string, string> labels,
        CancellationToken cancellationToken
    )
    {
        var create = new VolumesCreateParameters
        {
            Name = name,
            Driver = LocalVolumes.Driver,
            Labels = new Dictionary<string, string>(labels) { [EngineVolumes.CreatorLabel] = creator },
        };
        string identity = EngineVolumes.IdentityFromLabel(creator);
        VolumeResponse volume = await SnapshotErrors.TranslateAsync(FindOrCreateAsync());
        OnVolumesChanged();

        // The engine returns an existing volume instead of creating one.
        return volume.Labels?.Contains(new(EngineVolumes.CreatorLabel, creator)) == true
            ? identity
            : throw new SwarmException(SwarmErrorCode.AlreadyExists, $"the node already has another volume named {name}. Remove it first");

        async Task<VolumeResponse> FindOrCreateAsync() =>
            await services.Access.CallIfExistsAsync((client, token) => client.Volumes.InspectAsync(name, token), cancellationToken)
            ?? await services.Access.CallAsync((client, token) => client.Volumes.CreateAsync(create, token), cancellationToken);
    }

    // An anonymous volume is on the same disk as the named ones, and goes away with its helper.
    public Task<long> MeasureRoomAsync(CancellationToken cancellationToken) =>
        SnapshotErrors.TranslateAsync(
            services.Helpers.RunAsync(
                new Mount { Type = "volume", Target = VolumeFiles.Directory },
                guest => GuestArchives.MeasureRoomAsync(guest, VolumeFiles.Directory, cancellationToken),
                cancellationToken
            )
        );

    public Task<ImageSource?> FindImageAsync(ImageSource image, string registryAuth, CancellationToken cancellationToken) =>
        SnapshotErrors.TranslateAsync(ImageSources.FindAsync(image, registryAuth, services, cancellationToken));

    public async Task SaveImageAsync(ImageSource image, Stream archive, CancellationToken cancellationToken)
    {
        using var saved = new CancellationTokenSource();
        Task waiting = services.Sandboxes.KeepParkedAsync(image.Fingerprint, saved.Token);
        try
        {
            string id = await SnapshotErrors.TranslateAsync(ImageSources.FindLocalAsync(image, services.Access, cancellationToken))
                ?? throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"the Docker Engine no longer has the image {image.LocalId}. Load it again"
                );
            await using Stream content = await SnapshotErrors.TranslateAsync(images.SaveAsync(id, cancellationToken));
            await SavedImage.CopyAsync(content, archive, cancellationToken);
        }
        finally
        {
            await saved.CancelAsync();
            await waiting;
        }
    }

    /// <summary>Removes the containers that keep a volume from being removed, if they are all helpers or services' finished tasks.</summary>
    public async Task<bool> ReleaseVolumeAsync(string name, CancellationToken stop)
    {
        IList<ContainerListResponse> users = await VolumeFiles.ListUsersAsync(name, services, stop);
        if (users.Count == 0 || !users.All(user => VolumeFiles.IsHelper(user) || IsFinished(user)))
        {
            return false;
        }

        foreach (ContainerListResponse user in users)
        {
            await (
                VolumeFiles.FindOwnTask(user, services) is { } taskId
                    ? services.RemoveAndKeepDataAsync(user.ID, taskId, isCrashLoop: false, stop)
                    : services.RemoveAsync(user.ID, stop)
            );
        }

        return true;

        bool IsFinished(ContainerListResponse user) =>
            !VolumeFiles.IsRunning(user)
            && VolumeFiles.FindOwnTask(user, services) is { } taskId
            && !user.Labels!.ContainsKey(ContainerLabels.Lease)
            && services.FinishedTasks.Contains(taskId);
    }
}
