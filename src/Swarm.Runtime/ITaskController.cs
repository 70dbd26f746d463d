// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime;

/// <summary>
/// Controls one task with eight calls: update, prepare, start, wait, shutdown, terminate, remove, and close
/// (<see cref="IAsyncDisposable.DisposeAsync"/>). <see cref="TaskStateMachine"/> defines the order of the calls.
/// </summary>
/// <remarks>
/// <para>Each call may be repeated, also by a new controller for the same task after a crash. If the task was already prepared,
/// <see cref="PrepareAsync"/> fails with <see cref="TaskControllerErrorKind.AlreadyPrepared"/>. If the task was already started,
/// <see cref="StartAsync"/> fails with <see cref="TaskControllerErrorKind.AlreadyStarted"/>. Callers must treat both errors as
/// success.</para>
/// <para>Only one of the calls prepare, start, wait, shutdown, terminate and remove may be in progress. Exception: shutdown and terminate
/// may be called during a wait. The wait then ends with the task.</para>
/// <para>Calls throw <see cref="TaskControllerException"/>, <see cref="TaskExitException"/> or <see cref="Swarm.Core.SwarmException"/>.
/// After close, every call fails with <see cref="TaskControllerErrorKind.Closed"/>.</para>
/// <para>A controller can also implement <see cref="ITaskLogSource"/>, <see cref="ITaskExecSource"/>, <see cref="ITaskUsageSource"/>,
/// <see cref="IContainerStatusSource"/>, <see cref="IPortStatusSource"/> and <see cref="ITaskStatusNotifier"/>.</para>
/// </remarks>
public interface ITaskController : IAsyncDisposable
{
    /// <summary>
    /// Applies a changed definition of the task. Managers change only parts that a running task can apply, for example network attachments
    /// and labels.
    /// </summary>
    /// <param name="task">The new definition. Do not change it.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the change is applied.</returns>
    Task UpdateAsync(ClusterTask task, CancellationToken cancellationToken = default);

    /// <summary>
    /// Prepares the task, so that it can start immediately. Validates the specification, creates directories and downloads images.
    /// </summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the task is ready to start.</returns>
    Task PrepareAsync(CancellationToken cancellationToken = default);

    /// <summary>Starts the task.</summary>
    /// <param name="cancellationToken">Cancels the call. The task may already be started.</param>
    /// <returns>A task that completes when the task runs.</returns>
    Task StartAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Waits until the task ends or is stopped. After a restart, this is the first call for a task that was RUNNING. If its work was lost,
    /// the call must fail: otherwise the task becomes COMPLETE.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait. The task continues.</param>
    /// <returns>A task that completes when the work has ended with exit code 0.</returns>
    /// <exception cref="TaskExitException">The work ended with an error, or was lost.</exception>
    Task WaitAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Requests the task to stop. After the grace period, stops it by force. The default grace period is 10 s. The call also succeeds if
    /// the task never started or has already ended.
    /// </summary>
    /// <param name="cancellationToken">Cancels the call. The task may continue to stop.</param>
    /// <returns>A task that completes when no work of the task runs.</returns>
    Task ShutdownAsync(CancellationToken cancellationToken = default);

    /// <summary>Stops the task immediately, without a grace period.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when no work of the task runs.</returns>
    Task TerminateAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Removes everything that belongs to the task, including its logs. Stops the task first if it still runs. After this call, only close
    /// is allowed.
    /// </summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when everything is removed.</returns>
    Task RemoveAsync(CancellationToken cancellationToken = default);
}
