// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Networking.Overlays;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Networking;

/// <summary>
/// Connects the part for containers with the networks of the node. If this part cannot start, the node logs the reason and continues
/// without it. Thread-safe.
/// </summary>
/// <param name="options">The options of the node.</param>
/// <param name="state">The state of the node.</param>
/// <param name="worker">Changes the kernel.</param>
/// <param name="getLinks">Gets the names of the links of the machine.</param>
/// <param name="plugin">The part for containers. Null if the node connects no containers.</param>
/// <param name="logger">Receives errors.</param>
internal sealed class ContainerHost(
    NodeNetworksOptions options,
    NodeState state,
    KernelWorker worker,
    Func<IReadOnlySet<string>> getLinks,
    DockerPlugin? plugin,
    ILogger logger
) : IContainerHost, IAsyncDisposable
{
    // The reason why the start of the plugin threw. Null if it did not.
    private volatile string? _startError;

    /// <summary>The manager of the current session.</summary>
    public ManagerConnection Manager { get; } = new();

    public IReadOnlyList<NodeNetwork> Networks => state.Networks;

    public IReadOnlyList<NetworkTask> Tasks => state.OwnTasks;

    public IReadOnlySet<string> GetLinks() => getLinks();

    /// <summary>The networks that users can join with their own containers. Null if the node connects no containers.</summary>
    public IAttachableNetworks? Attachable => plugin;

    private DockerPlugin? WorkingPlugin => _startError is null ? plugin : null;

    /// <summary>Starts the part for containers.</summary>
    /// <returns>The endpoints of an earlier run.</returns>
    public async Task<IReadOnlyList<ContainerEndpoint>> StartAsync(CancellationToken cancellationToken)
    {
        if (plugin is null)
        {
            return [];
        }

        try
        {
            return await plugin.StartAsync(this, cancellationToken);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            _startError = e.Message.ReplaceLineEndings(" ");
            NetworksLog.NoContainers(logger, _startError);
            return [];
        }
    }

    /// <summary>Notifies the part for containers of new content.</summary>
    public void OnChanged() => WorkingPlugin?.OnChanged();

    /// <summary>Gets the networks that a container must join.</summary>
    /// <exception cref="TaskControllerException">The node cannot connect containers, or does not know a network yet.</exception>
    public Task<IReadOnlyList<ContainerNetwork>> GetNetworksAsync(ClusterTask task, CancellationToken cancellationToken) =>
        WorkingPlugin?.GetNetworksAsync(task, cancellationToken)
        ?? throw new TaskControllerException(
            $"this node cannot connect containers to networks of the cluster: {_startError ?? "the option NodeNetworksOptions.HasDockerPlugin is false"}"
        );

    /// <summary>Removes the endpoints of a task.</summary>
    public Task ReleaseAsync(string taskId, CancellationToken cancellationToken) =>
        WorkingPlugin?.ReleaseAsync(taskId, cancellationToken) ?? Task.CompletedTask;

    public Task<CallInvoker> GetManagerAsync(CancellationToken cancellationToken = default) => Manager.GetAsync(cancellationToken);

    public async Task<NodeNetwork> GetNetworkAsync(string networkId, string? taskId, CancellationToken cancellationToken = default)
    {
        NodeNetwork? found = null;
        bool TryFindNetwork()
        {
            found = state.FindUsableNetwork(networkId, taskId);
            return found is not null;
        }

        if (await state.WaitAsync(TryFindNetwork, options.MaxNetworkWait, cancellationToken))
        {
            return found!;
        }

        throw new TaskControllerException(
            TaskControllerErrorKind.Temporary,
            $"the managers have not sent the network {networkId} to this node within {options.MaxNetworkWait.TotalSeconds:0.###} s. "
                + "The node tries again."
        );
    }

    public async Task ConnectAsync(ContainerEndpoint endpoint, CancellationToken cancellationToken = default)
    {
        // A container can start while the node itself starts. Until then, the kernel does not change.
        await state.WaitAsync(() => state.IsStarted, options.MaxNetworkWait, cancellationToken);
        bool isNew = state.Add(endpoint);
        NetworkingReport report = await worker.ApplyAsync().WaitAsync(cancellationToken);

        // Other parts of the networks can fail at the same time. Later, the link is in the container.
        if (isNew && !getLinks().Contains(endpoint.Link))
        {
            await DisconnectAsync(endpoint.Id, cancellationToken);
            string reason = report.Failures.Select(static f => f.Message).Concat(state.Problems).FirstOrDefault()
                ?? "the node does not know its networks yet";
            throw new TaskControllerException(TaskControllerErrorKind.Temporary, $"cannot create the link of a container: {reason}");
        }
    }

    public async Task DisconnectAsync(string endpointId, CancellationToken cancellationToken = default)
    {
        if (state.RemoveContainer(endpointId))
        {
            await worker.ApplyAsync().WaitAsync(cancellationToken);
        }
    }

    public ValueTask DisposeAsync() => plugin?.DisposeAsync() ?? ValueTask.CompletedTask;
}
