// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;

namespace Swarm.Runtime;

/// <summary>
/// Base class for controllers. After close, every call fails with <see cref="TaskControllerErrorKind.Closed"/>, also a call in progress. By
/// default, terminate does the same as shutdown, and update does nothing. File and access errors become errors of the task. Derived classes
/// only implement the calls.
/// </summary>
public abstract class TaskControllerBase : ITaskController
{
    private readonly CancellationTokenSource _closed = new();
    private readonly CancellationToken _whenClosed;
    private int _disposed;

    /// <summary>Creates a controller.</summary>
    /// <param name="task">The task. Do not change it.</param>
    protected TaskControllerBase(ClusterTask task)
    {
        ArgumentNullException.ThrowIfNull(task);
        Definition = task;
        _whenClosed = _closed.Token;
    }

    /// <summary>The current definition of the task. Do not change it.</summary>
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
    /// <returns>Completes when the controller is closed.</returns>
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

    /// <summary>Applies a change of <see cref="Definition"/>. Does nothing by default.</summary>
    /// <param name="stop">Cancelled if the caller cancels the call or the controller is closed.</param>
    /// <returns>A task that completes when the change is applied.</returns>
    protected virtual Task OnUpdateAsync(CancellationToken stop) => Task.CompletedTask;

    /// <summary>
    /// Prepares the task. See <see cref="ITaskController.PrepareAsync"/>. If the task was already prepared, throw
    /// <see cref="TaskControllerErrorKind.AlreadyPrepared"/>.
    /// </summary>
    /// <param name="stop">Cancelled if the caller cancels the call or the controller is closed.</param>
    /// <returns>A task that completes when the task is ready to start.</returns>
    protected abstract Task OnPrepareAsync(CancellationToken stop);

    /// <summary>
    /// Starts the task. See <see cref="ITaskController.StartAsync"/>. If the task was already started, throw
    /// <see cref="TaskControllerErrorKind.AlreadyStarted"/>.
    /// </summary>
    /// <param name="stop">Cancelled if the caller cancels the call or the controller is closed.</param>
    /// <returns>A task that completes when the task runs.</returns>
    protected abstract Task OnStartAsync(CancellationToken stop);

    /// <summary>
    /// Waits until the task ends. See <see cref="ITaskController.WaitAsync"/>. If the work itself was cancelled, the task ends with an
    /// error.
    /// </summary>
    /// <param name="stop">Cancelled if the caller cancels the call or the controller is closed.</param>
    /// <returns>A task that completes when the work has ended with exit code 0.</returns>
    protected abstract Task OnWaitAsync(CancellationToken stop);

    /// <summary>Stops the task within its grace period. See <see cref="ITaskController.ShutdownAsync"/>.</summary>
    /// <param name="stop">Cancelled if the caller cancels the call or the controller is closed.</param>
    /// <returns>A task that completes when no work of the task runs.</returns>
    protected abstract Task OnShutdownAsync(CancellationToken stop);

    /// <summary>Stops the task immediately. By default, calls <see cref="OnShutdownAsync"/>.</summary>
    /// <param name="stop">Cancelled if the caller cancels the call or the controller is closed.</param>
    /// <returns>A task that completes when no work of the task runs.</returns>
    protected virtual Task OnTerminateAsync(CancellationToken stop) => OnShutdownAsync(stop);

    /// <summary>Removes everything that belongs to the task. See <see cref="ITaskController.RemoveAsync"/>.</summary>
    /// <param name="stop">Cancelled if the caller cancels the call or the controller is closed.</param>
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
            // The work was cancelled, not this call. After a timeout, for example of an HTTP request, the agent repeats the call.
            throw new TaskExitException("task: the work was cancelled", e);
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
