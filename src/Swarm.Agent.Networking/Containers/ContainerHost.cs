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
/// Connects the Docker plugin to the node's networks. If the plugin fails to start, the node logs the reason and continues without it.
/// Thread-safe.
/// </summary>
/// <param name="options">The node's networking options.</param>
/// <param name="state">The node's networking state.</param>
/// <param name="worker">Applies changes to the kernel.</param>
/// <param name="getLinks">Gets the names of the host's links.</param>
/// <param name="plugin">The Docker plugin, or null if container networking is disabled.</param>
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
    // The error message if the plugin failed to start; otherwise null.
    private volatile string? _startError;

    /// <summary>The connection to the current session's manager.</summary>
    public ManagerConnection Manager { get; } = new();

    public IReadOnlyList<NodeNetwork> Networks => state.Networks;

    public IReadOnlyList<NetworkTask> Tasks => state.OwnTasks;

    public IReadOnlySet<string> GetLinks() => getLinks();

    /// <summary>The networks that user-started containers can join, or null if container networking is disabled.</summary>
    public IAttachableNetworks? Attachable => plugin;

    private DockerPlugin? WorkingPlugin => _startError is null ? plugin : null;

    /// <summary>Starts the Docker plugin.</summary>
    /// <returns>The endpoints restored from the previous run.</returns>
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

    /// <summary>Notifies the plugin that networks or tasks have changed.</summary>
    public void OnChanged() => WorkingPlugin?.OnChanged();

    /// <summary>Gets the networks that a container must join.</summary>
    /// <exception cref="TaskControllerException">
    /// Container networking is unavailable, or the node has not received a network yet.
    /// </exception>
    public Task<IReadOnlyList<ContainerNetwork>> GetNetworksAsync(ClusterTask task, CancellationToken cancellationToken) =>
        WorkingPlugin?.GetNetworksAsync(task, cancellationToken)
        ?? throw new TaskControllerException(
            "this node cannot connect containers to cluster networks: " + $"{_startError ?? "NodeNetworksOptions.HasDockerPlugin is false"}"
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
            $"the managers did not send network {networkId} to this node within {options.MaxNetworkWait.TotalSeconds:0.###} s. The "
                + "node will retry."
        );
    }

    public async Task ConnectAsync(ContainerEndpoint endpoint, CancellationToken cancellationToken = default)
    {
        // A container can start during node startup, when changes are not yet applied to the kernel.
        await state.WaitAsync(() => state.IsStarted, options.MaxNetworkWait, cancellationToken);
        bool isNew = state.Add(endpoint);
        NetworkingReport report = await worker.ApplyAsync().WaitAsync(cancellationToken);

        // Check for the link itself, since reported failures may be unrelated. Skip existing endpoints, whose links have moved into the
        // container.
        if (isNew && !getLinks().Contains(endpoint.Link))
        {
            await DisconnectAsync(endpoint.Id, cancellationToken);
            string reason = report.Failures.Select(static f => f.Message).Concat(state.Problems).FirstOrDefault()
                ?? "the node has not received its network configuration yet";
            throw new TaskControllerException(
                TaskControllerErrorKind.Temporary,
                $"cannot create the container's network interface: {reason}"
            );
        }
    }

    public async Task UpdateAsync(
        string endpointId,
        Func<ContainerEndpoint, ContainerEndpoint> change,
        CancellationToken cancellationToken = default
    )
    {
        if (state.UpdateContainer(endpointId, change))
        {
            await worker.ApplyAsync().WaitAsync(cancellationToken);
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
