// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Tasks;

/// <summary>The result of an operation, as input for <see cref="TaskStateMachine"/>.</summary>
/// <param name="Operation">The operation.</param>
/// <param name="Kind">The kind of result.</param>
/// <param name="Error">A one-line error message, or an empty string.</param>
internal readonly record struct TaskOutcome(TaskOperation Operation, TaskOutcomeKind Kind, string Error = "")
{
    /// <summary>Gets the reason for a permanent failure.</summary>
    internal StatusReason Reason { get; init; }

    /// <summary>Creates the result of a successful operation.</summary>
    /// <returns>The result.</returns>
    internal static TaskOutcome Success(TaskOperation operation) => new(operation, TaskOutcomeKind.Succeeded);

    /// <summary>Creates the result of a controller call.</summary>
    /// <param name="error">The exception thrown, or null if the call succeeded.</param>
    /// <returns>The result.</returns>
    public static TaskOutcome From(TaskOperation operation, Exception? error)
    {
        TaskOutcomeKind kind = TaskControllerException.Classify(error);
        if (error is null || kind == TaskOutcomeKind.Succeeded)
        {
            return Success(operation);
        }

        string message = error is OperationCanceledException ? "canceled" : error.Message;
        StatusReason reason = kind == TaskOutcomeKind.Failed && error is TaskControllerException fatal ? fatal.Reason : default;
        return new TaskOutcome(operation, kind, message) { Reason = reason };
    }
}
