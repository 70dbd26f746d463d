// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;

namespace Swarm.Runtime;

/// <summary>
/// A base class for task controllers. After disposal, both pending and new calls fail with <see cref="TaskControllerErrorKind.Closed"/>.
/// I/O and access exceptions are converted to task errors. By default, terminate behaves like shutdown and update does nothing.
/// </summary>
public abstract class TaskControllerBase : ITaskController
{
    private readonly CancellationTokenSource _closed = new();
    private readonly CancellationToken _whenClosed;
    private int _disposed;

    /// <summary>Creates a controller.</summary>
    /// <param name="task">The task. Do not modify it.</param>
    protected TaskControllerBase(ClusterTask task)
    {
        ArgumentNullException.ThrowIfNull(task);
        Definition = task;
        _whenClosed = _closed.Token;
    }

    /// <summary>Gets the current task definition. Do not modify it.</summary>
    protected ClusterTask Definition { get; private set; }

    /// <inheritdoc/>
    public Task UpdateAsync(ClusterTask task, CancellationToken cancellationToken = default) =>
        CallAsync(
            stop =>
            {
                Definition = task;
                return OnUpdateAsync(stop);
            },
            cancellationToken
        );

    /// <inheritdoc/>
    public Task PrepareAsync(CancellationToken cancellationToken = default) => CallAsync(OnPrepareAsync, cancellationToken);

    /// <inheritdoc/>
    public Task StartAsync(CancellationToken cancellationToken = default) => CallAsync(OnStartAsync, cancellationToken);

    /// <inheritdoc/>
    public Task WaitAsync(CancellationToken cancellationToken = default) => CallAsync(WaitForEndAsync, cancellationToken);

    /// <inheritdoc/>
    public Task ShutdownAsync(CancellationToken cancellationToken = default) => CallAsync(OnShutdownAsync, cancellationToken);

    /// <inheritdoc/>
    public Task TerminateAsync(CancellationToken cancellationToken = default) => CallAsync(OnTerminateAsync, cancellationToken);

    /// <inheritdoc/>
    public Task RemoveAsync(CancellationToken cancellationToken = default) => CallAsync(OnRemoveAsync, cancellationToken);

    /// <summary>
    /// Closes the controller. The task keeps running. Calls in progress fail with <see cref="TaskControllerErrorKind.Closed"/>.
    /// </summary>
    /// <returns>A task that completes when the controller is closed.</returns>
    public ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) == 0)
        {
            _closed.Cancel();
            _closed.Dispose();
        }

        GC.SuppressFinalize(this);
        return ValueTask.CompletedTask;
    }

    /// <summary>Called when <see cref="Definition"/> is updated. Does nothing by default.</summary>
    /// <param name="stop">Triggered when the caller cancels or the controller is disposed.</param>
    /// <returns>A task that completes when the change is applied.</returns>
    protected virtual Task OnUpdateAsync(CancellationToken stop) => Task.CompletedTask;

    /// <summary>
    /// Prepares the task. See <see cref="ITaskController.PrepareAsync"/>. If the task was already prepared, throw
    /// <see cref="TaskControllerErrorKind.AlreadyPrepared"/>.
    /// </summary>
    /// <param name="stop">Triggered when the caller cancels or the controller is disposed.</param>
    /// <returns>A task that completes when the task is ready to start.</returns>
    protected abstract Task OnPrepareAsync(CancellationToken stop);

    /// <summary>
    /// Starts the task. See <see cref="ITaskController.StartAsync"/>. If the task was already started, throw
    /// <see cref="TaskControllerErrorKind.AlreadyStarted"/>.
    /// </summary>
    /// <param name="stop">Triggered when the caller cancels or the controller is disposed.</param>
    /// <returns>A task that completes when the workload is running.</returns>
    protected abstract Task OnStartAsync(CancellationToken stop);

    /// <summary>
    /// Waits for the task to exit. See <see cref="ITaskController.WaitAsync"/>. Cancellation of the workload itself, rather than of this
    /// call, fails the task.
    /// </summary>
    /// <param name="stop">Triggered when the caller cancels or the controller is disposed.</param>
    /// <returns>A task that completes when the workload exits with code 0.</returns>
    protected abstract Task OnWaitAsync(CancellationToken stop);

    /// <summary>Stops the task within its grace period. See <see cref="ITaskController.ShutdownAsync"/>.</summary>
    /// <param name="stop">Triggered when the caller cancels or the controller is disposed.</param>
    /// <returns>A task that completes when the workload has stopped.</returns>
    protected abstract Task OnShutdownAsync(CancellationToken stop);

    /// <summary>Stops the task immediately. By default, calls <see cref="OnShutdownAsync"/>.</summary>
    /// <param name="stop">Triggered when the caller cancels or the controller is disposed.</param>
    /// <returns>A task that completes when the workload has stopped.</returns>
    protected virtual Task OnTerminateAsync(CancellationToken stop) => OnShutdownAsync(stop);

    /// <summary>Removes all of the task's resources. See <see cref="ITaskController.RemoveAsync"/>.</summary>
    /// <param name="stop">Triggered when the caller cancels or the controller is disposed.</param>
    /// <returns>A task that completes when everything is removed.</returns>
    protected abstract Task OnRemoveAsync(CancellationToken stop);

    private bool IsClosed => Volatile.Read(ref _disposed) != 0;

    private async Task WaitForEndAsync(CancellationToken stop)
    {
        try
        {
            await OnWaitAsync(stop);
        }
        catch (OperationCanceledException e) when (!stop.IsCancellationRequested && e.InnerException is not TimeoutException)
        {
            // The workload was canceled, not this call. Timeouts, such as from HTTP requests, are excluded so that the agent retries them.
            throw new TaskExitException("task: the work was canceled", e);
        }
    }

    private async Task CallAsync(Func<CancellationToken, Task> call, CancellationToken cancellationToken)
    {
        if (IsClosed)
        {
            throw TaskControllerException.Closed(Definition.Id);
        }

        using var both = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _whenClosed);
        try
        {
            both.Token.ThrowIfCancellationRequested();
            await call(both.Token);
        }
        catch (OperationCanceledException) when (IsClosed && !cancellationToken.IsCancellationRequested)
        {
            throw TaskControllerException.Closed(Definition.Id);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new TaskControllerException($"task {Definition.Id}: {e.Message}", e);
        }
    }
}
