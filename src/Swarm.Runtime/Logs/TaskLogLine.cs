// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Runtime;

/// <summary>One line of a task's output.</summary>
/// <param name="Timestamp">The time when the line was received.</param>
/// <param name="Stream">The output stream of the line.</param>
/// <param name="Data">The bytes of the line, without the line break.</param>
public readonly record struct TaskLogLine(DateTimeOffset Timestamp, LogStream Stream, ReadOnlyMemory<byte> Data)
{
    /// <summary>
    /// Gets whether the task wrote no line break after <see cref="Data"/>, as in a fragment of a long line or an unterminated last
    /// line. Default: false, and the agent appends a line break.
    /// </summary>
    public bool IsPartial { get; init; }

    /// <summary>
    /// Gets the details that a log driver adds to the line, for example labels of the container. Default: null, which means none.
    /// </summary>
    public IReadOnlyList<LogAttr>? Details { get; init; }
}
