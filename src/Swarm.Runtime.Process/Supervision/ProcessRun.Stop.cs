// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime.Process;

/// <summary>Stops a task: the stop signal, the grace period, and then SIGKILL.</summary>
internal sealed partial class ProcessRun
{
    /// <summary>
    /// Stops the task and waits until none of its processes runs. First sends the stop signal and waits for the grace period, or kills the
    /// task immediately.
    /// </summary>
    public async Task StopAsync(bool immediately, CancellationToken cancellationToken)
    {
        await _launch.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        RestoreAgain();
        await KillWithoutRecordAsync(cancellationToken);
        if (State != RunState.Running)
        {
            return;
        }

        TaskRecord record = _record!;
        if (!immediately && _processes.SendStopSignal(record) && await WaitEndAsync(record.StopGrace, cancellationToken))
        {
            return;
        }

        TimeSpan limit = _services.Options.KillTimeout;
        await _processes.KillAsync(record, record.SupervisorPid, cancellationToken);

        // The command may have stopped its whole process group, including the supervisor.
        TaskProcesses.Signal(record, StopSignal.Continue);
        if (!await WaitEndAsync(limit, cancellationToken))
        {
            throw new TaskControllerException(
                TaskControllerErrorKind.Temporary,
                $"the command of task {TaskId} has ended, but its supervisor {record.SupervisorPid} still runs"
            );
        }
    }

    // If a task directory has no readable record, its processes are still found by the path of this directory.
    private async Task KillWithoutRecordAsync(CancellationToken cancellationToken)
    {
        if (State == RunState.New && Directory.Exists(_directory.Root))
        {
            await _processes.KillAsync(null, 0, cancellationToken);
        }
    }
}
