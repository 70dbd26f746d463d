// SPDX-License-Identifier: Apache-2.0
#pragma warning disable CA1001 // The semaphores never create a wait handle.
using System.Buffers.Binary;
using System.Text;
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Archives;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Exec;

/// <summary>Puts a static BusyBox into one container on first use, so that its image needs no tools. Thread-safe.</summary>
internal sealed class BusyBox(DockerServices services, string nodeId)
{
    public const string Home = "/.swarm";
    public const string Program = Home + "/busybox";

    // See ExecTunnel. It is written last, so it also marks a complete installation.
    private const string EofScript = Home + "/cgi-bin/eof";
    private const string VolumeName = "swarm-tools-v1";
    private const string SourcePath = "/bin/busybox";

    private readonly SemaphoreSlim _installing = new(1);
    private volatile bool _isInstalled;

    /// <summary>
    /// Creates the mount for containers that cannot receive a copy. The volume is shared, so an image must never populate it.
    /// </summary>
    public static Mount CreateMount(bool readOnly) =>
        new()
        {
            Type = "volume",
            Source = VolumeName,
            Target = Home,
            ReadOnly = readOnly,
            VolumeOptions = new VolumeOptions { NoCopy = true },
        };

    /// <summary>Makes the next call check the installation, which the container may have deleted.</summary>
    public void Invalidate() => _isInstalled = false;

    /// <exception cref="SwarmException">Unimplemented: BusyBox is unavailable, or the container is read-only.</exception>
    public async Task InstallAsync(ContainerInspectResponse container, CancellationToken stop)
    {
        await _installing.WaitAsync(stop);
        try
        {
            using ArchiveTransfer transfer = new ArchiveTransfers(services.Access, services.Time).Begin(stop);
            if (!_isInstalled && !await ExistsAsync(container.ID, transfer))
            {
                byte[] program = await LoadAsync(transfer);
                await (
                    container.Mounts?.Any(static m => m.Name == VolumeName) == true
                        ? UseHelperAsync(container.Image, [CreateMount(readOnly: false)], id => FillAsync(id, program, transfer), stop)
                        : CopyAsync(container.ID, program, transfer)
                );
            }

            _isInstalled = true;
        }
        catch (Exception e)
            when (e is TaskControllerException or DockerApiException or SwarmException { Code: SwarmErrorCode.InvalidArgument })
        {
            throw new SwarmException(
                SwarmErrorCode.Unimplemented,
                "this operation requires BusyBox in the container (see DockerExecutorOptions.ToolsImage), but installing it failed: "
                    + (e is DockerApiException api ? EngineAccess.GetMessage(api) : e.Message),
                e
            );
        }
        finally
        {
            _installing.Release();
        }
    }

    // Accepts a 64-bit ELF file for the engine's processor that names no dynamic loader and has the less common applets.
    private static bool IsUsable(ReadOnlySpan<byte> program, string? architecture)
    {
        const int headerBytes = 4096;
        return program.Length > headerBytes
            && (BinaryPrimitives.ReadUInt16LittleEndian(program[18..]), architecture) is (62, "x86_64" or null) or (183, "aarch64" or null)
            && program[..headerBytes].IndexOf("/ld-"u8) < 0
            && program.IndexOf("\0nc\0"u8) >= 0
            && program.IndexOf("\0httpd\0"u8) >= 0;
    }

    private async Task<bool> ExistsAsync(string containerId, ArchiveTransfer transfer) =>
        await ArchiveDownload.StatAsync(services.Access, containerId, EofScript, transfer) is { Size: > 0 };

    private async Task FillAsync(string helperId, byte[] program, ArchiveTransfer transfer)
    {
        // Another container may have started using the volume in the meantime.
        if (!await ExistsAsync(helperId, transfer))
        {
            await CopyAsync(helperId, program, transfer);
        }
    }

    private async Task CopyAsync(string containerId, byte[] program, ArchiveTransfer transfer)
    {
        using ArchiveUpload upload = await ArchiveUpload.OpenAsync(services, containerId, "/", transfer);
        await AddAsync(Program, program);
        await AddAsync(EofScript, Encoding.ASCII.GetBytes($"#!{Program} true\n"));
        await upload.CompleteAsync();

        Task AddAsync(string path, byte[] content) =>
            upload.AddAsync(
                path,
                new TaskFile(path)
                {
                    Content = new MemoryStream(content),
                    Length = content.Length,
                    Mode = ContainerArchive.ExecutableMode,
                },
                owner: default
            );
    }

    private async Task<byte[]> LoadAsync(ArchiveTransfer transfer)
    {
        BusyBoxCache cache = services.Tools;
        string name = services.Options.ToolsImage;
        if (cache.Program is null && name == DockerExecutorOptions.DefaultToolsImage && File.Exists(SourcePath))
        {
            byte[] local = await File.ReadAllBytesAsync(SourcePath, transfer.Token);
            cache.Program ??= IsUsable(local, services.Info?.Architecture) ? local : null;
        }

        if (cache.Program is null)
        {
            ImageReference image = ImageReference.Parse(name);
            await services.Puller.EnsureAsync(image, registryAuth: null, PullPolicy.Missing, transfer.Token);
            await UseHelperAsync(
                image.Familiar,
                mounts: null,
                async id => cache.Program ??= await ArchiveDownload.ReadFileAsync(services.Access, id, SourcePath, transfer),
                transfer.Token
            );
        }

        return cache.Program ?? throw new TaskControllerException($"image {name} has no {SourcePath}");
    }

    // The container never starts. Its name is fixed, so that the next use cleans up after a crash.
    private async Task UseHelperAsync(string image, List<Mount>? mounts, Func<string, Task> use, CancellationToken stop)
    {
        string name = $"swarm-tools-{nodeId}";
        await services.Tools.HelperLock.WaitAsync(stop);
        try
        {
            await services.ProbeAsync(name, image, stop, mounts, () => use(name));
        }
        finally
        {
            services.Tools.HelperLock.Release();
        }
    }
}

/// <summary>State shared by an executor's <see cref="BusyBox"/> installations.</summary>
internal sealed class BusyBoxCache
{
    public byte[]? Program { get; set; }

    public SemaphoreSlim HelperLock { get; } = new(1);
}
