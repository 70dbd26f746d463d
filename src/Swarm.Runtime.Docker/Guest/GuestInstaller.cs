// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Guest;
using Swarm.Runtime.Docker.Archives;
using Swarm.Runtime.Docker.Engine;

#pragma warning disable CA1001 // The semaphore never creates a wait handle.
namespace Swarm.Runtime.Docker.Guest;

/// <summary>Puts the embedded guest on the engine: in a volume named after its hash, or directly in a service's container. Thread-safe.</summary>
internal sealed class GuestInstaller
{
    private readonly SemaphoreSlim _installing = new(1);
    private readonly HashSet<string> _upgradedVolumes = [];
    private volatile Binary? _binary;
    private volatile bool _isInstalled;
    private volatile bool _isSuspect;

    /// <summary>Creates the read-only mount for the guest's volume, or returns null if this package has no guest for the engine.</summary>
    public async Task<Mount?> TryCreateMountAsync(DockerServices services, CancellationToken stop) =>
        await FindAsync(services, stop) is { } binary ? CreateMount(binary, readOnly: true) : null;

    /// <summary>Makes the next installation write the guest again, because a container could not start it.</summary>
    public void Invalidate()
    {
        _isSuspect = true;
        _isInstalled = false;
    }

    /// <summary>Fills the guest's volume, through a container of any local image.</summary>
    /// <exception cref="TaskControllerException">This package has no guest for the engine, or the engine rejected it.</exception>
    public async Task InstallAsync(DockerServices services, string image, string nodeId, CancellationToken stop)
    {
        Binary binary = await GetAsync(services, stop);
        await _installing.WaitAsync(stop);
        try
        {
            if (!_isInstalled)
            {
                await FillAsync(services, binary, image, nodeId, _isSuspect, stop);
                _isSuspect = false;
                _isInstalled = true;
            }
        }
        catch (SwarmException e) when (e.Code != SwarmErrorCode.Unavailable)
        {
            throw new TaskControllerException($"cannot install the guest process: {e.Message}", e);
        }
        finally
        {
            _installing.Release();
        }
    }

    /// <summary>
    /// Puts this guest in the volume of a stopped container that another version has created. A container's mounts can't change, and a
    /// sandbox would otherwise never get a fix. Guests that are running keep their file.
    /// </summary>
    public async Task UpgradeAsync(DockerServices services, ContainerInspectResponse container, string nodeId, CancellationToken stop)
    {
        string? volume = container.Mounts?.FirstOrDefault(static m => m.Destination == GuestProtocol.Directory)?.Name;
        if (volume is null || await FindAsync(services, stop) is not { } binary || volume == binary.Volume)
        {
            return;
        }

        await _installing.WaitAsync(stop);
        try
        {
            if (!_upgradedVolumes.Contains(volume))
            {
                await FillAsync(services, binary with { Volume = volume }, container.Image, nodeId, force: true, stop);
                _upgradedVolumes.Add(volume);
            }
        }
        catch (Exception e) when (e is DockerApiException or SwarmException { Code: not SwarmErrorCode.Unavailable })
        {
            // The container's own guest still gives access to its files, and the next resume tries again.
        }
        finally
        {
            _installing.Release();
        }
    }

    /// <summary>Makes the guest available in a service's running container.</summary>
    /// <exception cref="SwarmException">Unimplemented: there is no guest, or the container can't receive it.</exception>
    public async Task InstallHelperAsync(DockerServices services, ContainerInspectResponse container, string nodeId, CancellationToken stop)
    {
        try
        {
            Binary binary = await GetAsync(services, stop);
            MountPoint? mount = container.Mounts?.FirstOrDefault(static m => m.Destination == GuestProtocol.Directory);
            if (mount is null)
            {
                await CopyAsync(services, container.ID, "/", binary, force: false, stop);
            }
            else if (mount.Name == binary.Volume)
            {
                // A prune may have emptied the volume since the last installation.
                _isInstalled = false;
                await InstallAsync(services, container.Image, nodeId, stop);
            }
        }
        catch (Exception e)
            when (e is TaskControllerException or DockerApiException or SwarmException { Code: SwarmErrorCode.InvalidArgument })
        {
            string reason = e is DockerApiException api ? EngineAccess.GetMessage(api) : e.Message;
            throw new SwarmException(SwarmErrorCode.Unimplemented, $"this operation needs a helper in the container: {reason}", e);
        }
    }

    private static Task<ContainerInspectResponse> FillAsync(
        DockerServices services,
        Binary binary,
        string image,
        string nodeId,
        bool force,
        CancellationToken stop
    )
    {
        // The name is fixed, so that the next use cleans up after a crash.
        string helper = $"swarm-guest-setup-{nodeId}";
        List<Mount> mounts = [CreateMount(binary, readOnly: false)];
        return services.ProbeAsync(helper, image, stop, mounts, () =>
            CopyAsync(services, helper, GuestProtocol.Directory, binary, force, stop)
        );
    }

    // The volume is shared, so an image must never populate it.
    private static Mount CreateMount(Binary binary, bool readOnly) =>
        new()
        {
            Type = "volume",
            Source = binary.Volume,
            Target = GuestProtocol.Directory,
            ReadOnly = readOnly,
            VolumeOptions = new VolumeOptions { NoCopy = true },
        };

    // Podman writes to a stopped container's volume only if the archive is extracted inside it.
    private static async Task CopyAsync(
        DockerServices services,
        string container,
        string directory,
        Binary binary,
        bool force,
        CancellationToken stop
    )
    {
        using ArchiveTransfer transfer = new ArchiveTransfers(services.Access, services.Time).Begin(stop);
        if (
            force
            || (await ArchiveDownload.StatAsync(services.Access, container, GuestProtocol.Executable, transfer))?.Size != binary.Length
        )
        {
            await using Stream content = services.Options.OpenGuest(binary.Resource)!;
            var file = new TaskFile(GuestProtocol.Executable)
            {
                Content = content,
                Length = binary.Length,
                Mode = ContainerArchive.ExecutableMode,
            };
            using ArchiveUpload upload = await ArchiveUpload.OpenAsync(services, container, directory, transfer);
            await upload.AddAsync(file.Path, file, owner: default);
            await upload.CompleteAsync();
        }
    }

    private async Task<Binary> GetAsync(DockerServices services, CancellationToken stop) =>
        await FindAsync(services, stop)
        ?? throw new TaskControllerException(
            $"this build of Swarm.Runtime.Docker has no guest process for {services.Info?.OSType} on {services.Info?.Architecture}. "
                + "Released packages have one for Linux on x64 and Arm64. In a source checkout, run eng/release/guest.sh and build again"
        );

    private async Task<Binary?> FindAsync(DockerServices services, CancellationToken stop)
    {
        SystemInfoResponse info = services.Info ??= await services.Capabilities.GetInfoAsync(stop);
        string resource = (info.OSType, info.Architecture) switch
        {
            ("linux", "x86_64") => "swarm-guest-x64",
            ("linux", "aarch64") => "swarm-guest-arm64",
            _ => "none",
        };
        if (_binary?.Resource != resource)
        {
            await using Stream? content = services.Options.OpenGuest(resource);
            _binary = content is null
                ? null
                : new Binary(
                    resource,
                    EngineVolumes.GuestPrefix + Convert.ToHexStringLower(await SHA256.HashDataAsync(content, stop), 0, 8),
                    content.Length
                );
        }

        return _binary;
    }

    private sealed record Binary(string Resource, string Volume, long Length);
}
