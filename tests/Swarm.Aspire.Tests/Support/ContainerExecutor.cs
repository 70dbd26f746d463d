// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Aspire.Tests.Support;

/// <summary>A node whose containers do nothing. It keeps the images that it receives.</summary>
internal sealed class ContainerExecutor() : ExecutorBase(RuntimePlugins.Docker), INodeImages
{
    private readonly ConcurrentDictionary<string, NodeImage> _images = new(StringComparer.Ordinal);

    public override INodeImages Images => this;

    /// <summary>Gets the number of archives that the node has received.</summary>
    public int Loads { get; private set; }

    public override async Task<NodeDescription> DescribeAsync(CancellationToken cancellationToken = default)
    {
        NodeDescription description = await base.DescribeAsync(cancellationToken);
        description.Engine.Plugins.Add(new PluginDescription { Type = NetworkObjects.DriverPluginType, Name = NetworkObjects.Overlay });
        return description;
    }

    public override Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken = default) =>
        Task.CompletedTask;

    public Task<IReadOnlyList<NodeImage>> ListAsync(
        string? name = null,
        bool withLayers = false,
        CancellationToken cancellationToken = default
    ) =>
        Task.FromResult<IReadOnlyList<NodeImage>>([
            .. _images
                .Where(i => string.IsNullOrEmpty(name) || i.Key == name || i.Key.StartsWith(name + ":", StringComparison.Ordinal))
                .Select(static i => i.Value),
        ]);

    public async Task<IReadOnlyList<NodeImage>> LoadAsync(Stream archive, CancellationToken cancellationToken = default)
    {
        string path = Path.GetTempFileName();
        await using (FileStream file = File.Create(path))
        {
            await archive.CopyToAsync(file, cancellationToken);
        }

        IReadOnlyList<string> names = await ImageArchive.ReadNamesAsync(path, cancellationToken);
        File.Delete(path);
        Loads++;
        foreach (string name in names)
        {
            _images[name] = new NodeImage { Id = $"sha256:{Loads}", Names = { name } };
        }

        return [new NodeImage { Names = { names } }];
    }

    public Task<IReadOnlyList<NodeImage>> RemoveAsync(string name, bool force = false, CancellationToken cancellationToken = default) =>
        Task.FromResult<IReadOnlyList<NodeImage>>(_images.TryRemove(name, out NodeImage? image) ? [image] : []);

    protected override ITaskController CreateControllerCore(ClusterTask task, ITaskDependencies dependencies) => new Container(task);

    private sealed class Container(ClusterTask task) : TaskControllerBase(task)
    {
        private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);

        protected override Task OnPrepareAsync(CancellationToken stop) => Task.CompletedTask;

        protected override Task OnStartAsync(CancellationToken stop) => Task.CompletedTask;

        protected override Task OnWaitAsync(CancellationToken stop) => _stopped.Task.WaitAsync(stop);

        protected override Task OnShutdownAsync(CancellationToken stop)
        {
            _stopped.TrySetResult();
            return Task.CompletedTask;
        }

        protected override Task OnRemoveAsync(CancellationToken stop) => Task.CompletedTask;
    }
}
