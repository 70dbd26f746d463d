// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Testing;

/// <summary>Stands in for the Docker executor. Thread-safe.</summary>
internal sealed class FakeContainerExecutor(FakeContainerEngine engine, IEnumerable<FakeImage> images)
    : ExecutorBase(RuntimePlugins.Docker),
        INodeImages
{
    private const long NanoCpus = 16_000_000_000;
    private const long MemoryBytes = 64L << 30;

    private static readonly string[] Capabilities =
    [
        NodeCapabilities.NoNetwork,
        NodeCapabilities.Egress,
        NodeCapabilities.Domains,
        NodeCapabilities.MemoryLimit,
        NodeCapabilities.CpuLimit,
        NodeCapabilities.PidsLimit,
        NodeCapabilities.DiskLimit,
        NodeCapabilities.Privileged,
        NodeCapabilities.Runtime("runsc"),
        NodeCapabilities.Runtime("crun"),
        NodeCapabilities.Runtime("kata"),
    ];

    private readonly FakeNodeData _data = new(engine, images);
    private volatile NodeDescription? _node;
    private volatile string _nodeId = "";

    public override INodeImages Images => this;

    public override INodeData Data => _data;

    public override async Task<NodeDescription> DescribeAsync(CancellationToken cancellationToken = default)
    {
        NodeDescription description = await base.DescribeAsync(cancellationToken);
        description.Resources = new Resources { NanoCpus = NanoCpus, MemoryBytes = MemoryBytes };
        description.Engine.EngineVersion = "fake";
        description.Engine.Plugins.Add(NetworkObjects.DescribeDriver(NetworkObjects.Bridge));
        description.Engine.Plugins.Add(NetworkObjects.DescribeDriver(NetworkObjects.Host));
        engine.Volumes.Describe(description.Engine);
        if (OrphanedWorkspace.Format(FindOrphans()) is { Length: > 0 } orphans)
        {
            description.Engine.Labels[OrphanedWorkspace.Label] = orphans;
        }

        foreach (string capability in Capabilities)
        {
            description.Engine.Labels[NodeCapabilities.Label(capability)] = "true";
        }

        return description;
    }

    public override Task ConfigureAsync(Node node, CancellationToken cancellationToken = default)
    {
        _node = node.Description;
        _nodeId = node.Id;
        return Task.CompletedTask;
    }

    public override bool CanRun(ClusterTask task) => task.Spec?.Container is not null;

    public override Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken = default)
    {
        FakeContainer[] workspaces = [.. engine.Containers.Where(static c => TaskSettings.IsSuspendable(c.Definition))];
        foreach (FakeContainer unknown in workspaces.Where(c => !knownTaskIds.Contains(c.Definition.Id)))
        {
            unknown.Stop(FakeProcess.KilledExitCode);
        }

        engine.RemoveAllExcept(knownTaskIds.Concat(workspaces.Select(static c => c.Id)));
        return Task.CompletedTask;
    }

    public Task<IReadOnlyList<NodeImage>> ListAsync(string? name, bool withLayers, CancellationToken cancellationToken) => throw NoImages();

    public async Task<IReadOnlyList<NodeImage>> LoadAsync(Stream archive, CancellationToken cancellationToken) =>
        [await _data.LoadAsync(archive, cancellationToken) ?? throw NoImages()];

    public Task<IReadOnlyList<NodeImage>> RemoveAsync(string name, bool force, CancellationToken cancellationToken) => throw NoImages();

    private IEnumerable<OrphanedWorkspace> FindOrphans() =>
        from container in engine.Containers
        let task = container.Definition
        where TaskSettings.IsSuspendable(task) && _nodeId.Length > 0 && task.NodeId != _nodeId
        select OrphanedWorkspace.Of(TaskSettings.GetCreator(task).NodeId, container.Id, task.Spec.Container.Labels);

    private static SwarmException NoImages() =>
        new(SwarmErrorCode.FailedPrecondition, "this node has no images because its containers are fake");

    public async Task RemoveVolumeAsync(string name, string identity, CancellationToken cancellationToken)
    {
        await engine.DelayAsync(cancellationToken);
        if (engine.Volumes.Has(name, identity))
        {
            IEnumerable<FakeContainer> users = engine.Containers.Where(c => c.Mounts.Any(mount => mount.Name == name));
            try
            {
                foreach (FakeContainer user in users)
                {
                    // Services keep the containers of finished tasks only for their logs.
                    if (!TaskSettings.IsStandalone(user.Definition) && user.IsFinished)
                    {
                        engine.Remove(user.Id);
                    }

                    await user.Removed.Task.WaitAsync(EngineVolumes.MaxReleaseTime, engine.Time, cancellationToken);
                }
            }
            catch (TimeoutException)
            {
                throw new SwarmException(SwarmErrorCode.FailedPrecondition, "a container uses the volume");
            }

            engine.Volumes.Remove(name);
        }

        await engine.DelayAsync(cancellationToken);
    }

    protected override ITaskController CreateControllerCore(ClusterTask task, ITaskDependencies dependencies) =>
        new FakeContainerController(
            task,
            engine,
            images.LastOrDefault(image => image.Matches(task.Spec.Container.Image)),
            _node,
            dependencies
        );
}
