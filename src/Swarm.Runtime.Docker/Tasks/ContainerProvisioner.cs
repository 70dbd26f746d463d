// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Archives;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Docker.Images;
using Swarm.Runtime.Docker.Networks;
using Swarm.Runtime.Docker.Secrets;
using Swarm.Runtime.Internal;
using Swarm.Unix;
using ContainerStatus = Swarm.Api.ContainerStatus;
using PullPolicy = Swarm.Core.PullPolicy;

namespace Swarm.Runtime.Docker;

/// <summary>Creates, starts and removes a task's container, together with its image, secrets and networks.</summary>
/// <param name="task">The task that uses the container.</param>
/// <param name="dependencies">The task's secrets, configs and networks.</param>
/// <param name="services">The executor's shared services.</param>
/// <param name="completePlan">Adds what the controller needs to a new container.</param>
internal sealed partial class ContainerProvisioner(
    ClusterTask task,
    ITaskDependencies dependencies,
    DockerServices services,
    Func<CreateContainerParameters, CancellationToken, Task> completePlan
) : IAsyncDisposable
{
    private readonly CancellationTokenSource _closed = new();
    private readonly string _userId = task.Id;
    private ClusterTask _task = GetCreator(task);
    private bool _isClosed;
    private bool _copiesFiles;
    private volatile ImageReference? _image;

    // Set between creating a guest's container and trying to start it, when there is no need to ask the engine for its state.
    private volatile bool _isJustCreated;

    public TaskContainer Container { get; } = new(GetCreator(task), services);

    public ArchiveTransfers Transfers { get; } = new(services.Access, services.Time);

    public string? Progress => Container.Id is null && _image is { } image ? services.Puller.GetProgress(image) : null;

    public string? Volumes { get; private set; }

    private bool HasGuest => TaskSettings.IsStandalone(_task);

    public void Update(ClusterTask task)
    {
        CheckOpen();
        _task = GetCreator(task);
    }

    /// <summary>Creates the container, or returns false if it exists.</summary>
    public async Task<bool> CreateAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await CallAsync(CreateContainerAsync, cancellationToken);
        }
        catch (TaskControllerException e) when (e.InnerException is DockerApiException { StatusCode: HttpStatusCode.NotFound })
        {
            await CallAsync(stop => ThrowIfPrunedAsync(e, stop), cancellationToken);
            throw;
        }
    }

    public Task ShutdownAsync(CancellationToken cancellationToken) => EndAsync(StopAsync, cancellationToken);

    public Task KillAsync(CancellationToken cancellationToken) => EndAsync(Container.KillAsync, cancellationToken);

    public Task RemoveAsync(CancellationToken cancellationToken) =>
        CallAsync(
            async stop =>
            {
                services.RestartCheck.Forget(_task.Id);
                if (await Container.FindIdAsync(stop))
                {
                    // Callers that want a grace period call shutdown first.
                    bool mayHaveData = !ContainerVolumes.IsShortLived(_task);
                    bool isCrashLoop = mayHaveData && !services.EarlyExits.Add(_task.ServiceId, _task.Id, Container.HasExitedEarly);
                    await Transfers.PreemptAsync(Container.RemoveAsync(mayHaveData, isCrashLoop, stop));
                }
                else if (Container.MayStillAppear)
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

    public async Task<ContainerStatus?> GetStatusAsync(CancellationToken cancellationToken)
    {
        CheckOpen();
        if (await Container.FindAsync(cancellationToken) is not { } container)
        {
            return Container.PrunedExitCode is { } code ? new ContainerStatus { ContainerId = Container.Id, ExitCode = code } : null;
        }

        Volumes ??= await ContainerVolumes.DescribeAsync(_task, container, services.Access, cancellationToken);
        return new ContainerStatus
        {
            ContainerId = container.ID,
            Pid = (int)(container.State?.Pid ?? 0),
            ExitCode = ContainerExitStatus.HasExited(container) ? (int)(container.State?.ExitCode ?? 0) : 0,
        };
    }

    public Task<TaskResourceUsage?> MeasureAsync(CancellationToken cancellationToken)
    {
        CheckOpen();
        return ContainerUsage.MeasureAsync(Container, services.Access, cancellationToken);
    }

    /// <summary>Disconnects the container from its networks.</summary>
    public async Task DisconnectAsync(CancellationToken stop)
    {
        var parameters = new NetworkDisconnectParameters { Container = Container.Id!, Force = true };
        foreach (string network in (await Container.FindAsync(stop))?.NetworkSettings?.Networks?.Keys.Except(["host", "none"]) ?? [])
        {
            await services.Access.CallAsync((client, token) => client.Networks.DisconnectNetworkAsync(network, parameters, token), stop);
        }
    }

    // A container that the engine cannot inspect will be replaced, so stop it first.
    public async Task<ContainerInspectResponse?> StopIfUnreadableAsync(Task<ContainerInspectResponse?> read, CancellationToken stop)
    {
        try
        {
            return await read;
        }
        catch (TaskControllerException)
        {
            await dependencies.Networks.DrainAsync(_task, stop);
            if (await Container.FindIdAsync(stop))
            {
                await StopAsync(stop);
            }

            throw;
        }
    }

    public Task StopAsync(CancellationToken stop) =>
        Container.StopAsync(ContainerPlanner.StopGrace(_task.Spec?.Container) ?? services.Options.StopGracePeriod, stop);

    /// <summary>Runs a step that ends when the controller is closed, and turns the engine's errors into the task's.</summary>
    public async Task<T> CallAsync<T>(Func<CancellationToken, Task<T>> call, CancellationToken cancellationToken)
    {
        CheckOpen();
        using var both = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _closed.Token);
        try
        {
            return await call(both.Token);
        }
        catch (OperationCanceledException) when (_isClosed && !cancellationToken.IsCancellationRequested)
        {
            throw TaskControllerException.Closed(_userId);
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

    public Task CallAsync(Func<CancellationToken, Task> call, CancellationToken cancellationToken) =>
        CallAsync(
            async stop =>
            {
                await call(stop);
                return true;
            },
            cancellationToken
        );

    public void CheckOpen()
    {
        if (_isClosed)
        {
            throw TaskControllerException.Closed(_userId);
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (!_isClosed)
        {
            _isClosed = true;
            await _closed.CancelAsync();
            services.OnControllerClosed(_userId);
        }
    }

    // A container's name, labels, secrets directory and network all come from the IDs of the task and node that created it.
    private static ClusterTask GetCreator(ClusterTask task)
    {
        (string nodeId, string taskId) = TaskSettings.GetCreator(task);
        if (taskId == task.Id || !TaskSettings.IsStandalone(task))
        {
            return task;
        }

        ClusterTask creator = task.Clone();
        creator.Id = taskId;
        creator.NodeId = nodeId;
        return creator;
    }

    private async Task<bool> CreateContainerAsync(CancellationToken stop)
    {
        if (await Container.FindReadableAsync(stop) is { } existing)
        {
            await FinishPrepareAsync(existing, stop);
            return false;
        }

        ContainerPlan plan = await PlanAsync(stop);
        await services.Capabilities.ApplyAsync(_task, plan.Create.HostConfig!, stop);
        IReadOnlyList<ContainerNetwork> networks = await GetNetworksAsync(stop);
        _image = plan.Image;
        PullPolicy? policy = ContainerPlanner.GetImageId(_task) is null ? ImagePuller.GetPolicy(_task.Spec.Container) : PullPolicy.Never;
        await services.Puller.EnsureAsync(plan.Image, plan.RegistryAuth, policy, stop);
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

        await completePlan(plan.Create, stop);
        await Container.CreateAsync(plan.Create, stop);
        await services.Capabilities.RequireLimitsAsync(_task, Container.Id!, stop);
        await ConnectAsync(joins, stop);
        _isJustCreated = HasGuest;
        return true;
    }

    private async Task<bool> StartContainerAsync(CancellationToken stop)
    {
        bool isJustCreated = _isJustCreated;
        _isJustCreated = false;
        bool started = false;
        if (!isJustCreated)
        {
            ContainerInspectResponse? found = await StopIfUnreadableAsync(Container.FindReadableAsync(stop), stop);

            // A guest that starts twice runs nothing twice.
            if (found is not null && !HasGuest && await Container.RevokeStartAsync(stop))
            {
                found = null;
            }

            if (found is null && await HasRunAndBeenPrunedAsync(stop))
            {
                return false;
            }

            if (Container.Id is not null)
            {
                // The container existed after PrepareAsync, so if it is missing, it was removed.
                ContainerExitStatus.ThrowIfGone(found, Container.Name);
            }

            started = ContainerExitStatus.WasStarted(
                found ?? throw new TaskControllerException($"task {_task.Id} was not prepared, or its container was removed")
            );
            _copiesFiles = found.Config?.Labels?.ContainsKey(ContainerLabels.CopiedFiles) == true;

            // The replacement of a pruned container may have been interrupted.
            if (found.NetworkSettings?.Networks?.Count < _task.Networks.Count)
            {
                await FinishPrepareAsync(found, stop);
            }
        }

        if (!started)
        {
            await PutFilesAsync(stop);

            // A network may have been removed since the container was created.
            using EngineNetworkLease lease = await AcquireNetworksAsync(stop);
            await services.Egress.EnforceAsync(_task, dependencies, stop);
            await Container.StartAsync(stop);
        }

        return !started;
    }

    private Task EndAsync(Func<CancellationToken, Task> end, CancellationToken cancellationToken) =>
        CallAsync(
            async stop =>
            {
                if (await Container.FindIdAsync(stop))
                {
                    await Transfers.PreemptAsync(end(stop));
                }
            },
            cancellationToken
        );

    private async Task<ContainerPlan> PlanAsync(CancellationToken stop)
    {
        EngineSession session = await services.Access.ConnectAsync(stop);
        string? directory = _copiesFiles ? null : services.Files.DirectoryOf(_task.NodeId, session);
        bool mountsFiles = directory is not null && _task.Spec?.Container is { } spec && spec.Secrets.Count + spec.Configs.Count > 0;
        bool hasSELinux = mountsFiles && EngineDescriptions.HasSELinux(services.Info ?? await services.Capabilities.GetInfoAsync(stop));
        return ContainerPlanner.Plan(
            _task,
            new ContainerPlanContext(_task.NodeId, session.Version, directory, dependencies)
            {
                Node = services.TemplateNode,
                Driver = services.NetworkSync.Driver,
                HasSELinux = hasSELinux,
                IsDevice = static path => FileStatus.Get(path, followLink: true).Kind == FileKind.Device,
            }
        );
    }

    private async Task PutFilesAsync(CancellationToken stop)
    {
        if (services.Files.IsNeeded(_task))
        {
            ContainerPlan plan = await PlanAsync(stop);
            services.Files.Write(plan, _task);
            await CopiedFiles.CopyAsync(services.Access, Container.Id!, plan.Files, _task.Spec.Container.ReadOnly, stop);
        }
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
            var parameters = new NetworkConnectParameters { Container = Container.Id!, EndpointConfig = join.Endpoint };
            await services.Access.CallAsync((client, token) => client.Networks.ConnectNetworkAsync(join.Network, parameters, token), stop);
        }
    }
}
