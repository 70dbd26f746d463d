// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Runtime.Internal;

/// <summary>The result of an operation, as input for <see cref="TaskStateMachine"/>.</summary>
/// <param name="Operation">The operation.</param>
/// <param name="Kind">The kind of result.</param>
/// <param name="Error">A one-line error message, or an empty string.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct TaskOutcome(TaskOperation Operation, TaskOutcomeKind Kind, string Error = "")
{
    /// <summary>Gets the reason for a permanent failure.</summary>
    internal StatusReason Reason { get; init; }

    /// <summary>Creates the result of a successful operation.</summary>
    /// <returns>The result.</returns>
    internal static TaskOutcome Success(TaskOperation operation) => new(operation, TaskOutcomeKind.Succeeded);

    /// <summary>Classifies the result of a controller call. Unrecognized exceptions are treated as permanent failures.</summary>
    /// <param name="error">The exception thrown, or null if the call succeeded.</param>
    /// <returns>The result.</returns>
    public static TaskOutcome From(TaskOperation operation, Exception? error) =>
        error switch
        {
            null => Success(operation),
            OperationCanceledException => new(operation, TaskOutcomeKind.Canceled, "canceled"),
            TaskExitException exit => new(operation, TaskOutcomeKind.Exited, exit.Message),
            TaskControllerException { Kind: TaskControllerErrorKind.AlreadyPrepared or TaskControllerErrorKind.AlreadyStarted } => Success(
                operation
            ),
            TaskControllerException { Kind: TaskControllerErrorKind.Temporary } => new(operation, TaskOutcomeKind.Temporary, error.Message),
            TaskControllerException { Kind: TaskControllerErrorKind.Closed } => new(operation, TaskOutcomeKind.Canceled, error.Message),
            SwarmException { Code: SwarmErrorCode.Unavailable or SwarmErrorCode.Aborted or SwarmErrorCode.DeadlineExceeded } => new(
                operation,
                TaskOutcomeKind.Temporary,
                error.Message
            ),
            TaskControllerException fatal => new(operation, TaskOutcomeKind.Failed, error.Message) { Reason = fatal.Reason },
            _ => new(operation, TaskOutcomeKind.Failed, error.Message),
        };
}
