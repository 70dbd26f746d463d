// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Testing.Tests.Histories;

/// <summary>A container engine's disk, which outlives its node.</summary>
internal sealed record EngineDisk(string Id)
{
    public SortedSet<string> Volumes { get; } = new(StringComparer.Ordinal);

    /// <summary>Gets the identities of the volumes that tasks and scripts have created.</summary>
    public Dictionary<string, string> Identities { get; } = new(StringComparer.Ordinal);

    /// <summary>Gets the IDs of the tasks that have a container.</summary>
    public HashSet<string> Created { get; } = new(StringComparer.Ordinal);

    public string GetIdentity(string volume) => Identities.GetValueOrDefault(volume, EngineVolumes.ForeignIdentity);

    /// <summary>Gets the running containers, by task ID.</summary>
    public SortedDictionary<string, SimulatedEngine.Container> Running { get; } = new(StringComparer.Ordinal);
}

/// <summary>
/// A container engine that lives from machine startup until the next crash. Its containers take a few seconds to start and stop.
/// </summary>
internal sealed class SimulatedEngine(EngineDisk disk, TimeProvider time, Action<ClusterTask, EngineDisk> onStart)
    : ExecutorBase(RuntimePlugins.Docker)
{
    /// <summary>The image whose containers never become ready.</summary>
    public const string BadImage = "bad";

    /// <summary>The image that has an anonymous volume.</summary>
    public const string ImageWithVolume = "with-volume";

    public static IEnumerable<string> GetVolumes(ClusterTask task, bool isReadOnly = false) =>
        task.Spec.Container?.Mounts.Where(m => m.Readonly == isReadOnly).Select(m => new TaskTemplate(task, null).Expand(m.Source)) ?? [];

    public override async Task<NodeDescription> DescribeAsync(CancellationToken cancellationToken = default)
    {
        NodeDescription description = await base.DescribeAsync(cancellationToken);
        description.Engine.EngineVersion = "1";
        description.Engine.Labels[EngineVolumes.EngineIdLabel] = disk.Id;
        description.Engine.Labels[EngineVolumes.Label] = EngineVolumes.Format(disk.Volumes.Select(static name => (name, true)));
        description.Engine.Labels[EngineVolumes.IdentitiesLabel] = EngineVolumes.FormatIdentities(
            disk.Volumes.Select(name => (name, disk.GetIdentity(name)))
        );
        return description;
    }

    public override Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken = default) =>
        Task.CompletedTask;

    protected override ITaskController CreateControllerCore(ClusterTask task, ITaskDependencies dependencies) =>
        new Container(task, disk, time, onStart);

    internal sealed class Container(ClusterTask task, EngineDisk disk, TimeProvider time, Action<ClusterTask, EngineDisk> onStart)
        : ITaskController,
            IContainerStatusSource
    {
        private static readonly TimeSpan Delay = TimeSpan.FromSeconds(4);

        private readonly TaskCompletionSource _ended = new();

        public ClusterTask Owner => task;

        public string? Volumes { get; private set; }

        public Task<ContainerStatus?> GetContainerStatusAsync(CancellationToken cancellationToken = default) =>
            Task.FromResult<ContainerStatus?>(null);

        public void End()
        {
            disk.Running.Remove(task.Id);
            _ended.TrySetResult();
        }

        public Task UpdateAsync(ClusterTask task, CancellationToken cancellationToken = default) => Task.CompletedTask;

        public Task PrepareAsync(CancellationToken cancellationToken = default)
        {
            foreach (string volume in DataLocationRecords.GetExpectedVolumes(task))
            {
                if (
                    !disk.Volumes.Contains(volume)
                    || EngineVolumes.IdentitiesDiffer(disk.GetIdentity(volume), DataLocationRecords.GetExpectedIdentity(task, volume))
                )
                {
                    throw new TaskControllerException($"the volume {volume} is gone") { Reason = StatusReason.DataGone };
                }
            }

            foreach (string volume in GetVolumes(task).Concat(GetVolumes(task, isReadOnly: true)).Where(disk.Volumes.Add))
            {
                disk.Identities[volume] = EngineVolumes.IdentityFromLabel(task.Id);
            }

            Volumes = EngineVolumes.FormatMounted(
                GetVolumes(task).Select(name => (name, disk.GetIdentity(name))),
                task.Spec.Container.Image == ImageWithVolume ? ["/cache"] : []
            );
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
