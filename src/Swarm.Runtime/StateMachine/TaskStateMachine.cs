// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Runtime.Internal;

/// <summary>
/// Decides how a node changes the state of a task. All methods are pure functions of the observed state, the desired state and the result
/// of the last operation.
/// </summary>
/// <remarks>
/// The rules are:
/// <list type="bullet">
/// <item>The observed state never decreases.</item>
/// <item>Progress stops when the observed state has reached the desired state. So a task with the desired state READY is prepared, but not
/// started. An operation in progress is always completed.</item>
/// <item>A desired state above COMPLETE means stop. The task is shut down. If that fails, it is terminated.</item>
/// <item>An error before STARTING makes the task REJECTED. A later error makes it FAILED.</item>
/// <item>Work that ends with exit code 0 is COMPLETE.</item>
/// <item>After a stop request, the task becomes SHUTDOWN, independent of the exit code.</item>
/// <item>Temporary errors and cancelled operations are repeated after <see cref="RetryDelay"/>.</item>
/// </list>
/// Use the class in this order: report <see cref="TaskDecision.State"/> if it changed. Wait for <see cref="TaskDecision.Delay"/>. Execute
/// <see cref="TaskDecision.Operation"/>. Call <see cref="After"/> with the result. Call <see cref="Next"/> instead if the operation is
/// <see cref="TaskOperation.Advance"/>. If the desired state changes, cancel the operation in progress and call <see cref="Next"/>.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class TaskStateMachine
{
    /// <summary>The delay before a retry after a temporary error: 1 s.</summary>
    internal static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>Decides the next operation for a task without an operation in progress.</summary>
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
            // An operation in progress is completed, even if the desired state is lower.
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

    /// <summary>Decides the next operation after an operation ended.</summary>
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

            // The work may have ended because of the stop request, or may have left child processes. A shutdown handles both cases.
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
            case TaskOutcomeKind.Cancelled:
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
            TaskOutcomeKind.Temporary or TaskOutcomeKind.Cancelled => Stay(observed, outcome.Operation) with
            {
                Error = outcome.Error,
                Delay = RetryDelay,
            },
            _ when outcome.Operation == TaskOperation.Shutdown => Stay(observed, TaskOperation.Terminate) with { Error = outcome.Error },
            _ => new TaskDecision(TaskState.Failed, "could not be stopped", outcome.Error, TaskOperation.None),
        };

    private static bool IsStop(TaskState desired) => desired > TaskState.Complete;

    private static TaskDecision Stay(TaskState state, TaskOperation operation) => new(state, "", "", operation);

    private static TaskDecision Advance(TaskState state, string message) =>
        new(state, message, "", state == TaskState.Complete ? TaskOperation.None : TaskOperation.Advance);
}
