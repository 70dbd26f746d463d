// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Archives;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Docker.Exec;
using Swarm.Runtime.Docker.Images;
using Swarm.Runtime.Docker.Networks;
using Swarm.Runtime.Docker.Secrets;
using Swarm.Runtime.Internal;
using Swarm.Unix;
using ContainerStatus = Swarm.Api.ContainerStatus;
using PortStatus = Swarm.Api.PortStatus;

namespace Swarm.Runtime.Docker;

/// <summary>Controls a task's container. All state is read from the engine, so a new controller can take over at any time.</summary>
internal sealed partial class DockerTaskController(ClusterTask task, ITaskDependencies dependencies, DockerServices services)
    : ITaskController,
        ITaskLogSource,
        ITaskExecSource,
        ITaskUsageSource,
        ITaskProgressSource,
        IContainerStatusSource,
        IPortStatusSource
{
    // A task that exits on its own within this time counts as an early exit.
    private static readonly TimeSpan EarlyExitThreshold = TimeSpan.FromMinutes(1);

    private readonly CancellationTokenSource _closed = new();
    private readonly TaskContainer _container = new(task, services);
    private readonly ArchiveTransfers _transfers = new(services.Access, services.Time);
    private ClusterTask _task = task;
    private bool _isClosed;

    // The health check failure that requires stopping the container, or empty if it is healthy.
    private string _unhealthy = "";
    private bool _hasExitedEarly;
    private bool _hasStartedContainer;
    private bool _copiesFiles;
    private volatile ImageReference? _image;

    // Set between creating a guest's container and trying to start it, when there is no need to ask the engine for its state.
    private volatile bool _isJustCreated;

    public string? Progress => _container.Id is null && _image is { } image ? services.Puller.GetProgress(image) : null;

    public string? Volumes { get; private set; }

    /// <summary>Gets the callback that makes the guest a new container's program, if this is a run's or a sandbox's container.</summary>
    public Func<CreateContainerParameters, CancellationToken, Task>? AddGuestAsync { get; init; }

    public string? Id => _container.Id;

    private bool HasGuest => AddGuestAsync is not null;

    public async Task<string?> FindIdAsync(CancellationToken stop) => await _container.FindIdAsync(stop) ? Id : null;

    /// <summary>Disconnects the container from its networks.</summary>
    public async Task DisconnectAsync(CancellationToken stop)
    {
        var parameters = new NetworkDisconnectParameters { Container = Id!, Force = true };
        foreach (string network in (await _container.FindAsync(stop))?.NetworkSettings?.Networks?.Keys.Except(["host", "none"]) ?? [])
        {
            await services.Access.CallAsync((client, token) => client.Networks.DisconnectNetworkAsync(network, parameters, token), stop);
        }
    }

    public Task UpdateAsync(ClusterTask task, CancellationToken cancellationToken = default)
    {
        CheckOpen();
        _task = task;
        return Task.CompletedTask;
    }

    public async Task PrepareAsync(CancellationToken cancellationToken = default)
    {
        try
        {
            await PrepareContainerAsync(cancellationToken);
        }
        catch (TaskControllerException e) when (e.InnerException is DockerApiException { StatusCode: HttpStatusCode.NotFound })
        {
            await CallAsync(stop => ThrowIfPrunedAsync(e, stop), cancellationToken);
            throw;
        }
    }

    private Task PrepareContainerAsync(CancellationToken cancellationToken) =>
        CallAsync(
            async stop =>
            {
                if (await _container.FindReadableAsync(stop) is { } existing)
                {
                    await FinishPrepareAsync(existing, stop);
                    throw new TaskControllerException(TaskControllerErrorKind.AlreadyPrepared, $"task {_task.Id} is already prepared");
                }

                ContainerPlan plan = await PlanAsync(stop);
                await services.Capabilities.ApplyAsync(_task, plan.Create.HostConfig!, stop);
                IReadOnlyList<ContainerNetwork> networks = await GetNetworksAsync(stop);
                _image = plan.Image;
                await services.Puller.EnsureAsync(plan.Image, plan.RegistryAuth, ImagePuller.GetPolicy(_task.Spec.Container), stop);
                if (await services.Files.MustCopyAsync(plan, _task, services, stop))
                {
                    _copiesFiles = true;
                    plan = await PlanAsync(stop);
                    await services.Capabilities.ApplyAsync(_task, plan.Create.HostConfig!, stop);
                }

                if (plan.Files.Count > 0 && plan.Files[0].HostPath is null)
                {
                    plan.Create.Labels![ContainerLabels.CopiedFiles] = "true";
                }

                if (!HasGuest)
                {
                    await MountHelperAsync(plan.Create.HostConfig!, stop);
                    await services.LogLimit.AddAsync(plan.Create, _task.NodeId, services, stop);
                }

                await services.Capabilities.LimitDiskAsync(_task, plan, stop);
                await services.CleanUpFormerContainersAsync(stop);
                await ContainerVolumes.RequireNoOtherWriterAsync(_task, plan.Create, services.Access, stop);
                services.Files.Write(plan, _task);
                using EngineNetworkLease lease = await services.Networks.AcquireAsync(networks, _task.NodeId, stop);
                IReadOnlyList<ContainerJoin> joins = ContainerNetworks.Of(_task, lease.Networks);
                ContainerNetworks.Put(joins, lease.Networks, plan.Create);
                await services.Egress.PrepareAsync(_task, plan.Create, stop);
                if (services.Access.IsPodman)
                {
                    Podman.AllowLowPorts(plan.Create.HostConfig!);
                }

                if (AddGuestAsync is not null)
                {
                    await AddGuestAsync(plan.Create, stop);
                }

                await _container.CreateAsync(plan.Create, stop);
                await services.Capabilities.RequireLimitsAsync(_task, _container.Id!, stop);
                await ConnectAsync(joins, stop);
                _isJustCreated = HasGuest;
            },
            cancellationToken
        );

    public Task StartAsync(CancellationToken cancellationToken = default) => StartOrRestoreAsync(cancellationToken);

    private Task StartContainerAsync(CancellationToken cancellationToken) =>
        CallAsync(
            async stop =>
            {
                bool isJustCreated = _isJustCreated;
                _isJustCreated = false;
                bool started = false;
                if (!isJustCreated)
                {
                    ContainerInspectResponse? found = await StopIfUnreadableAsync(_container.FindReadableAsync(stop), stop);

                    // A guest that starts twice runs nothing twice.
                    if (found is not null && !HasGuest && await _container.RevokeStartAsync(stop))
                    {
                        found = null;
                    }

                    if (found is null && await HasRunAndBeenPrunedAsync(stop))
                    {
                        // WaitAsync reports the exit code.
                        throw AlreadyStarted();
                    }

                    if (_container.Id is not null)
                    {
                        // The container existed after PrepareAsync, so if it is missing, it was removed.
                        ContainerExitStatus.ThrowIfGone(found, _container.Name);
                    }

                    started = ContainerExitStatus.WasStarted(found ?? throw Fatal("was not prepared, or its container was removed"));
                    _copiesFiles = found.Config?.Labels?.ContainsKey(ContainerLabels.CopiedFiles) == true;

                    // The replacement of a pruned container may have been interrupted.
                    if (found.NetworkSettings?.Networks?.Count < _task.Networks.Count)
                    {
                        await FinishPrepareAsync(found, stop);
                    }
                }

                if (!started)
                {
                    if (services.Files.IsNeeded(_task))
                    {
                        ContainerPlan plan = await PlanAsync(stop);
                        services.Files.Write(plan, _task);
                        await CopiedFiles.CopyAsync(services.Access, _container.Id!, plan.Files, _task.Spec.Container.ReadOnly, stop);
                    }

                    // A network may have been removed since the container was created.
                    using EngineNetworkLease lease = await AcquireNetworksAsync(stop);
                    await services.Egress.EnforceAsync(_task, dependencies, stop);
                    _hasStartedContainer = true;
                    await _container.StartAsync(stop);
                }

                if (!HasGuest)
                {
                    await WaitHealthyAsync(stop);
                    services.LogLimit.WarnIfOneFile(_container.LastState?.HostConfig?.LogConfig, _task.Id, services.Logger);
                }

                if (started)
                {
                    throw AlreadyStarted();
                }
            },
            cancellationToken
        );

    public Task WaitAsync(CancellationToken cancellationToken = default) =>
        CallAsync(
            async stop =>
            {
                if (!await _container.WaitUntilFoundAsync(stop))
                {
                    await ReportRemovedAsync(stop);
                    return;
                }

                Task<ContainerInspectResponse?> wait = _container.WaitUntilAsync(
                    c =>
                        c is null
                        || !ContainerExitStatus.WasStarted(c)
                        || ContainerExitStatus.HasExited(c)
                        || ContainerExitStatus.IsUnhealthy(c)
                        || _unhealthy.Length > 0,
                    stop
                );
                ContainerInspectResponse? end = await StopIfUnreadableAsync(PaceOutputAsync(wait), stop);
                if (end is not null && !ContainerExitStatus.WasStarted(end))
                {
                    throw NeverStarted();
                }

                if (end is not null && !ContainerExitStatus.HasExited(end))
                {
                    // Remember the failure in case the agent cancels and retries this call. A drained container gets no new connections, so
                    // it must stop even if it recovers.
                    _unhealthy = _unhealthy.Length > 0 ? _unhealthy : ContainerExitStatus.DescribeUnhealthy(end);
                    await dependencies.Networks.DrainAsync(_task, stop);
                    await StopAsync(stop);
                    throw new TaskControllerException(_unhealthy) { Reason = StatusReason.ContainerUnhealthy };
                }

                _container.KeepStopped();
                if (HasGuest && end is not null && IsFromEarlierBoot(end))
                {
                    // The exit code is the result of the reboot, not of the program.
                    throw TaskControllerException.Create(StatusReason.TaskExitedWithMachine);
                }

                if (end is null)
                {
                    await ReportRemovedAsync(stop);
                    return;
                }

                bool outOfMemory = !_container.IsStopped && await EngineHistory.WasOutOfMemoryAsync(services.Access, end, stop);
                if (!outOfMemory && await WasInterruptedAsync(end, stop))
                {
                    throw Interrupted();
                }

                RecordExit(end);
                ContainerExitStatus.ThrowIfFailed(end, _container.Name, outOfMemory, _container.IsStopped);
                if (IsFromEarlierBoot(end))
                {
                    throw TaskControllerException.Create(StatusReason.TaskExitedWithMachine);
                }
            },
            cancellationToken
        );

    public Task ShutdownAsync(CancellationToken cancellationToken = default) => EndAsync(StopAsync, cancellationToken);

    public Task TerminateAsync(CancellationToken cancellationToken = default) => EndAsync(_container.KillAsync, cancellationToken);

    public Task RemoveAsync(CancellationToken cancellationToken = default) =>
        CallAsync(
            async stop =>
            {
                services.RestartCheck.Forget(_task.Id);
                if (await _container.FindIdAsync(stop))
                {
                    // Callers that want a grace period call shutdown first.
                    bool mayHaveData = !ContainerVolumes.IsShortLived(_task);
                    bool isCrashLoop = mayHaveData && !services.EarlyExits.Add(_task.ServiceId, _task.Id, _hasExitedEarly);
                    await _transfers.PreemptAsync(_container.RemoveAsync(mayHaveData, isCrashLoop, stop));
                }
                else if (_container.MayStillAppear)
                {
                    throw new TaskControllerException(
                        TaskControllerErrorKind.Temporary,
                        "the Docker Engine may still be creating the container"
                    );
                }

                // A node with cluster networking removes unused networks in the background instead.
                if (services.NetworkSync.Driver.Length == 0 && LocalNetworks.Of(_task).Any())
                {
                    await services.Networks.RemoveUnusedAsync(_task.NodeId, driver: "", new Dictionary<string, string>(), stop);
                }

                await services.Egress.RemoveAsync(_task, stop);
                services.Files.Delete(_task.NodeId, _task.Id);
                services.OnTaskRemoved(_task.Id);
                services.NetworkSync.Request();
            },
            cancellationToken
        );

    public async Task<ContainerStatus?> GetContainerStatusAsync(CancellationToken cancellationToken = default)
    {
        CheckOpen();
        if (await _container.FindAsync(cancellationToken) is not { } container)
        {
            return _container.PrunedExitCode is { } code ? new ContainerStatus { ContainerId = _container.Id, ExitCode = code } : null;
        }

        Volumes ??= await ContainerVolumes.DescribeAsync(_task, container, services.Access, cancellationToken);
        return new ContainerStatus
        {
            ContainerId = container.ID,
            Pid = (int)(container.State?.Pid ?? 0),
            ExitCode = ContainerExitStatus.HasExited(container) ? (int)(container.State?.ExitCode ?? 0) : 0,
        };
    }

    public async Task<PortStatus?> GetPortStatusAsync(CancellationToken cancellationToken = default)
    {
        CheckOpen();
        return await _container.FindAsync(cancellationToken) is { } container ? ContainerPorts.Of(container, _task, SharesLoopback) : null;
    }

    public async ValueTask DisposeAsync()
    {
        if (!_isClosed)
        {
            _isClosed = true;
            await _closed.CancelAsync();
            _relay?.Dispose();
            services.OnControllerClosed(BorrowerId ?? _task.Id);
        }
    }

    private Task EndAsync(Func<CancellationToken, Task> end, CancellationToken cancellationToken) =>
        CallAsync(
            async stop =>
            {
                if (await _container.FindIdAsync(stop))
                {
                    await _transfers.PreemptAsync(end(stop));
                }
            },
            cancellationToken
        );

    // A program that handles SIGTERM may exit with 0, although its work is incomplete. A service's task would then never be restarted on
    // failure. As in Docker, it does count as complete after `docker stop`.
    private async Task<bool> WasInterruptedAsync(ContainerInspectResponse end, CancellationToken stop) =>
        end.State?.ExitCode == 0 && !_container.IsStopped && await _container.WasEndedByEngineAsync(end, stop);

    private void RecordExit(ContainerInspectResponse? end) =>
        _hasExitedEarly = !_container.IsStopped && end is not null && ContainerExitStatus.GetRunTime(end) < EarlyExitThreshold;

    // The boot ID is this machine's. Behind a forwarded socket, a container keeps running when it changes.
    private bool IsFromEarlierBoot(ContainerInspectResponse container) =>
        !_hasStartedContainer
        && !_container.WasSeenRunning
        && services.BootId.Length > 0
        && container.Config?.Labels is { } labels
        && labels.TryGetValue(ContainerLabels.Boot, out string? boot)
        && boot != services.BootId;

    private async Task<ContainerPlan> PlanAsync(CancellationToken stop)
    {
        EngineSession session = await services.Access.ConnectAsync(stop);
        string? directory = _copiesFiles ? null : services.Files.DirectoryOf(_task.NodeId, session);
        return ContainerPlanner.Plan(
            _task,
            new ContainerPlanContext(_task.NodeId, session.Version, directory, dependencies)
            {
                Node = services.TemplateNode,
                Driver = services.NetworkSync.Driver,
                IsDevice = static path => FileStatus.Get(path, followLink: true).Kind == FileKind.Device,
            }
        );
    }

    private async Task<IReadOnlyList<ContainerNetwork>> GetNetworksAsync(CancellationToken stop) =>
        [.. await dependencies.Networks.GetContainerNetworksAsync(_task, stop), .. LocalNetworks.Of(_task)];

    private async Task<EngineNetworkLease> AcquireNetworksAsync(CancellationToken stop) =>
        await services.Networks.AcquireAsync(await GetNetworksAsync(stop), _task.NodeId, stop);

    // The agent may have crashed before the container was checked and connected to all its networks.
    private async Task FinishPrepareAsync(ContainerInspectResponse container, CancellationToken stop)
    {
        if (ContainerExitStatus.WasStarted(container))
        {
            return;
        }

        await services.Capabilities.RequireLimitsAsync(_task, container.ID, stop);
        if (_task.Networks.Count > 1)
        {
            using EngineNetworkLease lease = await AcquireNetworksAsync(stop);
            await ConnectAsync(ContainerNetworks.Of(_task, lease.Networks), stop);
        }
    }

    // The container is created with only its first network, because engines before API 1.44 reject more. Connecting a stopped container is
    // idempotent.
    private async Task ConnectAsync(IReadOnlyList<ContainerJoin> joins, CancellationToken stop)
    {
        foreach (ContainerJoin join in joins.Skip(1))
        {
            var parameters = new NetworkConnectParameters { Container = _container.Id!, EndpointConfig = join.Endpoint };
            await services.Access.CallAsync((client, token) => client.Networks.ConnectNetworkAsync(join.Network, parameters, token), stop);
        }
    }

    private async Task WaitHealthyAsync(CancellationToken stop)
    {
        Task<ContainerInspectResponse?> wait = _container.WaitUntilAsync(
            static c => c is null || ContainerExitStatus.HasExited(c) || !ContainerExitStatus.IsStartingHealth(c),
            stop
        );
        ContainerInspectResponse? now = await StopIfUnreadableAsync(PaceOutputAsync(wait), stop);
        if (now is null || ContainerExitStatus.HasExited(now))
        {
            // If a container without a health check has already exited, WaitAsync reports the result.
            if (now is null)
            {
                _container.KeepStopped();
                await ReportRemovedAsync(stop);
            }
            else if (now.State?.Health?.Status is not (null or "" or "none"))
            {
                _container.KeepStopped();
                RecordExit(now);
                ContainerExitStatus.ThrowIfFailed(now, _container.Name);
            }
        }
        else if (ContainerExitStatus.IsUnhealthy(now))
        {
            _hasExitedEarly = true;
            await StopAsync(stop);
            throw new TaskControllerException(ContainerExitStatus.DescribeUnhealthy(now)) { Reason = StatusReason.ContainerUnhealthy };
        }
    }

    // A container that the engine cannot inspect will be replaced, so stop it first.
    private async Task<ContainerInspectResponse?> StopIfUnreadableAsync(Task<ContainerInspectResponse?> read, CancellationToken stop)
    {
        try
        {
            return await read;
        }
        catch (TaskControllerException)
        {
            await dependencies.Networks.DrainAsync(_task, stop);
            if (await _container.FindIdAsync(stop))
            {
                await StopAsync(stop);
            }

            throw;
        }
    }

    private Task StopAsync(CancellationToken stop) =>
        _container.StopAsync(ContainerPlanner.StopGrace(_task.Spec?.Container) ?? services.Options.StopGracePeriod, stop);

    private async Task CallAsync(Func<CancellationToken, Task> call, CancellationToken cancellationToken)
    {
        CheckOpen();
        using var both = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _closed.Token);
        try
        {
            await call(both.Token);
        }
        catch (OperationCanceledException) when (_isClosed && !cancellationToken.IsCancellationRequested)
        {
            CheckOpen();
        }
        catch (TaskControllerException e)
        {
            services.Disk.OnError(e.Message);
            throw;
        }
        catch (DockerApiException e)
        {
            services.Disk.OnError(EngineAccess.GetMessage(e));
            throw new TaskControllerException(EngineAccess.GetMessage(e), e);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new TaskControllerException($"task {_task.Id}: {e.Message}", e);
        }
    }

    private void CheckOpen()
    {
        if (_isClosed)
        {
            throw TaskControllerException.Closed(_task.Id);
        }
    }

    private static TaskExitException Interrupted() => new("the Docker Engine restarted, or the container was stopped externally");

    private TaskControllerException NeverStarted() =>
        new($"task {_task.Id} was never started") { Reason = StatusReason.ContainerNotStarted };

    private TaskControllerException AlreadyStarted() => new(TaskControllerErrorKind.AlreadyStarted, $"task {_task.Id} is already started");

    private TaskControllerException Fatal(string what) => new(string.Create(CultureInfo.InvariantCulture, $"task {_task.Id} {what}"));
}
