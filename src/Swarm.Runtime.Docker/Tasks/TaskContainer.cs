// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Containers;

/// <summary>
/// Manages a task's container. All state is read from the engine, so the container is found again after a node restart. Waits continue
/// while the engine cannot report that state. Mutating calls must not overlap, but reads can run concurrently.
/// </summary>
/// <param name="task">The task. Only its name, IDs and volumes are used.</param>
/// <param name="services">The executor's shared services.</param>
internal sealed class TaskContainer(ClusterTask task, DockerServices services)
{
    private const int MaxNameConflictChecks = 100;
    private const int MaxOtherContainers = 5;
    private static readonly TimeSpan NameConflictDelay = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan EarlyExitThreshold = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan MaxUnreadableTime = TimeSpan.FromMinutes(5);
    private readonly TaskCompletionSource _found = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _isStopped;
    private volatile bool _wasKilled;
    private volatile bool _mayHaveStarted = task.Status?.State >= Api.TaskState.Starting;

    // Whether a start request may still be on its way, and whether the last one is known to have had no effect.
    private volatile bool _isStartUnanswered = task.Status?.State == Api.TaskState.Starting;
    private volatile bool _wasStartLost;

    // The engine's outage count when the container was last known not to have exited, and when it was first known to have.
    private int? _outagesWhenAlive;
    private int? _outagesWhenExited;

    // When a create request failed without an answer. The container can still appear.
    private long? _unconfirmedSince;
    private readonly Lock _lock = new();
    private volatile ContainerInspectResponse? _lastState;

    // The most recent inspection error, or empty if there has been none.
    private volatile string _unreadable = "";

    // When FindReadableAsync started failing to inspect this container.
    private long? _unreadableSince;

    /// <summary>The container ID, or null until the container is created or found.</summary>
    public string? Id { get; private set; }

    public string Name { get; } = ObjectNaming.GetName(task);

    /// <summary>Completes when <see cref="Id"/> is known.</summary>
    public Task Found => _found.Task;

    /// <summary>True if this node has stopped or killed the container.</summary>
    public bool IsStopped => _isStopped;

    /// <summary>Gets whether this node has begun to remove the container.</summary>
    public bool IsBeingRemoved { get; private set; }

    /// <summary>Gets the last known state, or null if the container has not been inspected or is gone.</summary>
    public ContainerInspectResponse? LastState => _lastState;

    /// <summary>Gets whether the program is known to have exited.</summary>
    public bool HasExited => _lastState is { } state && ContainerExitStatus.HasExited(state);

    /// <summary>Gets whether the container is still wanted, and replacing it cannot run its program twice.</summary>
    public bool IsReplaceable => !_mayHaveStarted && !_isStopped && !IsBeingRemoved;

    /// <summary>Gets whether the engine may still be working on a create request that was canceled or timed out.</summary>
    public bool MayStillAppear => _unconfirmedSince is { } since && services.Time.GetElapsedTime(since) < services.Options.CallTimeout;

    // A container that replaces a pruned one has the same name, but a new ID.
    private string Key => _unconfirmedSince is null ? Id ?? Name : Name;

    /// <summary>Gets whether any inspection has found the program running.</summary>
    public bool WasSeenRunning { get; private set; }

    /// <summary>Gets whether <see cref="StartAsync"/> has been called.</summary>
    public bool WasStartRequested { get; private set; }

    /// <summary>Gets the exit code that <see cref="FindPrunedExitCodeAsync"/> has found, if any.</summary>
    public int? PrunedExitCode { get; private set; }

    /// <summary>Gets or sets whether the program failed or exited on its own soon after its start.</summary>
    public bool HasExitedEarly { get; set; }

    /// <summary>Finds the container.</summary>
    /// <returns>The container's state, or null if it does not exist or does not belong to this task.</returns>
    public async Task<ContainerInspectResponse?> FindAsync(CancellationToken stop)
    {
        // Looking up by name takes only one request, even for a new controller.
        ContainerInspectResponse? found = await InspectAsync(Key, stop);
        return found is null ? null : Adopt(found);
    }

    /// <summary>Finds the container before modifying it. Callers retry on engine errors.</summary>
    /// <returns>The container's state. See <see cref="FindAsync"/>.</returns>
    /// <exception cref="TaskControllerException">
    /// The engine has been unable to inspect this container for several minutes, although it can inspect others.
    /// </exception>
    public async Task<ContainerInspectResponse?> FindReadableAsync(CancellationToken stop)
    {
        try
        {
            ContainerInspectResponse? found = await FindAsync(stop);
            _unreadableSince = null;
            return found;
        }
        catch (SwarmException e)
        {
            _unreadableSince = await CheckUnreadableAsync(e, _unreadableSince, stop);
            throw;
        }
    }

    /// <summary>Finds the container ID even if inspection fails, since the engine can still list, stop and remove the container.</summary>
    /// <returns>False if the container does not exist or does not belong to this task.</returns>
    public async Task<bool> FindIdAsync(CancellationToken stop)
    {
        try
        {
            return Key == Id || await FindAsync(stop) is not null;
        }
        catch (SwarmException e) when (IsUnreadable(e))
        {
            ContainerListResponse? listed = (await ListAsync(stop)).FirstOrDefault(c => ContainerExitStatus.BelongsTo(c.Labels, task));
            if (listed is null)
            {
                throw;
            }

            SetId(listed.ID);
            return true;
        }
    }

    /// <summary>Finds the container, retrying while the engine is unreachable.</summary>
    /// <returns>False if the container does not exist.</returns>
    public async Task<bool> WaitUntilFoundAsync(CancellationToken stop)
    {
        while (Id is null)
        {
            try
            {
                return await FindIdAsync(stop);
            }
            catch (SwarmException)
            {
                await Task.Delay(services.Options.ReconnectDelay, services.Time, stop);
            }
        }

        return true;
    }

    /// <summary>Inspects the container immediately and after each of its events, until a condition is met.</summary>
    /// <param name="isDone">The condition. Its argument is null if the container does not exist.</param>
    /// <param name="stop">Cancels the wait.</param>
    /// <param name="mustRead">False to return null if the engine cannot inspect the container.</param>
    /// <returns>The state that met the condition.</returns>
    /// <exception cref="TaskControllerException">
    /// The engine has been unable to inspect this container for several minutes, although it can inspect others.
    /// </exception>
    public async Task<ContainerInspectResponse?> WaitUntilAsync(
        Func<ContainerInspectResponse?, bool> isDone,
        CancellationToken stop,
        bool mustRead = true
    )
    {
        using ContainerWatch watch = services.Events.Watch(Id!);
        long? unreadableSince = null;
        while (true)
        {
            try
            {
                ContainerInspectResponse? now = await InspectAsync(Id!, stop);
                unreadableSince = null;
                _wasKilled |= watch.WasKilled;
                if (isDone(now))
                {
                    return now;
                }

                await watch.WaitAsync(stop);
            }
            catch (SwarmException e)
            {
                if (!mustRead && IsUnreadable(e))
                {
                    return null;
                }

                unreadableSince = await CheckUnreadableAsync(e, unreadableSince, stop);
                await Task.Delay(services.Options.ReconnectDelay, services.Time, stop);
            }
        }
    }

    /// <summary>Creates the container, or adopts one created by an earlier call whose response was lost.</summary>
    /// <exception cref="TaskControllerException">The container name is taken, or the task's data volume is missing.</exception>
    public async Task CreateAsync(CreateContainerParameters parameters, CancellationToken stop)
    {
        await ContainerVolumes.RequireExpectedAsync(task, services.Access, services.Logger, stop);
        await ContainerVolumes.RequireSameOptionsAsync(parameters, services.Access, stop);
        ContainerVolumes.Mark(task, parameters);
        if (services.BootId.Length > 0)
        {
            parameters.Labels![ContainerLabels.Boot] = services.BootId;
        }

        await services.Starts.WaitAsync(stop);
        try
        {
            CreateContainerResponse created = await services.CreateContainerAsync(parameters, stop);
            _lastState = null;
            SetId(created.ID);
        }
        catch (Exception e) when (e is SwarmException or OperationCanceledException)
        {
            _unconfirmedSince = services.Time.GetTimestamp();
            throw;
        }
        catch (DockerApiException e) when (e.StatusCode == HttpStatusCode.Conflict)
        {
            await FindCreatedAsync(EngineAccess.GetMessage(e), stop);
        }
        finally
        {
            services.Starts.Release();
        }
    }

    /// <summary>
    /// Removes a container that has not started, if an earlier start request is unanswered. That request may only be delayed, and would
    /// otherwise run the program a second time after a retry has finished. The replacement has a different ID.
    /// </summary>
    /// <returns>Whether the container was removed.</returns>
    /// <exception cref="TaskExitException">The program may have run.</exception>
    public async Task<bool> RevokeStartAsync(CancellationToken stop)
    {
        if (!_isStartUnanswered)
        {
            return false;
        }

        try
        {
            // Without force, the engine refuses if the start has arrived since the inspection. The next attempt then finds it running.
            var parameters = new ContainerRemoveParameters { RemoveVolumes = true };
            await services.Access.CallAsync((client, token) => client.Containers.RemoveContainerAsync(Id!, parameters, token), stop);
        }
        catch (DockerApiException e)
        {
            string message = $"cannot replace container {Name} after an unanswered start request: {EngineAccess.GetMessage(e)}";
            throw new TaskControllerException(TaskControllerErrorKind.Temporary, message, e);
        }

        // A short program can start and exit between the inspection and the removal, but its events would be the latest.
        _lastState = null;
        CheckStart(await EngineHistory.ListLifecycleAsync(services.Access, Id!, task.Id, stop));
        return true;
    }

    /// <summary>Checks whether the last start request had no effect. Call this only if the container is gone.</summary>
    /// <returns>False if the program has run, or the engine cannot tell.</returns>
    public async Task<bool> WasStartLostAsync(CancellationToken stop)
    {
        if (_isStartUnanswered)
        {
            // The engine forgets its oldest events first, so none is missing if it remembers the creation.
            List<string> events = await EngineHistory.ListLifecycleAsync(services.Access, Id ?? Name, task.Id, stop);
            if (events.Contains("create"))
            {
                CheckStart(events);
            }
        }

        return _wasStartLost;
    }

    /// <summary>Forgets that the container has exited, before a resumed sandbox starts it again.</summary>
    public void ForgetExit()
    {
        lock (_lock)
        {
            _lastState = null;
            _isStopped = false;
        }
    }

    /// <summary>Starts the container. Call <see cref="RevokeStartAsync"/> first.</summary>
    /// <exception cref="TaskExitException">The container was removed.</exception>
    public async Task StartAsync(CancellationToken stop)
    {
        WasStartRequested = true;
        await services.Starts.WaitAsync(stop);
        try
        {
            lock (_lock)
            {
                _outagesWhenAlive = services.Events.Outages;
            }

            _mayHaveStarted = true;
            _wasStartLost = false;
            _isStartUnanswered = true;
            await services.Access.CallAsync<bool>((client, token) => client.Containers.StartContainerAsync(Id!, null, token), stop);
            _isStartUnanswered = false;
        }
        catch (DockerApiException e) when (e.StatusCode is HttpStatusCode.BadGateway or HttpStatusCode.GatewayTimeout)
        {
            // A proxy has given up waiting, but the engine may still act on the request.
            throw services.Access.CreateUnreachableError(e);
        }
        catch (DockerApiException e)
        {
            // The inspection below can fail, so remember already what the status code proves.
            _isStartUnanswered = false;
            _mayHaveStarted &= e.StatusCode is not (HttpStatusCode.NotFound or HttpStatusCode.Conflict);

            // The error for a container that is removed while starting varies, so check its state instead.
            ContainerInspectResponse? state = await InspectAsync(Id!, stop);
            _mayHaveStarted = state is null ? _mayHaveStarted : ContainerExitStatus.WasStarted(state);
            if (ContainerExitStatus.IsRemoved(state))
            {
                throw ContainerExitStatus.Removed(Name);
            }

            string message = EngineAccess.GetMessage(e);
            throw new TaskControllerException($"{SwarmKitTexts.ContainerNotStarted}: {message}", e)
            {
                Reason = EngineMessages.IsProgramUnusable(message) ? StatusReason.CommandNotFound : StatusReason.None,
            };
        }
        finally
        {
            services.Starts.Release();
        }
    }

    /// <summary>Finds the exit code of a program that exited by itself before a prune removed its container, or returns null.</summary>
    public async Task<int?> FindPrunedExitCodeAsync(CancellationToken stop)
    {
        if (IsBeingRemoved)
        {
            return null;
        }

        // The engine may have forgotten the event by now.
        if (PrunedExitCode is not null)
        {
            return PrunedExitCode;
        }

        // A forced removal kills the program first, and the destroy event ends the search at once if it never ran.
        string[] actions = ["kill", "oom", "die", "destroy"];
        DateTimeOffset now = services.Time.GetUtcNow();
        EngineEvent? first = await EngineHistory.FindAsync(
            services.Access,
            Key,
            actions,
            DateTimeOffset.UnixEpoch.AddSeconds(1),
            now,
            stop
        );
        if (
            first is not { } exit
            || exit.ExitCode is not { } code
            || exit.TaskId != task.Id
            || ContainerExitStatus.IsEngineRestartCode(code)
        )
        {
            return null;
        }

        // After a node restart, only the event knows the ID.
        SetId(exit.ContainerId!);
        _isStartUnanswered = false;
        PrunedExitCode = code;
        return code;
    }

    /// <summary>Asks the container to stop, kills it after the grace period, and waits for it to exit.</summary>
    public async Task StopAsync(TimeSpan grace, CancellationToken stop)
    {
        _isStopped = true;
        await services.StopAsync(Id!, grace, stop);
        await WaitForExitAsync(stop);
    }

    /// <summary>Kills the container and waits for it to exit.</summary>
    public async Task KillAsync(CancellationToken stop)
    {
        _isStopped = true;
        try
        {
            await services.Access.CallAsync(
                (client, token) => client.Containers.KillContainerAsync(Id!, new ContainerKillParameters { Signal = "SIGKILL" }, token),
                stop
            );
        }
        catch (DockerApiException e) when (e.StatusCode is HttpStatusCode.NotFound or HttpStatusCode.Conflict)
        {
            // The container is not running.
        }
        catch (DockerApiException e) when (EngineMessages.IsNotRunning(EngineAccess.GetMessage(e)))
        {
            // Older engines return this error instead.
        }

        await WaitForExitAsync(stop);
    }

    /// <summary>Force-removes the container and waits until it is gone.</summary>
    /// <param name="mayHaveData">False to remove its anonymous volumes even if they contain files.</param>
    /// <param name="isCrashLoop">True to remove them too, but with a warning.</param>
    /// <param name="stop">Cancels the wait.</param>
    public async Task RemoveAsync(bool mayHaveData, bool isCrashLoop, CancellationToken stop)
    {
        IsBeingRemoved = true;
        if (mayHaveData)
        {
            await services.RemoveAndKeepDataAsync(Id!, task.Id, isCrashLoop, stop);
        }
        else if (await services.RemoveAsync(Id!, stop))
        {
            _lastState = null;
            return;
        }

        await WaitUntilAsync(static c => c is null, stop);
    }

    /// <summary>Ensures that the container stays stopped after its task has finished.</summary>
    public void KeepStopped()
    {
        // A guest that is restarted runs nothing.
        if (!TaskSettings.IsStandalone(task))
        {
            // The check catches a restart that happened before the task was registered.
            services.FinishedTasks.Add(task.Id);
            services.FinishedTasks.Check(Id!, task.Id);
        }
    }

    public void RecordExit(ContainerInspectResponse end) =>
        HasExitedEarly = !IsStopped && ContainerExitStatus.GetRunTime(end) < EarlyExitThreshold;

    /// <summary>Throws unless a container that is no longer running has completed its work.</summary>
    public async Task ReportExitAsync(ContainerInspectResponse? end, CancellationToken stop)
    {
        if (end is not null && !ContainerExitStatus.WasStarted(end))
        {
            throw NeverStarted();
        }

        KeepStopped();
        if (end is null)
        {
            await ReportRemovedAsync(stop);
            return;
        }

        // A guest's exit code is the result of the reboot, not of the program.
        if (TaskSettings.IsStandalone(task) && IsFromEarlierBoot(end))
        {
            throw TaskControllerException.Create(StatusReason.TaskExitedWithMachine);
        }

        // A program that handles SIGTERM may exit with 0, although its work is incomplete. A service's task would then never be restarted
        // on failure. As in Docker, it does count as complete after `docker stop`.
        bool outOfMemory = !IsStopped && await EngineHistory.WasOutOfMemoryAsync(services.Access, end, stop);
        if (!outOfMemory && end.State?.ExitCode == 0 && !IsStopped && await WasEndedByEngineAsync(end, stop))
        {
            throw new TaskExitException("the Docker Engine restarted, or the container was stopped externally");
        }

        RecordExit(end);
        ContainerExitStatus.ThrowIfFailed(end, Name, outOfMemory, IsStopped);
        if (IsFromEarlierBoot(end))
        {
            throw TaskControllerException.Create(StatusReason.TaskExitedWithMachine);
        }
    }

    public async Task ReportRemovedAsync(CancellationToken stop)
    {
        if (await WasStartLostAsync(stop))
        {
            throw NeverStarted();
        }

        int exitCode = await FindPrunedExitCodeAsync(stop) ?? throw ContainerExitStatus.Removed(Name);
        ContainerExitStatus.ThrowIfFailed(new ContainerInspectResponse { State = new State { ExitCode = exitCode } }, Name);
    }

    // The boot ID is this machine's. Behind a forwarded socket, a container keeps running when it changes.
    private bool IsFromEarlierBoot(ContainerInspectResponse container) =>
        !WasStartRequested
        && !WasSeenRunning
        && services.BootId.Length > 0
        && container.Config?.Labels is { } labels
        && labels.TryGetValue(ContainerLabels.Boot, out string? boot)
        && boot != services.BootId;

    private TaskControllerException NeverStarted() =>
        new($"task {task.Id} was never started") { Reason = StatusReason.ContainerNotStarted };

    // Only a container that was removed without ever starting can be replaced.
    private void CheckStart(List<string> events)
    {
        if (events is [.., "destroy"] && events.TrueForAll(static action => action is "create" or "destroy"))
        {
            _wasStartLost = true;
            _isStartUnanswered = false;
            _mayHaveStarted = false;
        }
    }

    /// <summary>Checks whether an engine restart, rather than the program, may have decided the exit code.</summary>
    private async Task<bool> WasEndedByEngineAsync(ContainerInspectResponse exited, CancellationToken stop)
    {
        if (_outagesWhenAlive == _outagesWhenExited)
        {
            return _wasKilled && !_isStopped && await IsEngineStoppingAsync(stop);
        }

        // Without live restore, a restarting engine stops its containers, and a program that handles SIGTERM can exit with any code. An
        // engine that remembers the container's start has not restarted, so only the connection was lost.
        bool mayHaveStoppedAll = _outagesWhenAlive is not null && services.Info?.LiveRestoreEnabled != true;
        return ContainerExitStatus.IsEngineRestartCode(exited.State?.ExitCode ?? 0)
            || (mayHaveStoppedAll && !await EngineHistory.OccurredAsync(services.Access, exited, "start", stop));
    }

    // Docker 20.10 keeps serving open connections while it shuts down, but accepts no new ones. With socket activation, a new connection
    // waits for the next engine instead.
    private async Task<bool> IsEngineStoppingAsync(CancellationToken stop)
    {
        try
        {
            services.Access.Invalidate();
            await services.Access.ConnectAsync(stop);
            return services.Events.Outages != _outagesWhenExited;
        }
        catch (SwarmException)
        {
            return true;
        }
    }

    // An inspection error, such as a disk failure, does not mean that the container has stopped, so report it as retryable.
    private async Task<ContainerInspectResponse?> InspectAsync(string container, CancellationToken stop)
    {
        try
        {
            int outages = services.Events.Outages;
            ContainerInspectResponse? found = await services.InspectAsync(container, stop);
            lock (_lock)
            {
                // Responses can arrive out of order, but an exit is final.
                if (found is null || (!HasExited && ContainerExitStatus.BelongsTo(found.Config?.Labels, task)))
                {
                    _lastState = found;
                    WasSeenRunning |= found?.State is { Running: true };
                    if (found is not null && ContainerExitStatus.WasStarted(found))
                    {
                        _mayHaveStarted = true;
                        _isStartUnanswered = false;
                        _wasStartLost = false;
                    }

                    if (HasExited)
                    {
                        _outagesWhenExited = services.Events.Outages;
                    }
                    else
                    {
                        _outagesWhenAlive = outages;
                    }
                }
            }

            return found;
        }
        catch (DockerApiException e)
        {
            // Callers retry, so log only when the reason changes.
            string reason = EngineAccess.GetMessage(e).TrimEnd('.');
            if (reason != _unreadable)
            {
                _unreadable = reason;
                DockerLog.ContainerNotRead(services.Logger, task.Id, reason);
            }

            throw services.Access.CreateUnreachableError(e);
        }
    }

    // Returns when inspection started failing, or null if the engine is unreachable, which says nothing about the container.
    private async Task<long?> CheckUnreadableAsync(SwarmException error, long? since, CancellationToken stop)
    {
        if (!IsUnreadable(error))
        {
            return null;
        }

        if (since is { } start && services.Time.GetElapsedTime(start) < MaxUnreadableTime)
        {
            return start;
        }

        return since is null || !await CanReadOthersAsync(stop)
            ? services.Time.GetTimestamp()
            : throw new TaskControllerException($"the Docker Engine cannot inspect container {Name}: {_unreadable}", error);
    }

    private static bool IsUnreadable(SwarmException error) =>
        error.InnerException is DockerApiException cause && !EngineAccess.IsUnreachable(cause);

    private async Task<IList<ContainerListResponse>> ListAsync(CancellationToken stop)
    {
        try
        {
            return await services.Access.ListContainersAsync(null, stop);
        }
        catch (DockerApiException e)
        {
            throw services.Access.CreateUnreachableError(e);
        }
    }

    // Disk errors can make inspection fail for every container while they all keep running. That is no reason to stop them.
    private async Task<bool> CanReadOthersAsync(CancellationToken stop)
    {
        try
        {
            string[] others = [.. (await ListAsync(stop)).Select(static c => c.ID).Where(id => id != Id).Take(MaxOtherContainers)];
            foreach (string other in others)
            {
                try
                {
                    await services.InspectAsync(other, stop);
                    return true;
                }
                catch (DockerApiException)
                {
                    // Try the next container.
                }
            }

            return others.Length == 0;
        }
        catch (SwarmException)
        {
            return false;
        }
    }

    // Stop and kill requests return only after the container exits, so an inspection failure can be ignored.
    private async Task WaitForExitAsync(CancellationToken stop)
    {
        await WaitUntilAsync(static c => !ContainerExitStatus.IsAlive(c), stop, mustRead: false);
        KeepStopped();
    }

    // Either an earlier call created the container and its response was lost, or another client is using the name. The engine reserves a
    // name before the container is visible and releases it after the container disappears. Neither raises an event, so poll.
    private async Task FindCreatedAsync(string rejection, CancellationToken stop)
    {
        for (int looks = 0; looks < MaxNameConflictChecks; looks++)
        {
            // Decide from a single inspection. With two, a race could make our container look like someone else's.
            if (await InspectAsync(Name, stop) is { } there)
            {
                _ = Adopt(there) ?? throw new TaskControllerException($"task {task.Id} cannot create its container: {rejection}");
                return;
            }

            await Task.Delay(NameConflictDelay, services.Time, stop);
        }

        throw new TaskControllerException(
            TaskControllerErrorKind.Temporary,
            $"task {task.Id} cannot create its container yet: {rejection}"
        );
    }

    private ContainerInspectResponse? Adopt(ContainerInspectResponse found)
    {
        if (!ContainerExitStatus.BelongsTo(found.Config?.Labels, task))
        {
            return null;
        }

        SetId(found.ID);
        return found;
    }

    private void SetId(string id)
    {
        Id = id;
        _unconfirmedSince = null;
        _found.TrySetResult();
    }
}
