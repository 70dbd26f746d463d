// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime;

/// <summary>
/// Controls a task's lifecycle: update, prepare, start, wait, shutdown, terminate, remove and close
/// (<see cref="IAsyncDisposable.DisposeAsync"/>). The agent determines the call order.
/// </summary>
/// <remarks>
/// <para>Any call may be retried, including on a new controller after a crash. <see cref="PrepareAsync"/> fails with
/// <see cref="TaskControllerErrorKind.AlreadyPrepared"/> on a prepared task, and <see cref="StartAsync"/> fails with
/// <see cref="TaskControllerErrorKind.AlreadyStarted"/> on a started one. Callers must treat both as success.</para>
/// <para>Calls to prepare, start, wait, shutdown, terminate and remove must not overlap, except that shutdown and terminate may be called
/// during a wait, which then completes when the task stops.</para>
/// <para>Methods throw <see cref="TaskControllerException"/>, <see cref="TaskExitException"/> or <see cref="Swarm.Core.SwarmException"/>.
/// After disposal, every call fails with <see cref="TaskControllerErrorKind.Closed"/>.</para>
/// <para>A controller can also implement <see cref="ITaskLogSource"/>, <see cref="ITaskExecSource"/>, <see cref="ITaskUsageSource"/>,
/// <see cref="IContainerStatusSource"/>, <see cref="IPortStatusSource"/> and <see cref="ITaskStatusNotifier"/>.</para>
/// </remarks>
public interface ITaskController : IAsyncDisposable
{
    /// <summary>
    /// Applies an updated task definition. Managers change only fields that can be applied to a running task, such as network attachments
    /// and labels.
    /// </summary>
    /// <param name="task">The new definition. Do not modify it.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the change is applied.</returns>
    Task UpdateAsync(ClusterTask task, CancellationToken cancellationToken = default);

    /// <summary>Validates the specification, creates directories and pulls images, so that the task can start without delay.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the task is ready to start.</returns>
    Task PrepareAsync(CancellationToken cancellationToken = default);

    /// <summary>Starts the task.</summary>
    /// <param name="cancellationToken">Cancels the call. The task may already have started.</param>
    /// <returns>A task that completes when the workload is running.</returns>
    Task StartAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Waits for the task to exit or be stopped. After a restart, this is the first call for a task that was RUNNING. It must throw if the
    /// workload was lost, or the task will be marked COMPLETE.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait. The task keeps running.</param>
    /// <returns>A task that completes when the workload exits with code 0.</returns>
    /// <exception cref="TaskExitException">The workload failed or was lost.</exception>
    Task WaitAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Asks the task to stop, and kills it after the grace period (10 seconds by default). Succeeds even if the task never started or has
    /// already exited.
    /// </summary>
    /// <param name="cancellationToken">Cancels the call. The task may still shut down.</param>
    /// <returns>A task that completes when the workload has stopped.</returns>
    Task ShutdownAsync(CancellationToken cancellationToken = default);

    /// <summary>Stops the task immediately, without a grace period.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the workload has stopped.</returns>
    Task TerminateAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Removes all of the task's resources, including its logs, stopping it first if necessary. Afterward, the controller can only be
    /// disposed.
    /// </summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when everything is removed.</returns>
    Task RemoveAsync(CancellationToken cancellationToken = default);
}
