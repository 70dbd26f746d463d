// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime;

/// <summary>The work of a task ended with an exit code other than 0. Thrown by <see cref="ITaskController.WaitAsync"/>.</summary>
public sealed class TaskExitException : Exception
{
    /// <summary>Creates an error with an unknown exit code.</summary>
    public TaskExitException()
        : this(UnknownExitCode) { }

    /// <summary>Creates an error with an unknown exit code.</summary>
    /// <param name="message">The error text in one line.</param>
    public TaskExitException(string message)
        : this(UnknownExitCode, message) { }

    /// <summary>Creates an error with an unknown exit code and a cause.</summary>
    /// <param name="message">The error text in one line.</param>
    public TaskExitException(string message, Exception innerException)
        : base(message, innerException) => ExitCode = UnknownExitCode;

    /// <summary>Creates an error with an exit code.</summary>
    /// <param name="exitCode">The exit code: 1 to 255, or <see cref="UnknownExitCode"/>. If a signal ended the work: 128 plus the signal
    /// number.</param>
    /// <param name="message">The error text in one line. Null uses "task: non-zero exit (N)".</param>
    public TaskExitException(int exitCode, string? message = null)
        : base(message ?? $"task: non-zero exit ({exitCode})") => ExitCode = exitCode;

    /// <summary>The exit code if nobody observed the end of the work.</summary>
    public const int UnknownExitCode = -1;

    /// <summary>The exit code.</summary>
    public int ExitCode { get; }

    /// <summary>Gets whether the work was killed for exceeding its memory limit. Default: false.</summary>
    public bool IsOutOfMemory { get; init; }

    /// <summary>Gets whether the executor killed the work to protect its node, which runs report as canceled. Default: false.</summary>
    public bool IsEvicted { get; init; }
}
