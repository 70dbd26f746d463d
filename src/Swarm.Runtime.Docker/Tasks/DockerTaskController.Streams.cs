// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Runtime.CompilerServices;
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Guest;
using Swarm.Runtime.Docker.Archives;
using Swarm.Runtime.Docker.Egress;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Docker.Exec;
using Swarm.Runtime.Docker.Guest;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker;

/// <content>Exec sessions, files and connections of a service's task.</content>
internal sealed partial class DockerTaskController : ITaskFileSource, ITaskConnectionSource
{
    private readonly SemaphoreSlim _startingRelay = new(1);
    private volatile GuestConnection? _relay;
    private bool? _sharesLoopback;

    private bool SharesLoopback =>
        _sharesLoopback ??= PublishedService.GetGatewayPort(_task) > 0 && EgressHost.SharesNetworkWith(_services.Access.Endpoint);

    public async Task<ITaskExec> StartExecAsync(ExecStart start, CancellationToken cancellationToken = default)
    {
        ITaskExec? exec = null;
        await _provisioner.CallAsync(
            async stop =>
            {
                ContainerInspectResponse? container = await _container.FindAsync(stop);
                exec = container?.State is { Running: true }
                    ? await DockerExec.StartAsync(new ExecTarget(_services, container, _task.NodeId), start, stop)
                    : throw new TaskControllerException($"task {_task.Id} is not running");
            },
            cancellationToken
        );
        return exec!;
    }

    public async Task WriteFilesAsync(IAsyncEnumerable<TaskFile> files, CancellationToken cancellationToken = default)
    {
        using ArchiveTransfer transfer = _provisioner.Transfers.Begin(cancellationToken);
        using ContainerArchive archive = await OpenArchiveAsync(transfer, cancellationToken);
        _provisioner.HasUploadedFiles = true;
        await archive.WriteAsync(files);
    }

    public async IAsyncEnumerable<TaskFile> ReadFilesAsync(
        string path,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        using ArchiveTransfer transfer = _provisioner.Transfers.Begin(cancellationToken);
        using ContainerArchive archive = await OpenArchiveAsync(transfer, cancellationToken);
        await foreach (TaskFile file in archive.ReadAsync(path))
        {
            yield return file;
        }
    }

    public async Task<TaskConnection> ConnectAsync(int port, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(port);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(port, IPEndPoint.MaxPort);
        _provisioner.CheckOpen();

        // A gateway port needs no relay, and its requests should not look to the container as if they came from its own loopback interface.
        if (SharesLoopback && ContainerPorts.FindPrivate(_container.LastState, _task, (uint)port) is { } mapped)
        {
            return await SocketTaskConnection.ConnectAsync((int)mapped, cancellationToken);
        }

        await _startingRelay.WaitAsync(cancellationToken);
        try
        {
            _relay = _relay is { Closed.IsCompleted: false } ? _relay : await StartRelayAsync(cancellationToken);
        }
        catch (DockerApiException e)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"cannot connect to port {port}: {EngineAccess.GetMessage(e)}", e);
        }
        finally
        {
            _startingRelay.Release();
        }

        return await GuestTunnel.OpenAsync(_relay, port, cancellationToken);
    }

    // One guest relays all of the container's connections, and exits once there are none.
    private async Task<GuestConnection> StartRelayAsync(CancellationToken stop)
    {
        if (await _container.FindAsync(stop) is not { State.Running: true } state)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"task {_task.Id} is not running");
        }

        ExecConnection streams = await ExecProcess.StartHelperAsync(
            new ExecTarget(_services, state, _task.NodeId),
            ["serve"],
            user: "",
            stop
        );
        var relay = new GuestConnection(streams, static () => TimeSpan.FromMinutes(1), _services.Time) { ClosesWhenIdle = true };
        await relay.GreetAsync(stop);
        return relay;
    }

    private async Task<ContainerArchive> OpenArchiveAsync(ArchiveTransfer transfer, CancellationToken stop)
    {
        _provisioner.CheckOpen();
        ContainerInspectResponse state = _container.LastState
            ?? await _container.FindAsync(stop)
            ?? throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"task {_task.Id} has no container");
        ContainerRuntime runtime = ContainerRuntime.Of(state.HostConfig, _services.Info);
        return new ContainerArchive(_services, state, transfer)
        {
            IsRootHidden = runtime.HidesRoot && (_container.WasStartRequested || ContainerExitStatus.WasStarted(state)),
            IsTmpHidden = runtime.IsGVisor,
        };
    }

    private async Task AddHelperAndLogLimitAsync(CreateContainerParameters create, CancellationToken stop)
    {
        // A helper can't be copied into these containers later. The volume is filled on first use.
        HostConfig host = create.HostConfig!;
        bool isNeeded = host.ReadonlyRootfs || ContainerRuntime.Of(host, _services.Info).HidesRoot;
        if (isNeeded && _services.Info is not null && await _services.Guest.TryCreateMountAsync(_services, stop) is { } mount)
        {
            host.Mounts = [.. host.Mounts ?? [], mount];
        }

        await _services.LogLimit.AddAsync(create, _task.NodeId, _services, stop);
    }

    // Waits for a running container, and meanwhile keeps the engine's logging within its CPU limit.
    private async Task<T> PaceOutputAsync<T>(Task<T> wait)
    {
        double? cpuLimit = OutputBudget.GetCpuLimit(_task);
        if (!OutputPacer.IsNeeded(cpuLimit, _services))
        {
            return await wait;
        }

        using var stop = new CancellationTokenSource();
        Task pacing = new OutputPacer(_services, _container, cpuLimit!.Value).RunAsync(_task.Spec.Container.Tty, stop.Token);
        try
        {
            return await wait;
        }
        finally
        {
            await stop.CancelAsync();
            await pacing;
        }
    }
}
