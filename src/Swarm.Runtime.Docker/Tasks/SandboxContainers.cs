// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Runtime.Docker.Snapshots;

/// <summary>Gives all controllers of one run's or sandbox's container the same <see cref="SandboxFileSet"/>. Thread-safe.</summary>
internal sealed class SandboxContainers(DockerServices services)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, (SandboxFileSet Files, int Controllers)> _byCreator = new(StringComparer.Ordinal);

    public SandboxFileSet Open(ClusterTask task, ITaskDependencies dependencies)
    {
        string id = TaskSettings.GetCreator(task).TaskId;
        lock (_lock)
        {
            (SandboxFileSet? files, int controllers) = _byCreator.GetValueOrDefault(id);
            files ??= new SandboxFileSet(task, dependencies, services);
            _byCreator[id] = (files, controllers + 1);
            return files;
        }
    }

    public void Close(ClusterTask task)
    {
        string id = TaskSettings.GetCreator(task).TaskId;
        lock (_lock)
        {
            if (_byCreator.Remove(id, out (SandboxFileSet Files, int Controllers) entry) && entry.Controllers > 1)
            {
                _byCreator[id] = (entry.Files, entry.Controllers - 1);
            }
        }
    }

    public SandboxFileSet? Find(string creatorTaskId)
    {
        lock (_lock)
        {
            return _byCreator.GetValueOrDefault(creatorTaskId).Files;
        }
    }

    /// <summary>Keeps the containers with an image parked while it is being saved, because their captures wait for that.</summary>
    public async Task KeepParkedAsync(string fingerprint, CancellationToken saved)
    {
        while (true)
        {
            await Task.Delay(services.Options.ParkTime / 3, services.Time, saved).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (saved.IsCancellationRequested)
            {
                return;
            }

            SandboxFileSet[] waiting;
            lock (_lock)
            {
                waiting = [.. _byCreator.Values.Select(static entry => entry.Files).Where(files => files.AwaitedImage == fingerprint)];
            }

            await Task.WhenAll(waiting.Select(files => files.ExtendParkingAsync(saved)))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
