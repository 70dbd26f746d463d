// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Formats.Tar;
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Runtime.Docker.Archives;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker;

/// <summary>Checks that the engine can safely start a container in which hostile code has run. Thread-safe.</summary>
/// <remarks>
/// The engine opens <c>/etc/passwd</c>, <c>/etc/group</c> and the mount points in its own process. A named pipe blocks it forever, so that
/// the container can't even be removed, and a large <c>/etc/passwd</c> costs it 200 times its size in memory. Only an export shows these
/// files safely: the archive calls open the mount points too, and code can move a mount to hide a file from them.
/// </remarks>
internal sealed class RestartCheck(EngineAccess access)
{
    private const long MaxAccountBytes = 256 << 10;

    private static readonly TimeSpan EarlyTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan FinalTimeout = TimeSpan.FromMinutes(2);

    // When each container that passed had stopped, by task ID. This keeps the check from slowing down a resume.
    private readonly ConcurrentDictionary<string, string?> _passed = new(StringComparer.Ordinal);

    private enum Expected
    {
        Directory,
        MountPoint,
        AccountFile,
    }

    /// <summary>Returns why a container must not be started, or null. Nothing may be running in it.</summary>
    /// <param name="taskId">The task that created the container.</param>
    /// <param name="container">The container.</param>
    /// <param name="isFinal">True just before a start. An earlier check gives up quickly, and then returns null.</param>
    /// <param name="stop">Cancels the check.</param>
    public async Task<string?> FindProblemAsync(string taskId, ContainerInspectResponse container, bool isFinal, CancellationToken stop)
    {
        bool isStopped = container.State is { Running: false };
        if (isStopped && _passed.TryGetValue(taskId, out string? stoppedAt) && stoppedAt == container.State!.FinishedAt)
        {
            return null;
        }

        using var timeout = new CancellationTokenSource(isFinal ? FinalTimeout : EarlyTimeout, access.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, timeout.Token);
        try
        {
            string? problem = await ScanAsync(container, either.Token);
            if (problem is null && isStopped)
            {
                _passed[taskId] = container.State!.FinishedAt;
            }

            return problem;
        }
        catch (Exception) when (timeout.IsCancellationRequested && !stop.IsCancellationRequested)
        {
            return isFinal ? $"its files could not be checked within {FinalTimeout.TotalMinutes} minutes" : null;
        }
        catch (Exception e) when (e is DockerApiException or InvalidDataException)
        {
            return isFinal ? $"its files could not be checked: {e.Message}" : null;
        }
        catch (Exception e) when (e is IOException or HttpRequestException)
        {
            return isFinal ? throw access.CreateUnreachableError(e) : null;
        }
    }

    /// <summary>Call this before a container is started or removed.</summary>
    public void Forget(string taskId) => _passed.TryRemove(taskId, out _);

    private static Dictionary<string, Expected> GetPaths(ContainerInspectResponse container)
    {
        Dictionary<string, Expected> paths = new(StringComparer.Ordinal);
        foreach (string mount in Guest.GuestPlanner.EngineFiles.Concat((container.Mounts ?? []).Select(static m => m.Destination)))
        {
            // A mount point can be replaced only by renaming one of its parents, which is impossible for the root. A link in the image
            // would give it other parents, so the task's controller rules that out before any code runs.
            string path = mount.TrimEnd('/');
            for (int slash = path.LastIndexOf('/'); slash > 0; slash = path.LastIndexOf('/', slash - 1))
            {
                paths.TryAdd(path, Expected.MountPoint);
                paths[path[..slash]] = Expected.Directory;
            }
        }

        paths["/etc/passwd"] = Expected.AccountFile;
        paths["/etc/group"] = Expected.AccountFile;
        return paths;
    }

    private static string? Check(string path, Expected expected, TarEntryType type, long length)
    {
        bool isDirectory = type == TarEntryType.Directory;
        bool isFile = type is TarEntryType.RegularFile or TarEntryType.V7RegularFile;
        return expected switch
        {
            Expected.Directory when !isDirectory => $"{path} contains a mount point, so it must be a directory and not a link",
            Expected.MountPoint when !isDirectory && !isFile => $"the mount point {path} must be a directory or a regular file",
            Expected.AccountFile when !isFile || length > MaxAccountBytes =>
                $"{path} must be a regular file of at most {MaxAccountBytes >> 10} KiB, without other hard links",
            _ => null,
        };
    }

    // An export is sorted by name, so this rarely has to read more than its beginning.
    private async Task<string?> ScanAsync(ContainerInspectResponse container, CancellationToken stop)
    {
        Dictionary<string, Expected> paths = GetPaths(container);
        var directories = new Stack<string>();
        await using Stream export = await access.CallAsync(
            (client, token) => client.Containers.ExportContainerAsync(container.ID, token),
            stop
        );
        await foreach ((string name, TarEntryType type, long length) in TarListing.ReadAsync(export, stop))
        {
            string path = "/" + name;

            // A directory's entries come together, so whatever it has not shown when they end is missing.
            while (directories.TryPeek(out string? directory) && !path.StartsWith(directory, StringComparison.Ordinal))
            {
                directories.Pop();
                paths = paths.Where(wanted => !wanted.Key.StartsWith(directory, StringComparison.Ordinal)).ToDictionary();
            }

            if (paths.Remove(path, out Expected expected))
            {
                if (Check(path, expected, type, length) is { } problem)
                {
                    return problem;
                }

                if (expected == Expected.Directory)
                {
                    directories.Push(path + "/");
                }
            }

            if (paths.Count == 0)
            {
                break;
            }
        }

        return null;
    }
}
