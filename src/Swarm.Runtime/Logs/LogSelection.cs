// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Runtime.Internal;

/// <summary>Evaluates the options of a log subscription.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class LogSelection
{
    /// <summary>Checks whether a line matches the requested streams and start time.</summary>
    /// <returns>True if the line matches. The tail option is not checked.</returns>
    public static bool Matches(LogSubscriptionOptions options, in TaskLogLine line) =>
        (options.Streams.Count == 0 || options.Streams.Contains(line.Stream))
        && (options.Since is null || line.Timestamp >= options.Since.ToDateTimeOffset());

    /// <summary>Gets the number of stored lines to return.</summary>
    /// <returns>The number of last lines. 0 returns only new lines, null returns all lines.</returns>
    public static int? Tail(LogSubscriptionOptions options) => options.GetLastLines();

    /// <summary>Gets the number of stored lines to skip at the start.</summary>
    /// <returns>The number of lines. 0 if the tail option is not positive.</returns>
    public static int Skip(LogSubscriptionOptions options) => (int)Math.Clamp(options.Tail, 0, int.MaxValue);
}
