// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Runtime;

/// <summary>A controller that stores the output of its task.</summary>
public interface ITaskLogSource
{
    /// <summary>
    /// Reads the output of the task, oldest lines first. The options have this meaning:
    /// <list type="bullet">
    /// <item>Streams: the streams to read. Empty reads all streams.</item>
    /// <item>Since: skips older lines.</item>
    /// <item>Tail: 0 reads all lines. -(n+1) reads only the last n lines. A positive n skips the first n lines.</item>
    /// <item>Follow: continues until the task has ended and all lines were read, or until the reader cancels.</item>
    /// </list>
    /// </summary>
    /// <remarks>Stored output is bounded. Where requested lines were dropped, return a notice in square brackets instead.</remarks>
    /// <param name="options">The lines to read. Do not change this object.</param>
    /// <param name="cancellationToken">Cancels reading.</param>
    /// <returns>The lines, without line breaks. See <see cref="TaskLogLine.IsPartial"/>.</returns>
    IAsyncEnumerable<TaskLogLine> ReadLogsAsync(LogSubscriptionOptions options, CancellationToken cancellationToken = default);
}
