// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime.Process;

/// <summary>Waits until a task listens on a port.</summary>
internal static class PortWait
{
    /// <summary>Waits until a task has reported a port, or until its command has ended.</summary>
    /// <param name="run">The processes of the task. The command was started.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>Completes when the task can get connections, or never will.</returns>
    /// <exception cref="TaskControllerException">Closed: the executor was disposed.</exception>
    public static async Task WaitAsync(ProcessRun run, CancellationToken cancellationToken)
    {
        using var done = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task ended = run.WaitEndAsync(Timeout.InfiniteTimeSpan, done.Token);
        TaskCompletionSource changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        void OnChanged(object? sender, EventArgs e) => Volatile.Read(ref changed).TrySetResult();
        run.StatusChanged += OnChanged;
        try
        {
            // A new source is set before each check, so no change between the check and the wait is missed.
            while (run.PortStatus is null && run.IsRunning && !ended.IsCompleted)
            {
                await Task.WhenAny(changed.Task, ended);
                Volatile.Write(ref changed, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
            }

            if (ended.IsCompleted)
            {
                await ended;
            }
        }
        finally
        {
            run.StatusChanged -= OnChanged;
            await done.CancelAsync();
        }
    }
}
