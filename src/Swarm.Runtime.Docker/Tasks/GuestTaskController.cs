// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Guest;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Docker.Images;
using Swarm.Runtime.Docker.Snapshots;
using Swarm.Runtime.Internal;
using ContainerStatus = Swarm.Api.ContainerStatus;
using Mount = Docker.DotNet.Models.Mount;

namespace Swarm.Runtime.Docker.Guest;

/// <summary>
/// Controls a run or a sandbox. Preparing it starts a container that runs only the guest, and everything else is a request to the guest.
/// The container runs until the task is removed, so a prune can't take its output or files.
/// </summary>
internal sealed partial class GuestTaskController
    : ITaskController,
        IGuestContainer,
        ITaskAttachSource,
        ITaskUsageSource,
        ITaskProgressSource,
        IContainerStatusSource
{
    private const int MaxGuestStarts = 3;

    private readonly Lock _lock = new();
    private readonly ITaskDependencies _dependencies;
    private readonly DockerServices _services;
    private readonly CancellationTokenSource _closed = new();
    private readonly CancellationTokenRegistration _executorDisposal;

    // Completes with true once the main program has started, or with false if it never will.
    private readonly TaskCompletionSource<bool> _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile ClusterTask _task;
    private volatile ContainerProvisioner _provisioner;
    private volatile GuestClient _guest;
    private volatile GuestProgram _main;
    private volatile ProgramExit? _exit;
    private ImageInspectResponse? _image;
    private ReadOnlyMemory<byte> _input;
    private bool _isAttached;
    private bool _mayHaveOverlay;
    private volatile Phase _phase;
    private int _guestStarts;

    public GuestTaskController(ClusterTask task, ITaskDependencies dependencies, DockerServices services)
    {
        _task = task;
        _dependencies = dependencies;
        _services = services;
        _proxy = CreateProxy();
        (_provisioner, _guest, _main) = CreateParts();
        if (IsSuspendable && task.Status?.State.IsTerminal() == true)
        {
            _guest.SetEnd(Suspended());
        }

        // Until a resuming task is prepared, the container may still be parked or in maintenance.
        _files = services.Sandboxes.Open(task, dependencies);
        _files.WasResumed |= IsResumed && IsPrepared;
        if (_guest.End is null && (!IsResumed || IsPrepared))
        {
            _ = _files.ClaimAsync(this, CancellationToken.None);
        }

        // A guest serves one node at a time, so a forgotten connection would compete with the next executor's.
        _executorDisposal = services.Access.OnDisposed(() => _guest.Dispose());
    }

    // How far this controller has taken the task. An earlier controller may have taken it further.
    private enum Phase
    {
        Preparing,
        Prepared,
        StartSent,
        InGracePeriod,
        GracePeriodOver,
        Parking,
        Parked,
    }

    public string? Progress => _provisioner.Progress;

    public string? Volumes => _provisioner.Volumes;

    public TimeSpan? RunTime => _exit?.RunTime;

    public TaskResourceUsage? Usage => _exit is { PeakMemoryBytes: > 0 } exit ? GuestProgram.GetUsage(exit) : null;

    public IProgramControl Control => _main;

    private TaskContainer Container => _provisioner.Container;

    private Api.ContainerSpec Spec => _task.Spec.Container;

    // One byte more than the agent keeps tells it that there was more.
    private long MaxOutputBytes => TaskSettings.GetMaxOutput(_task) + 1 ?? 0;

    private bool IsMainEssential => TaskSettings.DependsOnProgram(_task);

    // Before the start, the container may be stopped, and asking its guest would only wait for a timeout.
    private bool IsUnstarted => IsResumed && !MayHaveRun;

    private bool IsPrepared => _phase >= Phase.Prepared || _task.Status?.State >= Api.TaskState.Ready;

    private bool MayHaveRun => _phase >= Phase.StartSent || _task.Status?.State >= Api.TaskState.Starting;

    // The client's default is zero, which suits whatever is discarded. A sandbox that keeps its files must be able to finish writing them.
    private TimeSpan GracePeriod
    {
        get
        {
            TimeSpan? given = ContainerPlanner.StopGrace(Spec);
            bool keepsFiles = IsSuspendable && _task.DesiredState != Api.TaskState.Remove;
            TimeSpan grace = given is null || (given == TimeSpan.Zero && keepsFiles) ? _services.Options.StopGracePeriod : given.Value;
            return grace < DockerServices.MaxGrace ? grace : DockerServices.MaxGrace;
        }
    }

    public Task UpdateAsync(ClusterTask task, CancellationToken cancellationToken = default)
    {
        _task = task;
        _guest.RenewLease();
        _ = EnforceDomainsAsync(task, CancellationToken.None);
        _provisioner.Update(task);
        return Task.CompletedTask;
    }

    public Task PrepareAsync(CancellationToken cancellationToken = default) =>
        CallAsync(stop => SuspendAfterAsync(IsResumed ? ResumeAsync : PrepareGuestAsync, isLast: false, stop), cancellationToken);

    public async Task<IAsyncEnumerable<ExecChunk>> AttachAsync(
        ReadOnlyMemory<byte> input,
        long maxOutputBytes,
        CancellationToken cancellationToken = default
    )
    {
        _input = input;
        _isAttached = true;
        if (!_guest.MayHaveStopped || _started.Task.IsCompleted)
        {
            return ReadAsync(cancellationToken);
        }

        // An earlier controller may have started the program.
        await CallAsync(
            async stop =>
            {
                if (await IsStartedAsync(stop))
                {
                    OnStarted();
                }
            },
            cancellationToken
        );
        return ReadAsync(cancellationToken);

        async IAsyncEnumerable<ExecChunk> ReadAsync([EnumeratorCancellation] CancellationToken stop)
        {
            if (await _started.Task.WaitAsync(stop))
            {
                await foreach (ExecChunk chunk in _main.ReadOutputAsync(stop))
                {
                    yield return chunk;
                }
            }
        }
    }

    public Task StartAsync(CancellationToken cancellationToken = default) =>
        CallAsync(stop => SuspendAfterAsync(StartMainAsync, isLast: false, stop), cancellationToken);

    public Task WaitAsync(CancellationToken cancellationToken = default) =>
        CallAsync(stop => SuspendAfterAsync(WaitForMainAsync, isLast: true, stop), cancellationToken);

    public Task ShutdownAsync(CancellationToken cancellationToken = default) =>
        CallAsync(stop => EndAsync(GracePeriod, stop), cancellationToken);

    public Task TerminateAsync(CancellationToken cancellationToken = default) =>
        CallAsync(stop => EndAsync(TimeSpan.Zero, stop), cancellationToken);

    public async Task RemoveAsync(CancellationToken cancellationToken = default)
    {
        _guest.SetEnd(new TaskExitException("the task was removed") { IsEvicted = true });
        _started.TrySetResult(false);
        StopWatchingDisk();
        if (!IsResumed)
        {
            await _files.ClaimAsync(this, cancellationToken);
            await _provisioner.RemoveAsync(cancellationToken);
        }
    }

    public Task<TaskResourceUsage?> MeasureAsync(CancellationToken cancellationToken = default) =>
        _exit is null ? _provisioner.MeasureAsync(cancellationToken) : Task.FromResult<TaskResourceUsage?>(null);

    public async Task<ContainerStatus?> GetContainerStatusAsync(CancellationToken cancellationToken = default)
    {
        // Asking the engine is needed only to learn about volumes, or after a restart.
        bool isKnown = Container.Id is not null && _guest.End is null && (Spec.Mounts.Count == 0 || Volumes is not null);
        bool exists = !_closed.IsCancellationRequested && isKnown || await _provisioner.GetStatusAsync(cancellationToken) is not null;
        return exists ? new ContainerStatus { ContainerId = Container.Id, ExitCode = (int)(_exit?.Code ?? 0) } : null;
    }

    public async ValueTask DisposeAsync()
    {
        if (!_closed.IsCancellationRequested)
        {
            await _closed.CancelAsync();
            await _executorDisposal.DisposeAsync();
            _guest.Dispose();
            await _main.DisposeAsync();
            _services.Sandboxes.Close(_task);
            await _provisioner.DisposeAsync();
        }
    }

    async Task<IGuestStreams> IGuestContainer.AttachAsync(bool isReturning, CancellationToken cancellationToken)
    {
        try
        {
            string id = await FindIdAsync(cancellationToken) ?? throw _services.Access.CreateUnreachableError("no container");
            return await GuestStreams.AttachAsync(_services.Access, id, isReturning, cancellationToken);
        }
        catch (DockerApiException e)
        {
            throw _services.Access.CreateUnreachableError(e);
        }
    }

    async Task<Exception> IGuestContainer.WaitAsync(CancellationToken cancellationToken)
    {
        try
        {
            await _provisioner.CallAsync(WaitForContainerAsync, cancellationToken);
        }
        catch (TaskExitException e) when (e.ExitCode == GuestProtocol.ExitedAfterTimeout && TaskSettings.GetTimeout(_task) is { } timeout)
        {
            _exit ??= new ProgramExit(ContainerExitStatus.Killed, false, false, timeout, default, 0);
            return new TaskExitException(ContainerExitStatus.Killed, "the program timed out while its node was away") { IsTimedOut = true };
        }
        catch (TaskExitException e) when (e.ExitCode == GuestProtocol.ExitedAfterLease)
        {
            return new TaskExitException("the container expired while its node was away");
        }
        catch (TaskExitException e) when (e.ExitCode is ContainerExitStatus.Killed or GuestProtocol.ExitedAfterKill && e.IsOutOfMemory)
        {
            return new TaskExitException(ContainerExitStatus.Killed, "the container ran out of memory") { IsOutOfMemory = true };
        }
        catch (TaskExitException e) when (e.ExitCode is GuestProtocol.ExitedAfterKill or GuestProtocol.ExitedAfterSilence)
        {
            return new TaskExitException("evicted: its guest process was killed or blocked") { IsEvicted = true };
        }
        catch (TaskExitException e) when (e.ExitCode != TaskExitException.UnknownExitCode)
        {
            // This is the guest's exit code, which says nothing about the program.
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            return e;
        }

        return new TaskExitException("the Docker Engine restarted, or the container was stopped externally");
    }

    // A guest that hangs or lies is no reason to delete files that the application wants to keep.
    Task IGuestContainer.KillAsync(CancellationToken cancellationToken) => KillContainerAsync(keepsFiles: IsSuspendable, cancellationToken);

    private async Task WaitForContainerAsync(CancellationToken stop)
    {
        TaskContainer container = Container;
        ContainerInspectResponse? end = await container.WaitUntilFoundAsync(stop)
            ? await _provisioner.StopIfUnreadableAsync(container.WaitUntilAsync(static c => !ContainerExitStatus.IsAlive(c), stop), stop)
            : null;
        await container.ReportExitAsync(end, stop);
    }

    private async Task<string?> FindIdAsync(CancellationToken stop) => await Container.FindIdAsync(stop) ? Container.Id : null;

    private async Task KillContainerAsync(bool keepsFiles, CancellationToken stop)
    {
        try
        {
            if (keepsFiles)
            {
                await _provisioner.KillAsync(stop);
            }
            else if (await FindIdAsync(stop) is { } id)
            {
                await _services.RemoveAsync(id, stop);
            }
        }
        catch (Exception e) when (e is DockerApiException or TaskControllerException)
        {
            throw _services.Access.CreateUnreachableError(e);
        }
    }

    private TimeSpan GetLease() => _phase >= Phase.Parking ? _services.Options.ParkTime : GuestPlanner.GetLease(_task);

    private GuestSettings GetSettings(ImageInspectResponse image) =>
        GuestPlanner.GetSettings(_task, image) with
        {
            HasQuota = _services.Capabilities.EnforcesDiskLimits,
            GracePeriod = IsSuspendable ? GracePeriod : TimeSpan.Zero,
        };

    private (ContainerProvisioner, GuestClient, GuestProgram) CreateParts()
    {
        var guest = new GuestClient(this, GetLease, _services.Options, _services.Time);
        var provisioner = new ContainerProvisioner(_task, _dependencies, _services, AddGuestAsync);
        return (provisioner, guest, new GuestProgram(guest, GuestProtocol.Main, MaxOutputBytes));
    }

    private async Task AddGuestAsync(CreateContainerParameters create, CancellationToken stop)
    {
        _image = await InspectImageAsync(create.Image, stop);
        await _services.Guest.InstallAsync(_services, create.Image, _task.NodeId, stop);
        Mount? mount = await _services.Guest.TryCreateMountAsync(_services, stop);
        await MountSecretsInMemoryAsync(create, stop);
        _services.Info ??= await _services.Capabilities.GetInfoAsync(stop);
        _mayHaveOverlay = IsSuspendable && ContainerRuntime.Of(create.HostConfig, _services.Info).IsGVisor;
        if (_mayHaveOverlay)
        {
            GVisorWorkspaces.KeepFiles(create, _image);
        }

        GuestPlanner.Apply(_task, create, _image, mount!);
        ImageSources.Mark(create, _image, _services);
    }

    // The guest applies the image's user and entrypoint, so it must never go on without them.
    private async Task<ImageInspectResponse> InspectImageAsync(string image, CancellationToken stop)
    {
        ImageInspectResponse found = await _services.Access.CallAsync<ImageInspectResponse>(
            (client, token) => client.Images.InspectImageAsync(image, token),
            stop
        );
        return ImagePuller.IsUsable(found)
            ? found
            : throw new TaskControllerException($"image {Spec.Image} is not available for this node's platform")
            {
                Reason = StatusReason.ImageNotFound,
            };
    }

    private async Task PrepareGuestAsync(CancellationToken stop)
    {
        bool wasPrepared = !await _provisioner.CreateAsync(stop);
        GuestConnection connection;
        try
        {
            _guest.MayHaveStopped = !await _provisioner.StartAsync(stop);
            connection = await _guest.RetryAsync(Task.FromResult, _services.Options.CallTimeout, stop);
        }
        catch (Exception e) when (_image is not null && IsGuestFailure(e) && ++_guestStarts < MaxGuestStarts)
        {
            // This controller created the container, and nothing has run in it. A prune may have emptied the guest's volume.
            _services.Guest.Invalidate();
            await KillContainerAsync(keepsFiles: false, stop);
            _guest.Dispose();
            (_provisioner, _guest, _main) = CreateParts();
            await PrepareGuestAsync(stop);
            return;
        }
        catch (TaskExitException e)
        {
            throw wasPrepared && _image is null
                ? AlreadyPrepared()
                : new TaskControllerException($"the container did not start: {e.Message}", e);
        }

        if (IsSuspendable && !wasPrepared)
        {
            await _provisioner.RequireResumableAsync(stop);
        }

        if (_mayHaveOverlay)
        {
            await GVisorWorkspaces.RequireNoOverlayAsync(_guest, stop);
        }

        if (!connection.IsConfigured)
        {
            _image ??= await InspectImageAsync(ContainerPlanner.GetImage(_task).Familiar, stop);
            GuestSettings settings = GetSettings(_image);
            if (settings.Command.Length == 0 && IsMainEssential)
            {
                throw new TaskControllerException($"image {Spec.Image} has no default command. Specify one with Command");
            }

            await _guest.CallAsync(Operation.Configure, settings.Write(), stop);
            connection.IsConfigured = true;
        }

        await WriteSecretsAsync(stop);
        if (IsSuspendable)
        {
            await RejectLinkedMountPointsAsync(stop);
        }

        Reach(Phase.Prepared);
        if (wasPrepared)
        {
            throw AlreadyPrepared();
        }

        TaskControllerException AlreadyPrepared() => new(TaskControllerErrorKind.AlreadyPrepared, $"task {_task.Id} is already prepared");

        bool IsGuestFailure(Exception error) =>
            _phase < Phase.StartSent
            && (
                error is TaskExitException
                || (error is TaskControllerException && EngineMessages.MentionsPath(error.Message, GuestProtocol.Executable))
            );
    }

    private async Task<bool> IsStartedAsync(CancellationToken stop)
    {
        bool isStarted = (await _guest.CallAsync(Operation.Find, new Writer().Add(GuestProtocol.Main), stop)).Flag();

        // A container that was restarted has forgotten whether its program ran.
        if (!isStarted && !(await _guest.ConnectAsync(stop)).IsConfigured)
        {
            _guest.SetEnd(new TaskExitException("the container was restarted externally"));
            throw _guest.End!;
        }

        return isStarted;
    }

    private void Reach(Phase phase)
    {
        lock (_lock)
        {
            _phase = phase > _phase ? phase : _phase;
        }
    }

    private void OnStarted()
    {
        _started.TrySetResult(true);
        _main.Deliver(_input);
        _input = default;
    }

    private async Task StartMainAsync(CancellationToken stop)
    {
        if (await FindIdAsync(stop) is null && _task.Status?.State is null or < Api.TaskState.Ready)
        {
            throw new TaskControllerException($"task {_task.Id} was not prepared, or its container was removed");
        }

        if (_guest is { } guest && guest.End is { } end && !guest.MayHaveStopped && _phase < Phase.StartSent)
        {
            throw new TaskControllerException($"the container stopped before the program started: {end.Message}", end);
        }

        bool wasStarted = (_guest.MayHaveStopped || _phase >= Phase.StartSent) && await IsStartedAsync(stop);
        StartProxy();
        await WatchDiskAsync(stop);
        bool isRun = MaxOutputBytes > 0;
        ProgramRequest request = GuestProgram.CreateRequest(GuestProtocol.Main, new ExecStart()) with
        {
            Rows = Spec.Tty && !isRun ? 24 : 0,
            Columns = 80,
            Timeout = TaskSettings.GetTimeout(_task) ?? default,
            MaxOutputBytes = MaxOutputBytes,
            HasInput = !isRun || !_input.IsEmpty || TaskSettings.HasOpenInput(_task),
            IsEssential = IsMainEssential,
        };
        try
        {
            Reach(Phase.StartSent);
            await _guest.CallAsync(Operation.Start, request.Write(), stop);
        }
        catch (SwarmException e) when (e.Code is not (SwarmErrorCode.Unavailable or SwarmErrorCode.DeadlineExceeded))
        {
            // A sandbox that has broken its image's default command must still be able to reach its files.
            if (IsMainEssential || !IsResumed)
            {
                _started.TrySetResult(false);
                throw new TaskControllerException(e.Message, e)
                {
                    Reason = e.Code == SwarmErrorCode.NotFound ? StatusReason.CommandNotFound : default,
                };
            }
        }

        if (!_started.Task.IsCompleted)
        {
            OnStarted();
        }

        await WaitUntilHealthyAsync(stop);
        if (wasStarted)
        {
            throw new TaskControllerException(TaskControllerErrorKind.AlreadyStarted, $"task {_task.Id} is already started");
        }
    }

    private async Task WaitForMainAsync(CancellationToken stop)
    {
        if (_exit is null)
        {
            StartProxy();
            await WatchDiskAsync(stop);
            using var exited = CancellationTokenSource.CreateLinkedTokenSource(stop);
            Task health = CheckHealthAsync(untilHealthy: false, exited.Token);
            try
            {
                if (IsSuspendable)
                {
                    // This returns at the start of the grace period.
                    await _guest.WaitAsync(Operation.Wait, new Writer().Add(true), stop);
                    Reach(Phase.InGracePeriod);
                }

                await RecordExitAsync(await _guest.WaitAsync(Operation.Wait, null, stop), stop);
            }
            catch (SwarmException e) when (e.Code != SwarmErrorCode.Unavailable)
            {
                if (await IsStartedAsync(stop))
                {
                    throw new TaskExitException(e.Message, e);
                }
            }
            finally
            {
                await exited.CancelAsync();
                await health.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            }
        }

        ThrowIfUnhealthy();
        if (_exit is not { } exit)
        {
            throw new TaskControllerException($"task {_task.Id} was never started") { Reason = StatusReason.ContainerNotStarted };
        }

        if (exit.Eviction.Length > 0)
        {
            throw GuestProgram.Evicted(exit);
        }

        if (exit.Code != 0)
        {
            string reason = exit.IsOutOfMemory ? ": out of memory: it exceeded its limit" : "";
            throw new TaskExitException((int)exit.Code, $"task: non-zero exit ({exit.Code}){reason}")
            {
                IsOutOfMemory = exit.IsOutOfMemory,
                IsTimedOut = exit.HasTimedOut,
            };
        }
    }

    private async Task EndAsync(TimeSpan grace, CancellationToken stop)
    {
        if (!IsUnstarted)
        {
            await StopAsync(grace, stop);
        }

        if (IsSuspendable)
        {
            await SuspendAsync(stop);
        }
    }

    private async Task StopAsync(TimeSpan grace, CancellationToken stop)
    {
        if (_exit is not null || _guest.End is not null || await FindIdAsync(stop) is null)
        {
            _started.TrySetResult(_exit is not null);
            return;
        }

        await AskToStopAsync(grace, stop);
        Reader? result = null;
        await _guest.EnforceAsync(async token => result = await _guest.WaitAsync(Operation.Stop, null, token), stop);
        if (result is not null)
        {
            await RecordExitAsync(result, stop);
        }

        _started.TrySetResult(false);
    }

    // Never fails, because a kill follows.
    private async Task AskToStopAsync(TimeSpan grace, CancellationToken stop)
    {
        if (grace == TimeSpan.Zero || _phase >= Phase.GracePeriodOver)
        {
            return;
        }

        using var limit = new CancellationTokenSource(grace, _services.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, limit.Token);
        await (IsSuspendable ? AskAllAsync(either.Token) : AskMainAsync(either.Token)).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext
        );
        if (!stop.IsCancellationRequested)
        {
            Reach(Phase.GracePeriodOver);
        }

        async Task AskAllAsync(CancellationToken token)
        {
            try
            {
                await _guest.WaitAsync(Operation.AskToStop, new Writer().Add(grace), token);
            }
            catch (SwarmException e) when (e.Code == SwarmErrorCode.Unimplemented)
            {
                await AskMainAsync(token);
            }
        }

        async Task AskMainAsync(CancellationToken token)
        {
            await _main.SignalAsync(GuestProtocol.StopSignal, toGroup: false, token);
            if (IsMainEssential)
            {
                await _guest.WaitAsync(Operation.Wait, null, token);
            }
        }
    }

    // The cluster reuses a finished task's addresses and cluster volumes, although its container is still there.
    private async Task RecordExitAsync(Reader result, CancellationToken stop)
    {
        CloseProxy();
        StopWatchingDisk();
        ProgramExit exit = ProgramExit.Read(result);
        _started.TrySetResult(exit.WasStarted);
        if (_task.Volumes.Count > 0)
        {
            if (_isAttached && exit.WasStarted)
            {
                await _main.DrainAsync(_services.Options.CallTimeout, _services.Time, stop);
            }

            await _provisioner.KillAsync(stop);
        }
        else if (_task.Networks.Count > 0)
        {
            await _provisioner.DisconnectAsync(stop);
        }

        _exit = exit.WasStarted ? exit : null;
    }

    private async Task CallAsync(Func<CancellationToken, Task> call, CancellationToken cancellationToken)
    {
        using var both = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _closed.Token);
        try
        {
            both.Token.ThrowIfCancellationRequested();
            await call(both.Token);
        }
        catch (Exception) when (_closed.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            throw TaskControllerException.Closed(_task.Id);
        }
        catch (Exception e)
            when (e is DockerApiException
                || (e is SwarmException error && error.Code is not (SwarmErrorCode.Unavailable or SwarmErrorCode.DeadlineExceeded))
            )
        {
            throw new TaskControllerException(e is DockerApiException api ? EngineAccess.GetMessage(api) : e.Message, e);
        }
    }
}
