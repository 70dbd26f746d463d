// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime;

/// <summary>The exception thrown when a task controller call fails. <see cref="Kind"/> tells the caller how to handle it.</summary>
public sealed class TaskControllerException : Exception
{
    /// <summary>Creates a fatal error with a default message.</summary>
    public TaskControllerException()
        : this(TaskControllerErrorKind.Fatal, "task failed") { }

    /// <summary>Creates a fatal error.</summary>
    /// <param name="message">A one-line message, reported as the task's error.</param>
    public TaskControllerException(string message)
        : this(TaskControllerErrorKind.Fatal, message) { }

    /// <summary>Creates a fatal error with an inner exception.</summary>
    /// <param name="message">A one-line message, reported as the task's error.</param>
    public TaskControllerException(string message, Exception innerException)
        : this(TaskControllerErrorKind.Fatal, message, innerException) { }

    /// <summary>Creates an error of the specified kind.</summary>
    /// <param name="kind">The kind of error.</param>
    /// <param name="message">A one-line message, reported as the task's error.</param>
    /// <param name="innerException">The cause, or null.</param>
    public TaskControllerException(TaskControllerErrorKind kind, string message, Exception? innerException = null)
        : base(message, innerException) => Kind = kind;

    /// <summary>The kind of error.</summary>
    public TaskControllerErrorKind Kind { get; }

    /// <summary>Gets the reason reported to the managers in the task status when the error is fatal.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public StatusReason Reason { get; init; }

    /// <summary>Creates a fatal error with the standard message for a status reason.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static TaskControllerException Create(StatusReason reason) => new(StatusText.Describe(reason)) { Reason = reason };

    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static TaskControllerException Closed(string taskId) =>
        new(TaskControllerErrorKind.Closed, $"the controller of task {taskId} is closed");

    /// <summary>Classifies the result of a controller call. Unrecognized exceptions are treated as permanent failures.</summary>
    /// <param name="error">The exception thrown, or null if the call succeeded.</param>
    /// <remarks>Intended for use only by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static TaskOutcomeKind Classify(Exception? error) =>
        error switch
        {
            null => TaskOutcomeKind.Succeeded,
            OperationCanceledException => TaskOutcomeKind.Canceled,
            TaskExitException => TaskOutcomeKind.Exited,
            TaskControllerException { Kind: TaskControllerErrorKind.AlreadyPrepared } => TaskOutcomeKind.Succeeded,
            TaskControllerException { Kind: TaskControllerErrorKind.AlreadyStarted } => TaskOutcomeKind.Succeeded,
            TaskControllerException { Kind: TaskControllerErrorKind.Temporary } => TaskOutcomeKind.Temporary,
            TaskControllerException { Kind: TaskControllerErrorKind.Closed } => TaskOutcomeKind.Canceled,
            SwarmException { Code: SwarmErrorCode.Unavailable or SwarmErrorCode.Aborted or SwarmErrorCode.DeadlineExceeded } =>
                TaskOutcomeKind.Temporary,
            _ => TaskOutcomeKind.Failed,
        };
}
