// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;

namespace Swarm.Testing.Tests.Histories;

/// <summary>The disk of a container engine. It survives its node.</summary>
internal sealed record EngineDisk(string Id)
{
    public SortedSet<string> Volumes { get; } = new(StringComparer.Ordinal);

    /// <summary>Gets the ids of the tasks that have a container.</summary>
    public HashSet<string> Created { get; } = new(StringComparer.Ordinal);

    /// <summary>Gets the containers that run, by the id of their task.</summary>
    public SortedDictionary<string, SimulatedEngine.Container> Running { get; } = new(StringComparer.Ordinal);
}

/// <summary>A container engine from one start of its machine to the next crash. Its containers need some seconds to start and to stop.</summary>
internal sealed class SimulatedEngine(EngineDisk disk, TimeProvider time, Action<ClusterTask, EngineDisk> onStart)
    : ExecutorBase(RuntimePlugins.Docker)
{
    /// <summary>The image whose containers never become ready.</summary>
    public const string BadImage = "bad";

    public static IEnumerable<string> GetVolumes(ClusterTask task) =>
        task.Spec.Container?.Mounts.Select(m => new TaskTemplate(task, null).Expand(m.Source)) ?? [];

    public override async Task<NodeDescription> DescribeAsync(CancellationToken cancellationToken = default)
    {
        NodeDescription description = await base.DescribeAsync(cancellationToken);
        description.Engine.EngineVersion = "1";
        description.Engine.Labels[EngineVolumes.EngineIdLabel] = disk.Id;
        description.Engine.Labels[EngineVolumes.Label] = EngineVolumes.Format(disk.Volumes.Select(static name => (name, true)));
        return description;
    }

    public override Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken = default) =>
        Task.CompletedTask;

    protected override ITaskController NewController(ClusterTask task, ITaskDependencies dependencies) =>
        new Container(task, disk, time, onStart);

    internal sealed class Container(ClusterTask task, EngineDisk disk, TimeProvider time, Action<ClusterTask, EngineDisk> onStart)
        : ITaskController
    {
        private static readonly TimeSpan Delay = TimeSpan.FromSeconds(4);

        private readonly TaskCompletionSource _ended = new();

        public ClusterTask Owner => task;

        public void End()
        {
            disk.Running.Remove(task.Id);
            _ended.TrySetResult();
        }

        public Task UpdateAsync(ClusterTask task, CancellationToken cancellationToken = default) => Task.CompletedTask;

        public Task PrepareAsync(CancellationToken cancellationToken = default)
        {
            if (!disk.Volumes.IsSupersetOf(DataLocationRecords.GetExpectedVolumes(task)))
            {
                throw new TaskControllerException("the volume with the data no longer exists");
            }

            disk.Volumes.UnionWith(GetVolumes(task));
            disk.Created.Add(task.Id);
            return Task.CompletedTask;
        }

        public async Task StartAsync(CancellationToken cancellationToken = default)
        {
            if (!disk.Created.Contains(task.Id))
            {
                throw new TaskControllerException("the container does not exist");
            }

            if (disk.Running.TryAdd(task.Id, this))
            {
                onStart(task, disk);
            }

            await Task.Delay(Delay, time, cancellationToken);
            if (task.Spec.Container.Image == BadImage)
            {
                End();
                throw new InvalidOperationException("the container is unhealthy");
            }
        }

        public async Task WaitAsync(CancellationToken cancellationToken = default)
        {
            if (disk.Running.ContainsKey(task.Id))
            {
                await _ended.Task.WaitAsync(cancellationToken);
            }

            throw new InvalidOperationException("the container has ended");
        }

        public async Task ShutdownAsync(CancellationToken cancellationToken = default)
        {
            await Task.Delay(Delay, time, cancellationToken);
            End();
        }

        public Task TerminateAsync(CancellationToken cancellationToken = default) => RemoveAsync(cancellationToken);

        public Task RemoveAsync(CancellationToken cancellationToken = default)
        {
            End();
            return Task.CompletedTask;
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
