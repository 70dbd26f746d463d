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
using Swarm.Runtime.Docker.Guest;
using Swarm.Runtime.Docker.Images;
using Swarm.Runtime.Docker.Networks;
using Swarm.Runtime.Docker.Snapshots;
using Swarm.Runtime.Internal;
using NodeDescription = Swarm.Api.NodeDescription;
using TaskSpec = Swarm.Api.TaskSpec;
using Version = System.Version;

namespace Swarm.Runtime.Docker;

/// <summary>Runs tasks as Docker containers. Requires Engine API 1.24 (Docker 1.12) or later. Thread-safe.</summary>
/// <remarks>
/// <para>All state lives in the engine. Containers are labeled with their task and node, so a new executor adopts them instead of creating
/// duplicates. Other nodes' containers are never modified, except that stopped runs and sandboxes are removed once they have expired.
/// A workspace is removed only through its task.</para>
/// <para>Tasks do not fail while the engine is unreachable. Calls fail with <see cref="SwarmErrorCode.Unavailable"/> and can be retried,
/// and pending waits resume when the engine recovers.</para>
/// <para>A container that exits during an outage still reports its exit code. If an engine restart stops a service's container, the task
/// fails even if the code is 0. The API version is negotiated again after each restart.</para>
/// <para>A service's container is never started twice, even if an unanswered request reaches the engine late. If the container was removed,
/// its task continues only if the engine's event log shows that it never started. A run's container keeps running until the run is removed,
/// so a prune cannot take its output or files.</para>
/// <para>To pace the output of a service's container that is limited to less than one CPU, the executor attaches to it one second after it
/// starts. This allows about 12,000 short lines or 2 MB per second for every 0.1 CPUs. If this process is suspended, such a container
/// blocks after about 1 MiB of output. Output is not paced on Podman, during a file transfer, or while the container is stopping or its
/// node is down.</para>
/// <para>Docker does not report that a log follower has missed a file, so the executor infers it from the timestamps. It cannot do so
/// within a single line that is longer than a file.</para>
/// <para>Disposing the executor does not stop the containers.</para>
/// <para>Security: anyone who can create services can take control of this node, for example through bind mounts.</para>
/// </remarks>
public sealed class DockerExecutor : ExecutorBase, IAsyncDisposable
{
    private readonly Lock _lock = new();
    private readonly HashSet<string> _ownTaskIds = new(StringComparer.Ordinal);
    private readonly DockerExecutorOptions _options;
    private readonly ILogger _logger;
    private readonly DockerServices _services;
    private readonly DockerNodeData _data;
    private readonly ExpiredContainers _leftovers = new();
    private readonly SemaphoreSlim _reconciling = new(1);
    private HashSet<string>? _toReconcile;
    private HashSet<string> _known = [];

    // The node gets a new ID when it moves to another cluster, but existing containers stay labeled with the old one.
    private volatile string[] _nodeIds;

    // The nodes that created adopted containers, whose firewall rules this node maintains.
    private volatile string[] _creatorIds = [];
    private volatile string? _networksNodeId;
    private volatile bool _isFull;
    private bool _hasWarnedAboutCgroups;
    private bool _disposed;

    // The value of _nodeIds when a scan last found no containers left over from a former ID.
    private string[]? _clearedIds;

    /// <summary>Creates an executor without connecting to the engine.</summary>
    /// <param name="time">The time provider, or null to use the system clock.</param>
    /// <param name="logger">The logger, or null to disable logging.</param>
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
        var images = new EngineImages(access, puller)
        {
            ReleaseVolumeAsync = (name, token) => _data!.ReleaseVolumeAsync(name, token),
            OnVolumeRemoved = () => _data!.OnVolumesChanged(),
        };
        var ended = new FinishedTaskGuard((container, token) => _services!.StopIfRunningAsync(container, token), _logger)
        {
            OnEngineLost = () => _services!.Events.Reopen(),
        };
        var networks = new EngineNetworks(access, clock, _logger);
        _services = new DockerServices(
            options,
            access,
            new EngineEvents(access, options, clock, _logger, OnEventsConnectedAsync)
            {
                OnContainerStarted = ended.Check,
                OnContainerRenamed = () => _services!.NetworkSync.Request(),
            },
            puller,
            new TaskFiles(options.SecretsDirectory, access.Endpoint.Scheme == "unix", new TaskSockets(access.Endpoint, options.ApiSocket)),
            clock,
            ended,
            networks,
            new EngineNetworkSync(networks, () => _networksNodeId ?? _options.NodeId, clock, _logger)
            {
                CleanUpFormerContainersAsync = CleanUpFormerContainersAsync,
            },
            OnTaskRemoved
        )
        {
            Logger = _logger,
            Egress = new EgressNetworks(access, networks, () => _nodeIds.Union(_creatorIds), id => IsKnown(id, []), clock, _logger),
            BootId = access.Endpoint.Scheme == "unix" ? options.BootId ?? ReadBootId() : "",
            CleanUpFormerContainersAsync = CleanUpFormerContainersAsync,
            OnControllerClosed = OnControllerClosed,
            GetNodeIds = () => _nodeIds,
        };
        Images = images;
        _data = new DockerNodeData(_services, images);
    }

    /// <summary>Gets the timeout for reading engine information. Must be shorter than the agent's timeout.</summary>
    internal TimeSpan InfoTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <inheritdoc/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public override INodeImages Images { get; }

    /// <inheritdoc/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public override INodeData Data => _data;

    internal DockerServices Services => _services;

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
    /// If the engine is reachable but the info request times out, this returns the last known description or, failing that, one that lists
    /// only the runtime.
    /// </remarks>
    public override async Task<NodeDescription> DescribeAsync(CancellationToken cancellationToken = default)
    {
        using var limit = new CancellationTokenSource(InfoTimeout, _services.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, limit.Token);
        try
        {
            SystemInfoResponse info = await _services.Capabilities.GetInfoAsync(either.Token);
            _services.Info = info;
            _services.LogLimit.DefaultDriver = info.LoggingDriver ?? "";
            Version version = (await _services.Access.ConnectAsync(either.Token)).Version;
            IReadOnlyList<string> capabilities = await _services.Capabilities.UpdateAsync(info, either.Token);
            NodeDescription described = EngineDescriptions.Of(info, await ListLocalVolumesAsync(either.Token), version);
            string[] networks = await _services.Egress.IsSupportedAsync(either.Token)
                ? [NodeCapabilities.NoNetwork, NodeCapabilities.Domains, NodeCapabilities.Egress]
                : [NodeCapabilities.NoNetwork, NodeCapabilities.Domains];
            foreach (string capability in capabilities.Concat(networks).Append(PublishedService.LoopbackCapability))
            {
                described.Engine.Labels[NodeCapabilities.Label(capability)] = "true";
            }

            if (info.Containers > 0 && await ListOrphansAsync(either.Token) is { Length: > 0 } orphans)
            {
                described.Engine.Labels[OrphanedWorkspace.Label] = orphans;
            }

            _services.Description = described;
            _isFull = await _services.Disk.IsFullAsync(info, _nodeIds.LastOrDefault() ?? "", _services, either.Token);
            cancellationToken.ThrowIfCancellationRequested();
            _leftovers.Sweep(_services, _nodeIds);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            // This request can block while the engine waits for a registry. Containers keep running, so a ping is enough.
            await _services.Access.CallAsync((client, token) => client.System.PingAsync(token), cancellationToken);
        }
        catch (SwarmException e) when (ConnectionErrors.FindMissingMount(_services.Access.Endpoint) is { } missing)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, missing, e);
        }
        catch (SwarmException e) when (ConnectionErrors.IsAccessDenied(e))
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, e.Message, e);
        }

        NodeDescription description = _services.Description?.Clone() ?? EngineDescriptions.Unknown;
        if (_services.Networks.Problem is { Length: > 0 } problem)
        {
            description.Engine.Labels[NodeProblems.NetworkLabel] = problem;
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

        // Task networks always use the current node ID.
        _networksNodeId = node.Id;
        _services.Hostname = node.Description is { Hostname.Length: > 0 } description ? description.Hostname : _services.Hostname;
        try
        {
            await OnConnectedAsync(cancellationToken);
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.Unavailable)
        {
            // Stale containers will be removed once the engine is reachable.
            _services.Events.Reopen();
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
    protected override ITaskController CreateControllerCore(ClusterTask task, ITaskDependencies dependencies)
    {
        if (task.Spec.RuntimeCase == TaskSpec.RuntimeOneofCase.Attachment)
        {
            return new AttachmentController(task, _services.NetworkSync.Containers);
        }

        CheckId(task);

        (string creatorId, string containerTaskId) = TaskSettings.GetCreator(task);
        lock (_lock)
        {
            _ownTaskIds.Add(TaskSettings.OwnsFiles(task) ? containerTaskId : task.Id);
            if (creatorId != task.NodeId)
            {
                _creatorIds = [.. _creatorIds.Union([creatorId])];
            }
        }

        bool hasGuest = TaskSettings.IsStandalone(task);
        if (task.Status?.State.IsTerminal() == true && !hasGuest)
        {
            _services.FinishedTasks.Add(task.Id);
        }

        // Engines before 20.10 don't report a version, and support only cgroup v1.
        if (hasGuest && _services.Info is { } info && info.CgroupVersion != "2" && !Interlocked.Exchange(ref _hasWarnedAboutCgroups, true))
        {
            DockerLog.SocketBuffersNotLimited(_logger);
        }

        _services.Egress.Track(task, dependencies);
        return hasGuest ? new GuestTaskController(task, dependencies, _services) : new DockerTaskController(task, dependencies, _services);
    }

    /// <inheritdoc/>
    /// <remarks>If the node ID is unknown or the engine is unreachable, container removal is deferred.</remarks>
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
            DockerLog.WaitingForEngine(_logger, e.Message);
            _services.Events.Reopen();
        }
    }

    /// <summary>Closes the engine connection, leaving the containers running for a new executor to adopt.</summary>
    /// <returns>A task that completes when all background work has stopped.</returns>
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
        await _services.FinishedTasks.DisposeAsync();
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

    // Returns null on failure, so that a broken volume plugin cannot keep the node from reporting its description.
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

    private async Task<string> ListOrphansAsync(CancellationToken cancellationToken)
    {
        try
        {
            return OrphanedWorkspace.Format(
                from container in await ListAsync(ContainerLabels.Lease, status: null, cancellationToken)
                where ContainerLabels.IsWorkspace(container.Labels)
                let labels = new Dictionary<string, string>(container.Labels!)
                let taskId = labels.GetValueOrDefault(ContainerLabels.TaskId, "")
                where !IsKnown(taskId, [])
                select OrphanedWorkspace.Of(labels.GetValueOrDefault(ContainerLabels.Owner, ""), taskId, labels)
            );
        }
        catch (DockerApiException)
        {
            return "";
        }
    }

    // Once its controller is closed, a container can be removed if the node no longer tracks its task.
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
        _services.FinishedTasks.Remove(taskId);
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
        foreach (string nodeId in _services.FinishedTasks.HasTasks ? _nodeIds : [])
        {
            // Catch up on containers that were restarted while the event stream was disconnected.
            foreach ((string container, string taskId, _) in await ListOwnAsync(nodeId, "running", cancellationToken))
            {
                _services.FinishedTasks.Check(container, taskId);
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
                .Select(container => RemoveUnknownAsync(container.Id, nodeId, container.TaskId, container.IsWorkspace, cancellationToken))
        );

    // Gets the containers that this node has created for its tasks.
    private async Task<List<(string Id, string TaskId, bool IsWorkspace)>> ListOwnAsync(
        string nodeId,
        string? status,
        CancellationToken cancellationToken
    )
    {
        IList<ContainerListResponse> found = await ListAsync($"{ContainerLabels.Owner}={nodeId}", status, cancellationToken);

        // Double-check the engine's label filter, because another owner's container must never be modified.
        List<(string Id, string TaskId, bool IsWorkspace)> own = [];
        foreach (ContainerListResponse container in found)
        {
            if (
                container.Labels is not null
                && container.Labels.TryGetValue(ContainerLabels.Owner, out string? owner)
                && owner == nodeId
                && container.Labels.TryGetValue(ContainerLabels.TaskId, out string? taskId)
            )
            {
                own.Add((container.ID, taskId, ContainerLabels.IsWorkspace(container.Labels)));
            }
        }

        return own;
    }

    private async Task RemoveUnknownAsync(
        string container,
        string nodeId,
        string taskId,
        bool isWorkspace,
        CancellationToken cancellationToken
    )
    {
        // Stop containers in parallel, since each may take its full grace period.
        await _services.Starts.WaitAsync(cancellationToken);
        try
        {
            await _services.StopIfRunningAsync(container, cancellationToken);
            if (isWorkspace)
            {
                _services.Files.Delete(nodeId, taskId);
                DockerLog.WorkspaceKept(_logger, taskId);
                return;
            }

            // Containers from a former cluster keep their volumes, since the user may still need the data.
            await (
                _nodeIds.Contains(nodeId)
                    ? _services.RemoveAndKeepDataAsync(container, taskId, isCrashLoop: false, cancellationToken)
                    : RemoveFormerAsync(container, cancellationToken)
            );
            _services.Files.Delete(nodeId, taskId);
            _services.FinishedTasks.Remove(taskId);
            DockerLog.OrphanRemoved(_logger, taskId);
        }
        catch (Exception e) when (e is DockerApiException or TaskControllerException)
        {
            DockerLog.OrphanNotRemoved(_logger, taskId, e.Message);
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
            // The engine can remove a container even if it cannot inspect it.
        }

        await _services.RemoveAsync(container, cancellationToken, keepVolumes);
    }

    // Deletes orphaned task files, which are left behind if the node crashes before creating a container or after removing one.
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

    // Removes orphaned containers that this node started under a former ID, for example before losing its disk. They keep running until the
    // new cluster assigns work to the node.
    private async Task CleanUpFormerContainersAsync(CancellationToken cancellationToken)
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
            await Task.WhenAll(former.Select(c => RemoveUnknownAsync(c.Id, c.NodeId, c.TaskId, c.IsWorkspace, cancellationToken)));

            // Failed removals are retried when the next task arrives.
            _clearedIds = former.All(static c => c.IsWorkspace) ? ids : _clearedIds;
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
