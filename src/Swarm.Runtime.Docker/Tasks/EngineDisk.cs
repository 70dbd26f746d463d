// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker;

/// <summary>Detects when the engine's disk is full, since the Engine API does not report free space. Thread-safe.</summary>
internal sealed class EngineDisk
{
    public const string Problem =
        "the Docker Engine's disk is full, so no containers will be scheduled on this node. Check 'docker system df' on the node, "
        + "and see 'swarmctl image prune' (in C#: Images.ListUnusedAsync and RemoveAsync)";

    private const long MinFreeBytes = 32 * 1024 * 1024;
    private const long MaxIdBytes = 256;

    private volatile bool _hasFailed;

    /// <summary>Records a task error if it indicates a full disk.</summary>
    public void OnError(string message)
    {
        if (EngineMessages.IsNoSpace(message))
        {
            _hasFailed = true;
        }
    }

    public async Task<bool> IsFullAsync(SystemInfoResponse info, string nodeId, DockerServices services, CancellationToken stop)
    {
        if (GetSpace(services.Access, info) is { } space && space.Free < Math.Min(MinFreeBytes, space.Total / 20))
        {
            return true;
        }

        // Confirm with a probe, since a large image can fail on a disk that still has room for other tasks.
        _hasFailed = _hasFailed && await CannotCreateAsync(nodeId, services, stop);
        return _hasFailed;
    }

    // The directory is not visible if the node runs in a container or the engine runs in a virtual machine.
    public static (long Free, long Total)? GetSpace(EngineAccess access, SystemInfoResponse? info)
    {
        try
        {
            return
                OperatingSystem.IsLinux()
                && access.Endpoint.Scheme == "unix"
                && Directory.Exists(info?.DockerRootDir)
                && BelongsTo(info)
                && new DriveInfo(info.DockerRootDir) is { TotalSize: > 0 } disk
                ? (disk.TotalFreeSpace, disk.TotalSize)
                : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    // Behind a forwarded socket, a directory with the same path can belong to a local engine. Docker 23 and later store their ID in it,
    // but only root can read that.
    private static bool BelongsTo(SystemInfoResponse info)
    {
        try
        {
            // The engine chose the path. Devices and pipes, which could block or never end, have no length.
            var file = new FileInfo(Path.Combine(info.DockerRootDir, "engine-id"));
            bool isId = file.Length is > 0 and <= MaxIdBytes && file.LinkTarget is null;
            return isId && File.ReadAllText(file.FullName).Trim() == info.ID;
        }
        catch (FileNotFoundException)
        {
            return true;
        }
        catch (UnauthorizedAccessException)
        {
            return info.Name?.Split('.')[0] == Environment.MachineName;
        }
    }

    private static async Task<bool> CannotCreateAsync(string nodeId, DockerServices services, CancellationToken stop)
    {
        try
        {
            IList<ImagesListResponse> images = await services.Access.CallAsync<IList<ImagesListResponse>>(
                static (client, token) => client.Images.ListImagesAsync(new ImagesListParameters(), token),
                stop
            );
            if (images.MinBy(static image => image.Size) is { } smallest)
            {
                await services.ProbeAsync($"swarm-disk-check-{nodeId}", smallest.ID, stop);
            }

            return false;
        }
        catch (DockerApiException e)
        {
            return EngineMessages.IsNoSpace(EngineAccess.GetMessage(e));
        }
        catch (TaskControllerException)
        {
            return true;
        }
    }
}
