// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime.Process;

/// <summary>Stops a task by sending the stop signal, followed by SIGKILL after the grace period.</summary>
internal sealed partial class ProcessRun
{
    /// <summary>
    /// Stops the task and waits for all its processes to exit. Sends the stop signal and allows the grace period first, unless
    /// <c>immediately</c> is set.
    /// </summary>
    public async Task StopAsync(bool immediately, CancellationToken cancellationToken)
    {
        await _launch.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        RetryRestore();
        await KillWithoutRecordAsync(cancellationToken);
        if (State != RunState.Running)
        {
            return;
        }

        TaskRecord record = _record!;
        if (!immediately && _processes.SendStopSignal(record) && await WaitForExitAsync(record.StopGrace, cancellationToken))
        {
            return;
        }

        TimeSpan limit = _services.Options.KillTimeout;
        await _processes.KillAsync(record, record.SupervisorPid, cancellationToken);

        // The command may have suspended its whole process group, including the supervisor.
        TaskProcesses.Signal(record, StopSignal.Continue);
        if (!await WaitForExitAsync(limit, cancellationToken))
        {
            throw new TaskControllerException(
                TaskControllerErrorKind.Temporary,
                $"the command of task {TaskId} has exited, but its supervisor {record.SupervisorPid} is still running"
            );
        }
    }

    // Even without a readable record, the task's processes can be found by its directory path.
    private async Task KillWithoutRecordAsync(CancellationToken cancellationToken)
    {
        if (State == RunState.New && Directory.Exists(_directory.Root))
        {
            await _processes.KillAsync(null, 0, cancellationToken);
        }
    }
}
