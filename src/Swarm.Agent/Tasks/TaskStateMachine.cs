// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Tasks;

/// <summary>
/// Determines a task's state transitions on a node. All methods are pure functions of the observed state, the desired state and the last
/// operation's result.
/// </summary>
/// <remarks>
/// The rules are:
/// <list type="bullet">
/// <item>The observed state never moves backward.</item>
/// <item>A task advances only as far as its desired state: with READY, it is prepared but not started. An operation already in progress is
/// still completed.</item>
/// <item>A desired state past COMPLETE shuts the task down, or terminates it if shutdown fails.</item>
/// <item>An error results in REJECTED before STARTING, and in FAILED from then on.</item>
/// <item>Exit code 0 results in COMPLETE.</item>
/// <item>A stop request results in SHUTDOWN, regardless of the exit code.</item>
/// <item>Operations that fail temporarily or are canceled are retried after <see cref="RetryDelay"/>.</item>
/// </list>
/// For each decision, report <see cref="TaskDecision.State"/> if it changed, wait for <see cref="TaskDecision.Delay"/>, run
/// <see cref="TaskDecision.Operation"/> and pass the result to <see cref="After"/>. For <see cref="TaskOperation.Advance"/>, call
/// <see cref="Next"/> instead. If the desired state changes, cancel the current operation and call <see cref="Next"/>.
/// </remarks>
internal static class TaskStateMachine
{
    /// <summary>The delay before retrying after a temporary error (1 second).</summary>
    internal static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>Determines the next operation when none is in progress.</summary>
    /// <returns>The decision. Its message is empty if the state stays the same.</returns>
    public static TaskDecision Next(TaskState observed, TaskState desired)
    {
        if (observed.IsTerminal())
        {
            return Stay(observed, TaskOperation.None);
        }

        if (IsStop(desired))
        {
            return Stay(observed, TaskOperation.Shutdown);
        }

        return observed switch
        {
            // Finish an operation that has already begun, even if the desired state is lower.
            TaskState.Preparing => Stay(observed, TaskOperation.Prepare),
            TaskState.Starting => Stay(observed, TaskOperation.Start),
            TaskState.Running => Stay(observed, TaskOperation.Wait),
            _ when observed >= desired => Stay(observed, TaskOperation.None),
            < TaskState.Accepted => Advance(TaskState.Accepted, "accepted"),
            TaskState.Accepted => Advance(TaskState.Preparing, "preparing"),
            TaskState.Ready => Advance(TaskState.Starting, "starting"),
            _ => Stay(observed, TaskOperation.None),
        };
    }

    /// <summary>Determines the next operation after one completes.</summary>
    /// <param name="desired">The current desired state. It may have changed during the operation.</param>
    /// <param name="outcome">The result of the operation.</param>
    public static TaskDecision After(TaskState observed, TaskState desired, in TaskOutcome outcome)
    {
        if (observed.IsTerminal())
        {
            return Stay(observed, TaskOperation.None);
        }

        return outcome.Operation switch
        {
            TaskOperation.Shutdown or TaskOperation.Terminate => AfterStop(observed, outcome),

            // Shut down regardless of the outcome: the stop request may have caused the exit, or child processes may remain.
            _ when IsStop(desired) => Stay(observed, TaskOperation.Shutdown),
            TaskOperation.None or TaskOperation.Advance => Next(observed, desired),
            _ => AfterProgress(observed, desired, outcome),
        };
    }

    private static TaskDecision AfterProgress(TaskState observed, TaskState desired, in TaskOutcome outcome)
    {
        switch (outcome.Kind)
        {
            case TaskOutcomeKind.Succeeded:
                (TaskState reached, string message) = outcome.Operation switch
                {
                    TaskOperation.Prepare => (TaskState.Ready, "prepared"),
                    TaskOperation.Start => (TaskState.Running, "started"),
                    _ => (TaskState.Complete, "finished"),
                };
                return reached > observed ? Advance(reached, message) : Next(observed, desired);
            case TaskOutcomeKind.Temporary:
                return Next(observed, desired) with { Error = outcome.Error, Delay = RetryDelay };
            case TaskOutcomeKind.Canceled:
                return Next(observed, desired) with { Delay = RetryDelay };
            default:
                return observed < TaskState.Starting
                    ? new TaskDecision(TaskState.Rejected, StatusText.Create("rejected", outcome.Reason), outcome.Error, TaskOperation.None)
                    : new TaskDecision(TaskState.Failed, StatusText.Create("failed", outcome.Reason), outcome.Error, TaskOperation.None);
        }
    }

    private static TaskDecision AfterStop(TaskState observed, in TaskOutcome outcome) =>
        outcome.Kind switch
        {
            TaskOutcomeKind.Succeeded or TaskOutcomeKind.Exited => new TaskDecision(TaskState.Shutdown, "shutdown", "", TaskOperation.None),
            TaskOutcomeKind.Temporary or TaskOutcomeKind.Canceled => Stay(observed, outcome.Operation) with
            {
                Error = outcome.Error,
                Delay = RetryDelay,
            },
            _ when outcome.Operation == TaskOperation.Shutdown => Stay(observed, TaskOperation.Terminate) with { Error = outcome.Error },
            _ => new TaskDecision(
                TaskState.Failed,
                StatusText.Create("could not be stopped", outcome.Reason),
                outcome.Error,
                TaskOperation.None
            ),
        };

    private static bool IsStop(TaskState desired) => desired > TaskState.Complete;

    private static TaskDecision Stay(TaskState state, TaskOperation operation) => new(state, "", "", operation);

    private static TaskDecision Advance(TaskState state, string message) =>
        new(state, message, "", state == TaskState.Complete ? TaskOperation.None : TaskOperation.Advance);
}
