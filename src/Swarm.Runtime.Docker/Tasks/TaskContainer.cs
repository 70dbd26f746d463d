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
/// The container of one task. Reads all state from the engine, so it also finds the container of an earlier run of this program. While the
/// engine does not return the state of the container, methods that wait continue to wait. Only one call at a time may change the container.
/// Other calls can read it meanwhile.
/// </summary>
/// <param name="task">The task. Only its name, its ids and its volumes are used.</param>
/// <param name="services">The engine.</param>
internal sealed class TaskContainer(ClusterTask task, DockerServices services)
{
    private const int MaxNameConflictChecks = 100;
    private const int MaxOtherContainers = 5;
    private static readonly TimeSpan NameConflictDelay = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxUnreadableTime = TimeSpan.FromMinutes(5);
    private readonly TaskCompletionSource _found = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _isStopped;
    private volatile bool _wasInterrupted;
    private int? _outagesWhenAlive;
    private readonly Lock _lock = new();
    private volatile ContainerInspectResponse? _lastState;

    // The last reason why the engine could not read the container. Empty if it always could.
    private volatile string _unreadable = "";

    // The time since when FindReadableAsync fails because of the container.
    private long? _unreadableSince;

    /// <summary>The id of the container. Null until the container was created or found.</summary>
    public string? Id { get; private set; }

    public string Name { get; } = ObjectNaming.GetName(task);

    /// <summary>Completes when <see cref="Id"/> is known.</summary>
    public Task Found => _found.Task;

    /// <summary>True if this node has stopped or killed the container.</summary>
    public bool IsStopped => _isStopped;

    /// <summary>Gets whether this node has begun to remove the container.</summary>
    public bool IsBeingRemoved { get; private set; }

    /// <summary>Gets the state that was last read. Null if none was, or if the container is gone.</summary>
    public ContainerInspectResponse? LastState => _lastState;

    /// <summary>Gets whether the program is known to have exited.</summary>
    public bool HasExited => _lastState is { } state && ContainerExitStatus.HasEnded(state);

    /// <summary>Gets whether something other than this node or the program itself stopped the container.</summary>
    public bool WasInterrupted => _wasInterrupted && !_isStopped;

    /// <summary>Finds the container.</summary>
    /// <returns>Its state. Null if it does not exist, or if the container with this name belongs to somebody else.</returns>
    public async Task<ContainerInspectResponse?> FindAsync(CancellationToken stop)
    {
        // The name needs only one request, also for a new controller.
        ContainerInspectResponse? found = await InspectAsync(Id ?? Name, stop);
        return found is null ? null : Adopt(found);
    }

    /// <summary>Finds the container, for a call that changes it. Callers try again after errors of the engine.</summary>
    /// <returns>Its state. See <see cref="FindAsync"/>.</returns>
    /// <exception cref="TaskControllerException">For several minutes, the engine could read other containers, but not this one.</exception>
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

    /// <summary>Finds the id of the container. Engines can list, stop and remove a container that they cannot read.</summary>
    /// <returns>False if the container does not exist, or if the container with this name belongs to somebody else.</returns>
    public async Task<bool> FindIdAsync(CancellationToken stop)
    {
        try
        {
            return Id is not null || await FindAsync(stop) is not null;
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

    /// <summary>Finds the container. Waits while the engine is not reachable.</summary>
    /// <exception cref="TaskExitException">The container does not exist.</exception>
    public async Task WaitFoundAsync(CancellationToken stop)
    {
        while (Id is null)
        {
            try
            {
                if (!await FindIdAsync(stop))
                {
                    throw ContainerExitStatus.Removed(Name);
                }
            }
            catch (SwarmException)
            {
                await Task.Delay(services.Options.ReconnectDelay, services.Time, stop);
            }
        }
    }

    /// <summary>Reads the container now and after each of its events, until a condition is true.</summary>
    /// <param name="isDone">The condition. Its argument is null if the container does not exist.</param>
    /// <param name="stop">Ends the wait.</param>
    /// <param name="mustRead">False to return null if the engine cannot read the container.</param>
    /// <returns>The state for which the condition is true.</returns>
    /// <exception cref="TaskControllerException">For several minutes, the engine could read other containers, but not this one.</exception>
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
                _wasInterrupted |= watch.WasKilled;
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

    /// <summary>Creates the container. Does nothing if an earlier call created it and its response was lost.</summary>
    /// <exception cref="TaskControllerException">Another container has the name, or the volume with the data of the task is missing.</exception>
    public async Task CreateAsync(CreateContainerParameters parameters, CancellationToken stop)
    {
        await ContainerVolumes.RequireExpectedAsync(task, services.Access, stop);
        ContainerVolumes.Mark(task, parameters);
        if (services.BootId.Length > 0)
        {
            parameters.Labels![ContainerLabels.Boot] = services.BootId;
        }

        await services.Starts.WaitAsync(stop);
        try
        {
            CreateContainerResponse created = await services.Access.CallAsync<CreateContainerResponse>(
                (client, token) => client.Containers.CreateContainerAsync(parameters, token),
                stop
            );
            SetId(created.ID);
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

    /// <summary>Starts the program of the container.</summary>
    /// <exception cref="TaskExitException">The container was removed.</exception>
    public async Task StartAsync(RunAttachment? attachment, CancellationToken stop)
    {
        await services.Starts.WaitAsync(stop);
        try
        {
            await (attachment?.ConnectAsync() ?? Task.CompletedTask);
            await services.Access.CallAsync<bool>((client, token) => client.Containers.StartContainerAsync(Id!, null, token), stop);
        }
        catch (SwarmException)
        {
            attachment?.OnEngineLost();
            throw;
        }
        catch (DockerApiException e)
        {
            attachment?.Detach();

            // Engines return different errors if a container is removed while it starts. So the state of the container is checked.
            if (ContainerExitStatus.IsRemoved(await InspectAsync(Id!, stop)))
            {
                throw ContainerExitStatus.Removed(Name);
            }

            string message = EngineAccess.GetMessage(e);
            string? missing = TaskSettings.IsStandalone(task) ? EngineTexts.ExplainMissingProgram(message) : null;
            throw new TaskControllerException(missing ?? $"{SwarmKitTexts.ContainerNotStarted}: {message}", e);
        }
        finally
        {
            services.Starts.Release();
        }
    }

    /// <summary>Requests the program to end, and kills it after the grace period. Waits for its end.</summary>
    public async Task StopAsync(TimeSpan grace, CancellationToken stop)
    {
        _isStopped = true;
        await services.StopAsync(Id!, grace, stop);
        await WaitEndedAsync(stop);
    }

    /// <summary>Kills the program, and waits for its end.</summary>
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
            // The container does not run.
        }
        catch (DockerApiException e) when (EngineTexts.IsNotRunning(EngineAccess.GetMessage(e)))
        {
            // Older engines return this error instead.
        }

        await WaitEndedAsync(stop);
    }

    /// <summary>Removes the container, in any state. Waits until it is gone.</summary>
    /// <param name="mayHaveData">False to remove its unnamed volumes also if they have files.</param>
    /// <param name="stop">Ends the wait.</param>
    public async Task RemoveAsync(bool mayHaveData, CancellationToken stop)
    {
        IsBeingRemoved = true;
        if (mayHaveData)
        {
            await services.RemoveAndKeepDataAsync(Id!, task.Id, stop);
        }
        else if (await services.RemoveAsync(Id!, stop))
        {
            _lastState = null;
            return;
        }

        await WaitUntilAsync(static c => c is null, stop);
    }

    /// <summary>Prevents that somebody starts the container again after its task has ended.</summary>
    public void KeepStopped()
    {
        services.Ended.Add(task.Id);

        // This finds a container that was started again before its task was in the list. A standalone task has no replacement.
        if (!TaskSettings.IsStandalone(task))
        {
            services.Ended.Check(Id!, task.Id);
        }
    }

    // An engine that cannot read its disk says nothing about the container. It may still run, so callers try again.
    private async Task<ContainerInspectResponse?> InspectAsync(string container, CancellationToken stop)
    {
        try
        {
            int outages = services.Events.Outages;
            ContainerInspectResponse? found = await services.InspectAsync(container, stop);
            lock (_lock)
            {
                // Responses can overtake each other, but an exit is final.
                if (found is null || (!HasExited && ContainerExitStatus.BelongsTo(found.Config?.Labels, task)))
                {
                    _lastState = found;

                    // Without live restore, an engine stops its containers when it restarts.
                    _wasInterrupted |=
                        HasExited && _outagesWhenAlive < services.Events.Outages && services.Info?.LiveRestoreEnabled != true;
                    _outagesWhenAlive = outages;
                }
            }

            return found;
        }
        catch (DockerApiException e)
        {
            // Callers try again, so each reason is logged once.
            string reason = EngineAccess.GetMessage(e).TrimEnd('.');
            if (reason != _unreadable)
            {
                _unreadable = reason;
                DockerLog.ContainerNotRead(services.Logger, task.Id, reason);
            }

            throw services.Access.CreateUnreachableError(e);
        }
    }

    // Returns the time since when the engine responds, but cannot read the container. An engine that does not respond says nothing about it.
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
            : throw new TaskControllerException($"the Docker Engine cannot read container {Name}: {_unreadable}", error);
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

    // While the disk of an engine has errors, the engine can read no container, but all of them continue. This is no reason to end them.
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
                    // The next container can be readable.
                }
            }

            return others.Length == 0;
        }
        catch (SwarmException)
        {
            return false;
        }
    }

    // Engines respond to a request to stop or kill a container after its program has ended. So the container does not need to be readable.
    private async Task WaitEndedAsync(CancellationToken stop)
    {
        await WaitUntilAsync(
            static c => c is null || !ContainerExitStatus.WasStarted(c) || ContainerExitStatus.HasEnded(c),
            stop,
            mustRead: false
        );
        KeepStopped();
    }

    // Either an earlier call created the container and its response was lost, or another program uses the name. An engine reserves the name
    // before the container is visible, and releases it after the container is no longer visible. No event reports this, so the lookup is
    // repeated.
    private async Task FindCreatedAsync(string rejection, CancellationToken stop)
    {
        for (int looks = 0; looks < MaxNameConflictChecks; looks++)
        {
            // The container is read only once. After a second read, the executor could treat its own container as a foreign one.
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

    // The labels show whether the container belongs to this task.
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
        _found.TrySetResult();
    }
}
