// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Formats.Tar;
using System.Globalization;
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Core;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Docker.Guest;

namespace Swarm.Runtime.Docker.Snapshots;

/// <summary>Runs short-lived containers that have only the guest, and no network. Thread-safe.</summary>
/// <remarks>
/// After a crash, the guest exits when its lease ends, and the engine removes the container. <see cref="ExpiredContainers"/> removes one
/// that never started.
/// </remarks>
internal sealed class HelperContainers(DockerServices services)
{
    /// <summary>The value of <see cref="ContainerLabels.Owner"/>, which no node has as its ID.</summary>
    public const string Owner = "swarm-helper";

    private const string EmptyImage = "localhost/swarm-helper";
    private const int MaxAttempts = 3;

    private static readonly TimeSpan Lease = TimeSpan.FromMinutes(1);

    // An index is outdated once its image has been removed and loaded again, which makes snapshots larger but not wrong.
    private static readonly TimeSpan IndexLifetime = TimeSpan.FromMinutes(10);

    private readonly ConcurrentDictionary<(string Image, string? Runtime), byte[]> _indexes = new();

    /// <summary>Describes the files of a container's image. The index is empty if the engine has lost the image.</summary>
    public async Task<byte[]> IndexImageAsync(ContainerInspectResponse container, CancellationToken stop)
    {
        (string Image, string? Runtime) key = (container.Image, services.Access.IsPodman ? null : container.HostConfig?.Runtime);
        if (_indexes.TryGetValue(key, out byte[]? index))
        {
            return index;
        }

        if (await ImageSources.InspectAsync(services.Access, key.Image, stop) is null)
        {
            return [];
        }

        index = await RunAsync(key.Image, key.Runtime, [], guest => GuestArchives.IndexImageAsync(guest, stop), stop);
        if (_indexes.TryAdd(key, index))
        {
            _ = ForgetAsync();
        }

        return index;

        async Task ForgetAsync()
        {
            await Task.Delay(IndexLifetime, services.Time, CancellationToken.None);
            _indexes.TryRemove(key, out _);
        }
    }

    /// <summary>Uses a guest that has a volume, and nothing else.</summary>
    public Task<T> RunAsync<T>(Mount volume, Func<GuestClient, Task<T>> use, CancellationToken stop) =>
        RunAsync(EmptyImage, runtime: null, [volume], use, stop);

    private async Task<T> RunAsync<T>(string image, string? runtime, Mount[] mounts, Func<GuestClient, Task<T>> use, CancellationToken stop)
    {
        for (int attempt = 1; ; attempt++)
        {
            string name = $"{Owner}-{IIdGenerator.Default.NewId()}";
            bool isConnected = false;
            try
            {
                await StartAsync(name, image, runtime, mounts, stop);
                using GuestClient guest = IdleGuest.CreateClient(services, name, Lease, isJustStarted: true);
                using CancellationTokenRegistration disposal = services.Access.OnDisposed(guest.Dispose);
                await guest.RetryAsync(Task.FromResult, services.Options.CallTimeout, stop);
                isConnected = true;
                return await use(guest);
            }
            catch (Exception e)
                when (!isConnected && attempt < MaxAttempts && e is DockerApiException or SwarmException { Code: SwarmErrorCode.Aborted })
            {
                // A prune may have removed the image, the guest's volume or the container.
                services.Guest.Invalidate();
            }
            finally
            {
                await RemoveAsync(name);
            }
        }
    }

    private async Task StartAsync(string name, string image, string? runtime, Mount[] mounts, CancellationToken stop)
    {
        if (image == EmptyImage && await ImageSources.InspectAsync(services.Access, image, stop) is null)
        {
            await ImportEmptyImageAsync(stop);
        }

        await services.Guest.InstallAsync(services, image, services.GetNodeIds().LastOrDefault() ?? Owner, stop);
        var create = new CreateContainerParameters
        {
            Name = name,
            Image = image,
            WorkingDir = "/",
            Labels = new Dictionary<string, string>
            {
                [ContainerLabels.Owner] = Owner,
                [ContainerLabels.Lease] = Lease.TotalSeconds.ToString(CultureInfo.InvariantCulture),
            },
            HostConfig = new HostConfig
            {
                AutoRemove = true,
                NetworkMode = "none",
                Runtime = runtime!,
                SecurityOpt = ["no-new-privileges"],
                Mounts = mounts,

                // Without this, the kernel hides a volume's trusted.* attributes, and refuses to set those and Samba's ACLs.
                CapAdd = mounts.Length > 0 ? ["CAP_SYS_ADMIN"] : null!,
            },
        };
        GuestPlanner.RunGuest(create, (await services.Guest.TryCreateMountAsync(services, stop))!);

        // Not cancelable, because the container could then appear after its removal.
        await services.CreateContainerAsync(create, CancellationToken.None);
        await services.Access.CallAsync((client, token) => client.Containers.StartContainerAsync(name, null, token), stop);
    }

    private async Task ImportEmptyImageAsync(CancellationToken stop)
    {
        using var archive = new MemoryStream();
        await using (var writer = new TarWriter(archive, leaveOpen: true))
        {
            await writer.WriteEntryAsync(
                new UstarTarEntry(TarEntryType.Directory, "etc") { ModificationTime = DateTimeOffset.UnixEpoch },
                stop
            );
        }

        archive.Position = 0;
        var import = new ImagesCreateParameters
        {
            FromSrc = "-",
            Repo = EmptyImage,
            Tag = "latest",
        };
        await services.Access.CallAsync(
            (client, token) => client.Images.CreateImageAsync(import, archive, null, new Progress<JSONMessage>(), token),
            stop
        );
    }

    private async Task RemoveAsync(string name)
    {
        try
        {
            await services.RemoveAsync(name, CancellationToken.None);
        }
        catch (Exception e) when (e is DockerApiException or SwarmException or TaskControllerException or OperationCanceledException)
        {
            // Its lease ends soon.
        }
    }
}
