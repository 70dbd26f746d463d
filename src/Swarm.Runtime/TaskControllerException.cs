// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Core.Internal;

namespace Swarm.Runtime;

/// <summary>The error of a call to a task's controller. <see cref="Kind"/> defines how the caller must react.</summary>
public sealed class TaskControllerException : Exception
{
    /// <summary>Creates a fatal error with a default message.</summary>
    public TaskControllerException()
        : this(TaskControllerErrorKind.Fatal, "task failed") { }

    /// <summary>Creates a fatal error.</summary>
    /// <param name="message">The error text in one line. It becomes the error of the task.</param>
    public TaskControllerException(string message)
        : this(TaskControllerErrorKind.Fatal, message) { }

    /// <summary>Creates a fatal error with a cause.</summary>
    /// <param name="message">The error text in one line. It becomes the error of the task.</param>
    public TaskControllerException(string message, Exception innerException)
        : this(TaskControllerErrorKind.Fatal, message, innerException) { }

    /// <summary>Creates an error.</summary>
    /// <param name="kind">The kind of error.</param>
    /// <param name="message">The error text in one line. It becomes the error of the task.</param>
    /// <param name="innerException">The cause, or null.</param>
    public TaskControllerException(TaskControllerErrorKind kind, string message, Exception? innerException = null)
        : base(message, innerException) => Kind = kind;

    /// <summary>The kind of error.</summary>
    public TaskControllerErrorKind Kind { get; }

    /// <summary>Gets the reason that the status of the task reports to the managers, if the error is fatal.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public StatusReason Reason { get; init; }

    /// <summary>Creates a fatal error with the sentence of a reason.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static TaskControllerException Create(StatusReason reason) => new(StatusText.Describe(reason)) { Reason = reason };

    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static TaskControllerException Closed(string taskId) =>
        new(TaskControllerErrorKind.Closed, $"the controller of task {taskId} is closed");
}
