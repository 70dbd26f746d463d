// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker;

/// <summary>Checks that the engine can safely start a container in which hostile code has run. Thread-safe.</summary>
/// <remarks>
/// At each start, the engine parses the container's <c>/etc/passwd</c> and <c>/etc/group</c> in its own process. A named pipe blocks it
/// forever, so that the container can't even be removed, and a regular file costs it up to 200 times its size in memory.
/// </remarks>
internal sealed class AccountFiles(EngineAccess access)
{
    private const long MaxBytes = 256 << 10;

    // The file type bits of Go's fs.FileMode.
    private const uint Directory = 1u << 31;
    private const uint Link = 1u << 27;
    private const uint AnyType = Directory | Link | (1u << 26) | (1u << 25) | (1u << 24) | (1u << 21) | (1u << 19);

    private static readonly string[] Files = ["/etc/passwd", "/etc/group"];

    // When each container that passed had stopped, by task ID. This keeps the check from slowing down a resume.
    private readonly ConcurrentDictionary<string, string?> _passed = new(StringComparer.Ordinal);

    /// <summary>Returns why the container must not be started, or null. Nothing may be running in it.</summary>
    public async Task<string?> FindProblemAsync(string taskId, ContainerInspectResponse container, CancellationToken stop)
    {
        bool isStopped = container.State is { Running: false };
        if (isStopped && _passed.TryGetValue(taskId, out string? stoppedAt) && stoppedAt == container.State!.FinishedAt)
        {
            return null;
        }

        foreach (string path in GetMountPoints(container).Prepend("/etc").Concat(Files).Distinct())
        {
            if (await CheckAsync(container.ID, path, stop) is { } problem)
            {
                return problem;
            }
        }

        if (isStopped)
        {
            _passed[taskId] = container.State!.FinishedAt;
        }

        return null;
    }

    /// <summary>Call this before a container is started or removed.</summary>
    public void Forget(string taskId) => _passed.TryRemove(taskId, out _);

    // We see the files with the container's mounts in place, and the engine reads them without. A link could move a mount on top of them.
    private static IEnumerable<string> GetMountPoints(ContainerInspectResponse container)
    {
        foreach (string mount in Guest.GuestPlanner.EngineFiles.Concat((container.Mounts ?? []).Select(static m => m.Destination)))
        {
            yield return mount;
            if (Path.GetFileName(mount) is "etc" or "passwd" or "group")
            {
                for (int slash = mount.LastIndexOf('/'); slash > 0; slash = mount.LastIndexOf('/', slash - 1))
                {
                    yield return mount[..slash];
                }
            }
        }
    }

    private async Task<string?> CheckAsync(string container, string path, CancellationToken stop)
    {
        ContainerArchiveResponse? response;
        try
        {
            response = await access.CallIfExistsAsync<ContainerArchiveResponse>(
                (client, token) => client.Containers.GetArchiveFromContainerAsync(container, new() { Path = path }, statOnly: true, token),
                stop
            );
        }
        catch (DockerApiException e)
        {
            return $"the engine can't inspect {path} (status {(int)e.StatusCode})";
        }

        if (response?.Stat is not { } file)
        {
            return null;
        }

        if (Files.Contains(path) && ((file.Mode & AnyType) != 0 || file.Size > MaxBytes))
        {
            return $"{path} must be a regular file of at most {MaxBytes >> 10} KiB";
        }

        return (file.Mode & Link) != 0 ? $"{path} must not be a symbolic link" : null;
    }
}
