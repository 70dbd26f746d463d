// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime.Process;

/// <summary>Waits for a task to start listening on a port.</summary>
internal static class PortWait
{
    /// <summary>Waits until a task reports a port or its command exits.</summary>
    /// <param name="run">The task's processes. The command must already have been started.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A task that completes when a port is reported or the command exits.</returns>
    /// <exception cref="TaskControllerException">Closed: the executor was disposed.</exception>
    public static async Task WaitAsync(ProcessRun run, CancellationToken cancellationToken)
    {
        using var done = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task ended = run.WaitForExitAsync(Timeout.InfiniteTimeSpan, done.Token);
        TaskCompletionSource changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        void OnChanged(object? sender, EventArgs e) => Volatile.Read(ref changed).TrySetResult();
        run.StatusChanged += OnChanged;
        try
        {
            // Replace the completion source before each check, so that a change between the check and the wait is not missed.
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
