// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime;

/// <summary>The exception thrown by <see cref="ITaskController.WaitAsync"/> when a task exits with a nonzero code.</summary>
public sealed class TaskExitException : Exception
{
    /// <summary>Creates an exception with an unknown exit code.</summary>
    public TaskExitException()
        : this(UnknownExitCode) { }

    /// <summary>Creates an exception with a message and an unknown exit code.</summary>
    /// <param name="message">A one-line error message.</param>
    public TaskExitException(string message)
        : this(UnknownExitCode, message) { }

    /// <summary>Creates an exception with a message, an inner exception and an unknown exit code.</summary>
    /// <param name="message">A one-line error message.</param>
    public TaskExitException(string message, Exception innerException)
        : base(message, innerException) => ExitCode = UnknownExitCode;

    /// <summary>Creates an exception with the specified exit code.</summary>
    /// <param name="exitCode">
    /// The exit code, from 1 to 255, or <see cref="UnknownExitCode"/>. Use 128 plus the signal number for a task killed by a signal.
    /// </param>
    /// <param name="message">A one-line error message, or null for "task: non-zero exit (N)".</param>
    public TaskExitException(int exitCode, string? message = null)
        : base(message ?? $"task: non-zero exit ({exitCode})") => ExitCode = exitCode;

    /// <summary>The exit code reported when the task's exit was not observed.</summary>
    public const int UnknownExitCode = -1;

    /// <summary>The exit code.</summary>
    public int ExitCode { get; }

    /// <summary>Gets whether the task was killed for exceeding its memory limit. The default is false.</summary>
    public bool IsOutOfMemory { get; init; }

    /// <summary>Gets whether the executor itself killed the program at its timeout. The default is false.</summary>
    public bool IsTimedOut { get; init; }

    /// <summary>
    /// Gets whether the executor killed the task to protect its node. An evicted run is reported as canceled. The default is false.
    /// </summary>
    public bool IsEvicted { get; init; }
}
