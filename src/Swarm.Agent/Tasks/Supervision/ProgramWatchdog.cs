// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Internal;
using Outcome = Swarm.Api.Ext.TaskExit.Types.Outcome;

namespace Swarm.Agent.Tasks;

/// <summary>
/// Waits for a program to exit, and kills it at its deadline or when its record gets a kill reason. It never waits for the disk or for a
/// manager. Runs in the agent's mailbox.
/// </summary>
internal sealed class ProgramWatchdog(TaskScope scope, ProgramRecord record, TimeSpan retryDelay)
{
    // After a restart, this gives the executor a chance to report that an overdue program has already exited.
    private static readonly TimeSpan RecoveryTime = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ExitTimeout = TimeSpan.FromSeconds(10);

    private bool _hasExited;
    private bool _isAbandoned;
    private TimeSpan? _runTime;
    private TaskResourceUsage? _usage;

    /// <summary>Waits like <see cref="ITaskController.WaitAsync"/>. Runs in the executor's mailbox.</summary>
    public required Func<CancellationToken, Task> Wait { get; init; }

    /// <summary>Kills the program. Runs in the executor's mailbox.</summary>
    public required Func<CancellationToken, Task> Kill { get; init; }

    /// <summary>Returns the run time after the program has exited. Runs in the executor's mailbox.</summary>
    public Func<TimeSpan?> GetRunTime { get; init; } = static () => null;

    /// <summary>Returns the CPU time and peak memory after the program has exited. Runs in the executor's mailbox.</summary>
    public Func<TaskResourceUsage?> GetUsage { get; init; } = static () => null;

    /// <summary>Persists the kill reason, so that the next agent does not mistake the kill for an ordinary exit.</summary>
    public required Func<Task> Save { get; init; }

    /// <summary>Gets whether the program is stopped gracefully and can therefore set its own exit code.</summary>
    public bool IsGraceful { get; init; }

    /// <summary>Gets or sets the latest transient executor error.</summary>
    public Exception? Problem { get; set; }

    /// <summary>Gets the exception that the wait finally threw, if any.</summary>
    public Exception? Error { get; private set; }

    public static bool IsTransient(Exception? error) =>
        TaskControllerException.Classify(error) is TaskOutcomeKind.Temporary or TaskOutcomeKind.Canceled;

    public static string DescribeTimeout(ProgramRecord timedOut) =>
        $"timed out after {GoDuration.Describe(timedOut.Timeout.GetValueOrDefault())}";

    /// <summary>Converts a program's exit exception, or null for success, to a result.</summary>
    public static TaskExit ToExit(Exception? error) =>
        error switch
        {
            null => TaskExits.Create(Outcome.Exited, "", 0),
            TaskExitException { IsEvicted: true } => TaskExits.Create(Outcome.Canceled, error.Message),
            TaskExitException { IsOutOfMemory: true } exit => TaskExits.Create(Outcome.OutOfMemory, exit.Message, exit.ExitCode),
            TaskExitException { ExitCode: not TaskExitException.UnknownExitCode } exit => TaskExits.Create(
                Outcome.Exited,
                exit.Message,
                exit.ExitCode
            ),
            TaskControllerException { Reason: StatusReason.ContainerUnhealthy } => TaskExits.Create(Outcome.Canceled, error.Message),
            _ => TaskExits.Create(Outcome.NodeLost, error.Message),
        };

    /// <summary>Returns the program's result, or null if the scope stopped or the condition became true first.</summary>
    public async Task<TaskExit?> RunAsync(Func<bool> stopWhen)
    {
        Task waiting = WaitAsync(IsOver);
        scope.Track(waiting);
        TimeSpan? left = record.Timeout - record.Started!.GetElapsed(scope.Time);
        await scope.UntilAsync(() => IsOver() || record.KillReason is not null, left <= TimeSpan.Zero ? RecoveryTime : left);
        if (!IsOver())
        {
            record.KillReason ??= Outcome.TimedOut;
            scope.Track(Save());
            Exception? failure = await RetryAsync(Kill, IsStopped);
            if (!await scope.UntilAsync(IsOver, ExitTimeout))
            {
                _isAbandoned = true;
                scope.Notify();
                TaskExit exit = Describe(TaskExitException.UnknownExitCode);
                exit.Message += $", but it may still be running: {failure?.Message ?? "the executor did not report its exit"}";
                exit.Duration = record.Started.GetElapsed(scope.Time).ToDuration();
                return exit;
            }
        }

        await waiting;
        return _hasExited ? GetResult() : null;

        bool IsStopped() => scope.IsStopped || stopWhen();

        bool IsOver() => _hasExited || _isAbandoned || IsStopped();
    }

    private TaskExit GetResult()
    {
        TaskExit exit = ToExit(Error);

        // A kill can arrive after the program has exited by itself, especially after a restart.
        bool wasKilled = exit.ExitCode is > 128 or < 0 || (_runTime is null && IsGraceful);
        bool isOverdue =
            Error is TaskExitException { IsTimedOut: true } || (_runTime >= record.Timeout && exit.Outcome != Outcome.NodeLost);
        if (isOverdue || (wasKilled && record.KillReason is not null && exit.Outcome != Outcome.OutOfMemory))
        {
            exit = Describe(exit.ExitCode);
        }

        exit.Duration = (_runTime ?? record.Started!.GetElapsed(scope.Time)).ToDuration();
        exit.CpuTime = _usage?.CpuTime.ToDuration();
        exit.PeakMemoryBytes = _usage?.MemoryBytes ?? 0;
        return exit;
    }

    private TaskExit Describe(int exitCode) =>
        record.KillReason switch
        {
            Outcome.Canceled => TaskExits.Create(Outcome.Canceled, "the command was canceled, or its sandbox stopped", exitCode),
            Outcome.NodeLost => TaskExits.Create(Outcome.NodeLost, "the command's sandbox was lost"),
            _ => TaskExits.Create(Outcome.TimedOut, DescribeTimeout(record), exitCode),
        };

    private async Task WaitAsync(Func<bool> isOver)
    {
        Exception? error = await RetryAsync(Wait, isOver);
        if (!isOver())
        {
            Error = error;
            await scope.CleanUpAsync(() =>
            {
                _runTime = GetRunTime();
                _usage = GetUsage();
                return Task.CompletedTask;
            });
            _hasExited = true;
        }
    }

    private async Task<Exception?> RetryAsync(Func<CancellationToken, Task> call, Func<bool> isOver)
    {
        while (true)
        {
            Exception? error = await scope.CallAsync(call, isOver);
            if (!IsTransient(error) || isOver() || _hasExited)
            {
                return error;
            }

            Problem = error;
            scope.Notify();
            await scope.UntilAsync(isOver, retryDelay);
        }
    }
}
