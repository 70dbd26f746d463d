// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Runtime;

/// <summary>A controller that retains its task's output.</summary>
public interface ITaskLogSource
{
    /// <summary>
    /// Reads the task's output, oldest first, according to these options:
    /// <list type="bullet">
    /// <item>Streams: the streams to read, or empty for all.</item>
    /// <item>Since: skips lines older than this time.</item>
    /// <item>Tail: 0 reads all lines, -(n+1) reads the last n, and a positive n skips the first n.</item>
    /// <item>Follow: keeps streaming until the task exits and its output is drained, or the reader cancels.</item>
    /// </list>
    /// </summary>
    /// <remarks>
    /// Stored output is bounded. Where requested lines were dropped, return a notice in square brackets instead. Wait for new lines
    /// asynchronously, because the agent batches lines until the enumerator has none ready.
    /// </remarks>
    /// <param name="options">Selects the lines to read. Do not modify it.</param>
    /// <param name="cancellationToken">Cancels reading.</param>
    /// <returns>The lines, without line breaks. See <see cref="TaskLogLine.IsPartial"/>.</returns>
    IAsyncEnumerable<TaskLogLine> ReadLogsAsync(LogSubscriptionOptions options, CancellationToken cancellationToken = default);
}
