// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Runtime;

/// <summary>One line of a task's output.</summary>
/// <param name="Timestamp">The time when the line was received.</param>
/// <param name="Stream">The stream the line was written to.</param>
/// <param name="Data">The bytes of the line, without the line break.</param>
public readonly record struct TaskLogLine(DateTimeOffset Timestamp, LogStream Stream, ReadOnlyMemory<byte> Data)
{
    /// <summary>
    /// Gets whether <see cref="Data"/> had no trailing line break, as in a fragment of a long line or an unterminated last line. When false
    /// (the default), the agent appends one.
    /// </summary>
    public bool IsPartial { get; init; }

    /// <summary>Gets the attributes added by the log driver, such as container labels, or null if there are none.</summary>
    public IReadOnlyList<LogAttr>? Details { get; init; }
}
