// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Swarm.Core;
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>One machine's fake containers. Like a Docker Engine, it can outlive the node's process. Thread-safe.</summary>
internal sealed class FakeContainerEngine(IMailboxFactory mailboxes, TimeProvider time) : IDisposable
{
    private readonly ConcurrentDictionary<string, FakeContainer> _containers = new(StringComparer.Ordinal);

    // Null until the first prune, before which the engine has every image.
    private volatile ConcurrentDictionary<string, bool>? _images;

    public IMailboxFactory Mailboxes => mailboxes;

    public TimeProvider Time => time;

    /// <summary>Gets or sets how long a request and its response each take, so that a node can crash in between.</summary>
    public TimeSpan Latency { get; set; }

    public bool IsDiskFull { get; set; }

    public FakeVolumes Volumes { get; } = new();

    /// <summary>Gets or sets whether a restarted node is unable to read the output of earlier commands, as with Docker.</summary>
    public bool LosesCommandOutput { get; set; }

    public IEnumerable<FakeContainer> Containers => _containers.Values.OrderBy(static c => c.Id, StringComparer.Ordinal);

    public Task DelayAsync(CancellationToken cancellationToken) => Task.Delay(Latency, time, cancellationToken);

    public void RequireRoom(string action)
    {
        if (IsDiskFull)
        {
            throw new SwarmException(SwarmErrorCode.ResourceExhausted, $"cannot {action} because the disk is full");
        }
    }

    public bool HasImage(FakeImage image) => _images?.ContainsKey(image.Name) != false;

    public void AddImage(FakeImage image) => _images?.TryAdd(image.Name, true);

    public FakeContainer? Find(string taskId) => _containers.GetValueOrDefault(taskId);

    public bool TryAdd(FakeContainer container) => _containers.TryAdd(container.Id, container);

    /// <summary>Replaces a stopped container with one that has the same files.</summary>
    public void Restart(FakeContainer container) => _containers[container.Id] = container;

    public void Remove(string taskId)
    {
        if (_containers.TryRemove(taskId, out FakeContainer? container))
        {
            container.Stop(FakeProcess.KilledExitCode);
            container.Removed.SetResult();
        }
    }

    public void RemoveAllExcept(IEnumerable<string> taskIds)
    {
        foreach (string id in Containers.Select(static c => c.Id).Except(taskIds))
        {
            Remove(id);
        }
    }

    /// <summary>Stops every process without an exit code. The containers and their files remain.</summary>
    public void CutPower()
    {
        foreach (FakeContainer container in Containers)
        {
            container.CutPower();
        }
    }

    /// <summary>Removes the containers that are not running, and then the volumes and images that no container uses.</summary>
    public void Prune()
    {
        RemoveAllExcept([.. Containers.Where(static c => c.IsRunning).Select(static c => c.Id)]);
        Volumes
            .Identities.Keys.Except(Containers.SelectMany(static c => c.Mounts).Select(static m => m.Name))
            .ToList()
            .ForEach(Volumes.Remove);
        _images = new(Containers.Select(static c => c.Image.Name).Distinct().ToDictionary(static name => name, static _ => true));
    }

    public void Dispose() => RemoveAllExcept([]);
}
