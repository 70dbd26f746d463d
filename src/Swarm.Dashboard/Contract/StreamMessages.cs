// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Dashboard.Contract;

/// <summary>A line of the output of a task. The event <c>lines</c> of a log stream contains an array of them.</summary>
/// <param name="Time">The time of the line. Null if it is unknown.</param>
/// <param name="Task">The id of the task.</param>
/// <param name="Name">The name of the task, for example <c>web.3</c>.</param>
/// <param name="Node">The name of the node.</param>
/// <param name="Text">The text, without its line break. It can contain escape sequences for colours.</param>
internal sealed record LogLine(DateTimeOffset? Time, string Task, string Name, string Node, string Text)
{
    /// <summary>Gets whether the line comes from the error output.</summary>
    public bool IsError { get; init; }
}

/// <summary>The event <c>end</c> of a log stream: no more lines will follow.</summary>
/// <param name="Error">The reason if the stream was interrupted. Null if all tasks have ended.</param>
internal sealed record LogEnd(string? Error);

/// <summary>A text message from the page to a shell: the new size of its terminal.</summary>
/// <param name="Columns">The number of columns, from 1.</param>
/// <param name="Rows">The number of rows, from 1.</param>
internal sealed record ShellSize(int Columns, int Rows);

/// <summary>The last message from a shell to the page, as text.</summary>
/// <param name="ExitCode">The exit code of the program. Null if it did not start or was interrupted.</param>
/// <param name="Error">The reason if there is no exit code.</param>
internal sealed record ShellEnd(int? ExitCode, string? Error);
