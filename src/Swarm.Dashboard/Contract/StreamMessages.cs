// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Dashboard.Contract;

/// <summary>A line of task output. A log stream's <c>lines</c> event carries an array of these.</summary>
/// <param name="Time">The timestamp, or null if unknown.</param>
/// <param name="Task">The task ID.</param>
/// <param name="Name">The name of the task, for example <c>web.3</c>.</param>
/// <param name="Node">The name of the node.</param>
/// <param name="Text">The text without its line terminator. May contain color escape sequences.</param>
internal sealed record LogLine(DateTimeOffset? Time, string Task, string Name, string Node, string Text)
{
    /// <summary>Gets whether the line was written to standard error.</summary>
    public bool IsError { get; init; }
}

/// <summary>A log stream's <c>end</c> event, after which no more lines are sent.</summary>
/// <param name="Error">Why the stream was interrupted, or null if all tasks exited.</param>
internal sealed record LogEnd(string? Error);

/// <summary>A terminal resize request, sent by the browser as a text message.</summary>
/// <param name="Columns">The number of columns. Must be at least 1.</param>
/// <param name="Rows">The number of rows. Must be at least 1.</param>
internal sealed record ShellSize(int Columns, int Rows);

/// <summary>The final text message that a shell session sends to the browser.</summary>
/// <param name="ExitCode">The process exit code, or null if it failed to start or was interrupted.</param>
/// <param name="Error">The error, if there is no exit code.</param>
internal sealed record ShellEnd(int? ExitCode, string? Error);
