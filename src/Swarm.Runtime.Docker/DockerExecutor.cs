// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Docker.DotNet;
using Docker.DotNet.Models;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Attachments;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Egress;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Docker.Images;
using Swarm.Runtime.Docker.Networks;
using Swarm.Runtime.Internal;
using NodeDescription = Swarm.Api.NodeDescription;
using TaskSpec = Swarm.Api.TaskSpec;
using Version = System.Version;

namespace Swarm.Runtime.Docker;

/// <summary>Runs tasks as containers of a Docker Engine. Needs API 1.24 (Docker 1.12) or later. Thread-safe.</summary>
/// <remarks>
/// <para>All state is in the engine. Labels on each container identify its task and node. So a new executor finds the existing containers
/// and never creates a second one. Containers without the label of this node are never changed.</para>
/// <para>If the engine is not reachable, tasks do not fail. Calls fail with <see cref="SwarmErrorCode.Unavailable"/> and can be repeated.
/// Waits continue when the engine is reachable again.</para>
/// <para>Disposing the executor does not stop the containers.</para>
/// <para>Security: every user who can create services controls this node, for example through bind mounts.</para>
/// </remarks>
public sealed class DockerExecutor : ExecutorBase, IAsyncDisposable
{
    private readonly Lock _lock = new();
    private readonly HashSet<string> _ownTaskIds = new(StringComparer.Ordinal);
    private readonly DockerExecutorOptions _options;
    private readonly ILogger _logger;
    private readonly DockerServices _services;
    private readonly SemaphoreSlim _reconciling = new(1);
    private HashSet<string>? _toReconcile;
    private HashSet<string> _known = [];

    // The node gets another id if it leaves its cluster and joins another one. Containers keep the label with their first id.
    private volatile string[] _nodeIds;
    private volatile string? _networksNodeId;
    private volatile bool _isFull;
    private bool _disposed;

    // The ids for which no old containers are left.
    private string[]? _clearedIds;

    /// <summary>Creates an executor. Does not connect to the engine yet.</summary>
    /// <param name="time">The clock. Null uses the system clock.</param>
    /// <param name="logger">The logger. Null disables logging.</param>
    /// <exception cref="ArgumentException">An option is out of range, or DOCKER_HOST or the Docker context is invalid.</exception>
    public DockerExecutor(DockerExecutorOptions options, TimeProvider? time = null, ILogger<DockerExecutor>? logger = null)
        : base(RuntimePlugins.Docker)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        _options = options;
        _nodeIds = options.NodeId is { } nodeId ? [nodeId] : [];
        _logger = logger ?? (ILogger)NullLogger.Instance;
        TimeProvider clock = time ?? TimeProvider.System;
        var access = new EngineAccess(options, clock);
        var puller = new ImagePuller(access, options, clock, _logger);
        Images = new EngineImages(access, puller);
        var ended = new EndedTasks((container, token) => _services!.StopIfRunningAsync(container, token), _logger);
        var networks = new EngineNetworks(access, clock, _logger);
        _services = new DockerServices(
            options,
            access,
            new EngineEvents(access, options, clock, _logger, OnEventsConnectedAsync) { OnContainerStarted = ended.Check },
            puller,
            new TaskFiles(options.SecretsDirectory, access.Endpoint.Scheme == "unix", new TaskSockets(access.Endpoint, options.ApiSocket)),
            clock,
            ended,
            networks,
            new EngineNetworkSync(networks, () => _networksNodeId ?? _options.NodeId, clock, _logger)
            {
                EndFormerWorkAsync = EndFormerWorkAsync,
            },
            OnTaskRemoved
        )
        {
            Logger = _logger,
            Egress = new EgressNetworks(access, networks, () => _nodeIds, id => IsKnown(id, []), clock, _logger),
            BootId = access.Endpoint.Scheme == "unix" ? options.BootId ?? ReadBootId() : "",
            EndFormerWorkAsync = EndFormerWorkAsync,
            OnControllerClosed = OnControllerClosed,
        };
    }

    /// <summary>The maximum wait for the description of the engine. Must be shorter than the limit of the agent.</summary>
    internal TimeSpan InfoTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <inheritdoc/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public override INodeImages Images { get; }

    /// <inheritdoc/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public override void UseNetworks(ITaskNetworks networks)
    {
        ArgumentNullException.ThrowIfNull(networks);
        if (networks.Attachable is { } attachable)
        {
            _services.NetworkSync.Start(attachable);
        }
    }

    /// <inheritdoc/>
    /// <remarks>
    /// If the engine responds, but not to the request for this information, the last description is used. If there is none, the description
    /// contains only the runtime.
    /// </remarks>
    public override async Task<NodeDescription> DescribeAsync(CancellationToken cancellationToken = default)
    {
        using var limit = new CancellationTokenSource(InfoTimeout, _services.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, limit.Token);
        try
        {
            SystemInfoResponse info = await _services.Access.CallAsync<SystemInfoResponse>(
                (client, token) => client.System.GetSystemInfoAsync(token),
                either.Token
            );
            _services.Info = info;
            _services.LogLimit.DefaultDriver = info.LoggingDriver ?? "";
            Version version = (await _services.Access.ConnectAsync(either.Token)).Version;
            IReadOnlyList<string> capabilities = await _services.Capabilities.UpdateAsync(info, either.Token);
            NodeDescription described = EngineDescriptions.Of(info, await ListLocalVolumesAsync(either.Token), version);
            string[] networks = await _services.Egress.IsSupportedAsync(either.Token)
                ? [NodeCapabilities.NoNetwork, NodeCapabilities.Egress]
                : [NodeCapabilities.NoNetwork];
            foreach (string capability in capabilities.Concat(networks))
            {
                described.Engine.Labels[NodeCapabilities.Label(capability)] = "true";
            }

            _services.Description = described;
            _isFull = await _services.Disk.IsFullAsync(info, _nodeIds.LastOrDefault() ?? "", _services, either.Token);
            cancellationToken.ThrowIfCancellationRequested();
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            // While an engine waits for a registry, it can block this request. All its containers continue, so this is no problem.
            await _services.Access.CallAsync((client, token) => client.System.PingAsync(token), cancellationToken);
        }

        NodeDescription description = _services.Description?.Clone() ?? EngineDescriptions.Unknown;
        if (_services.Networks.Problem is { Length: > 0 } problem)
        {
            description.Engine.Labels[NetworkDrivers.ProblemLabel] = problem;
        }

        if (_isFull)
        {
            description.Engine.Labels[NodeProblems.Label] = EngineDisk.Problem;
            description.Engine.Labels[NodeProblems.EngineFullLabel] = "";
        }

        return description;
    }

    /// <inheritdoc/>
    public override async Task ConfigureAsync(Node node, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(node);
        if (_options.NodeId is null && !_nodeIds.Contains(node.Id))
        {
            _nodeIds = [.. _nodeIds, node.Id];
        }

        // The networks of tasks have the current id.
        _networksNodeId = node.Id;
        _services.Hostname = node.Description is { Hostname.Length: > 0 } description ? description.Hostname : _services.Hostname;
        try
        {
            await OnConnectedAsync(cancellationToken);
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.Unavailable)
        {
            // The containers are removed when the engine is reachable again.
        }

        _services.Events.Start();
    }

    /// <inheritdoc/>
    public override bool CanRun(ClusterTask task)
    {
        ArgumentNullException.ThrowIfNull(task);
        return task.Spec?.RuntimeCase is TaskSpec.RuntimeOneofCase.Container or TaskSpec.RuntimeOneofCase.Attachment;
    }

    /// <inheritdoc/>
    protected override ITaskController NewController(ClusterTask task, ITaskDependencies dependencies)
    {
        if (task.Spec.RuntimeCase == TaskSpec.RuntimeOneofCase.Attachment)
        {
            return new AttachmentController(task, _services.NetworkSync.Containers);
        }

        CheckId(task);

        lock (_lock)
        {
            _ownTaskIds.Add(task.Id);
        }

        if (task.Status?.State.IsTerminal() == true)
        {
            _services.Ended.Add(task.Id);
        }

        _services.Egress.Track(task, dependencies);
        return new DockerTaskController(task, dependencies, _services);
    }

    /// <inheritdoc/>
    /// <remarks>If the node id is unknown or the engine is not reachable, the executor removes the containers later.</remarks>
    public override async Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(knownTaskIds);
        lock (_lock)
        {
            _toReconcile = _known = new HashSet<string>(knownTaskIds, StringComparer.Ordinal);
        }

        try
        {
            await ReconcilePendingAsync(cancellationToken);
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.Unavailable)
        {
            DockerLog.EngineAwaited(_logger, e.Message);
            _services.Events.Start();
        }
    }

    /// <summary>
    /// Releases all containers and closes the connection to the engine. The containers continue. A new executor can control them.
    /// </summary>
    /// <returns>A task that completes when all work of the executor has ended.</returns>
    public async ValueTask DisposeAsync()
    {
        if (_disposed)
        {
            return;
        }

        _disposed = true;
        await _services.NetworkSync.DisposeAsync();
        await _services.Egress.DisposeAsync();
        await _services.Events.DisposeAsync();
        await _services.Ended.DisposeAsync();
        _services.Networks.Dispose();
        _services.Puller.Dispose();
        _services.Access.Dispose();
    }

    private static string ReadBootId()
    {
        try
        {
            return OperatingSystem.IsLinux() ? File.ReadAllText("/proc/sys/kernel/random/boot_id").Trim() : "";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }

    // Null means unknown. The node must describe itself also if a broken volume plugin blocks this list.
    private async Task<IList<VolumeResponse>?> ListLocalVolumesAsync(CancellationToken cancellationToken)
    {
        var request = new VolumesListParameters { Filters = EngineAccess.Filters(("driver", [LocalVolumes.Driver])) };
        try
        {
            VolumesListResponse list = await _services.Access.CallAsync<VolumesListResponse>(
                (client, token) => client.Volumes.ListAsync(request, token),
                cancellationToken
            );
            return list.Warnings is { Count: > 0 } ? null : list.Volumes ?? [];
        }
        catch (Exception e) when (e is DockerApiException or OperationCanceledException)
        {
            return null;
        }
    }

    // Without a controller, the container can be removed if the node no longer knows its task.
    private void OnControllerClosed(string taskId)
    {
        lock (_lock)
        {
            _ownTaskIds.Remove(taskId);
        }
    }

    private void OnTaskRemoved(string taskId)
    {
        OnControllerClosed(taskId);
        _services.Ended.Remove(taskId);
    }

    private Task OnEventsConnectedAsync(CancellationToken cancellationToken)
    {
        _services.LogLimit.OnConnected();
        return OnConnectedAsync(cancellationToken);
    }

    private async Task OnConnectedAsync(CancellationToken cancellationToken)
    {
        _services.NetworkSync.Request();
        await ReconcilePendingAsync(cancellationToken);
        foreach (string nodeId in _services.Ended.HasTasks ? _nodeIds : [])
        {
            // Nobody received the events of containers that were started again while there was no connection.
            foreach ((string container, string taskId) in await ListOwnAsync(nodeId, "running", cancellationToken))
            {
                _services.Ended.Check(container, taskId);
            }
        }
    }

    private async Task ReconcilePendingAsync(CancellationToken cancellationToken)
    {
        await _reconciling.WaitAsync(cancellationToken);
        try
        {
            HashSet<string>? known;
            lock (_lock)
            {
                known = _toReconcile;
            }

            string[] nodeIds = _nodeIds;
            if (known is null || nodeIds.Length == 0)
            {
                return;
            }

            foreach (string nodeId in nodeIds)
            {
                await RemoveUnknownAsync(nodeId, known, cancellationToken);
                DeleteOldFiles(nodeId, known);
            }

            await _services.Egress.SweepAsync(cancellationToken);
            lock (_lock)
            {
                _toReconcile = ReferenceEquals(_toReconcile, known) ? null : _toReconcile;
            }
        }
        finally
        {
            _reconciling.Release();
        }
    }

    private async Task RemoveUnknownAsync(string nodeId, HashSet<string> known, CancellationToken cancellationToken) =>
        await Task.WhenAll(
            (await ListOwnAsync(nodeId, status: null, cancellationToken))
                .Where(container => !IsKnown(container.TaskId, known))
                .Select(container => RemoveUnknownAsync(container.Id, nodeId, container.TaskId, cancellationToken))
        );

    // Gets the containers that this node has created for its tasks.
    private async Task<List<(string Id, string TaskId)>> ListOwnAsync(string nodeId, string? status, CancellationToken cancellationToken)
    {
        IList<ContainerListResponse> found = await ListAsync($"{ContainerLabels.Owner}={nodeId}", status, cancellationToken);

        // The engine already filters by label. The check is repeated here, because a container of another owner must never be changed.
        List<(string Id, string TaskId)> own = [];
        foreach (ContainerListResponse container in found)
        {
            if (
                container.Labels.TryGetValue(ContainerLabels.Owner, out string? owner)
                && owner == nodeId
                && container.Labels.TryGetValue(ContainerLabels.TaskId, out string? taskId)
            )
            {
                own.Add((container.ID, taskId));
            }
        }

        return own;
    }

    private async Task RemoveUnknownAsync(string container, string nodeId, string taskId, CancellationToken cancellationToken)
    {
        // The containers are stopped in parallel, because each of them may use its full grace period.
        await _services.Starts.WaitAsync(cancellationToken);
        try
        {
            await _services.StopIfRunningAsync(container, cancellationToken);

            // The new cluster does not know which data its user needs from the old one.
            await (
                _nodeIds.Contains(nodeId)
                    ? _services.RemoveAndKeepDataAsync(container, taskId, cancellationToken)
                    : RemoveFormerAsync(container, cancellationToken)
            );
            _services.Files.Delete(nodeId, taskId);
            _services.Ended.Remove(taskId);
            DockerLog.UnknownRemoved(_logger, taskId);
        }
        catch (Exception e) when (e is DockerApiException or TaskControllerException)
        {
            DockerLog.UnknownNotRemoved(_logger, taskId, e.Message);
        }
        finally
        {
            _services.Starts.Release();
        }
    }

    private async Task RemoveFormerAsync(string container, CancellationToken cancellationToken)
    {
        bool keepVolumes = true;
        try
        {
            keepVolumes = !ContainerVolumes.AreAllTemporary(await _services.InspectAsync(container, cancellationToken));
        }
        catch (DockerApiException)
        {
            // The engine can remove a container that it cannot read.
        }

        await _services.RemoveAsync(container, cancellationToken, keepVolumes);
    }

    // Deletes files of tasks without a container. They remain if a node crashes before it creates a container or after it removes one.
    private void DeleteOldFiles(string nodeId, HashSet<string> known)
    {
        try
        {
            _services.Files.DeleteUnknown(nodeId, taskId => IsKnown(taskId, known));
        }
        catch (TaskControllerException e)
        {
            DockerLog.OldFilesNotRemoved(_logger, e.Message);
        }
    }

    private bool IsKnown(string taskId, HashSet<string> known)
    {
        lock (_lock)
        {
            return known.Contains(taskId) || _ownTaskIds.Contains(taskId);
        }
    }

    // Ends the containers that this node started under an earlier id, for example before its disk was lost. No cluster controls them. They
    // continue until the node gets work from its new cluster.
    private async Task EndFormerWorkAsync(CancellationToken cancellationToken)
    {
        string driver = _services.NetworkSync.Driver;
        string[] ids = _nodeIds;
        if (driver.Length == 0 || ids.Length == 0 || ReferenceEquals(_clearedIds, ids))
        {
            return;
        }

        await _reconciling.WaitAsync(cancellationToken);
        try
        {
            IReadOnlyList<FormerContainer> former = ReferenceEquals(_clearedIds, ids)
                ? []
                : FormerContainers.Find(
                    driver,
                    ids,
                    await ListAsync(ContainerLabels.Owner, status: null, cancellationToken),
                    await _services.Networks.ListAsync(cancellationToken)
                );
            HashSet<string> known = _known;
            former = [.. former.Where(c => !IsKnown(c.TaskId, known))];
            await Task.WhenAll(former.Select(c => RemoveUnknownAsync(c.Id, c.NodeId, c.TaskId, cancellationToken)));

            // A container that could not be removed is tried again with the next task.
            _clearedIds = former.Count == 0 ? ids : _clearedIds;
        }
        finally
        {
            _reconciling.Release();
        }
    }

    private Task<IList<ContainerListResponse>> ListAsync(string label, string? status, CancellationToken cancellationToken) =>
        _services.Access.ListContainersAsync(
            EngineAccess.Filters(("label", [label]), ("status", status is null ? [] : [status])),
            cancellationToken
        );
}
