// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Runtime.Internal;

/// <summary>Applies log subscription options.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class LogSelection
{
    /// <summary>Gets the line that stands in for output that is no longer stored.</summary>
    public static ReadOnlyMemory<byte> DroppedNotice { get; } = "[earlier output was dropped because the log is full]"u8.ToArray();

    /// <summary>Gets where to split a line that exceeds <paramref name="maxBytes"/>, keeping UTF-8 characters intact.</summary>
    public static int FragmentLength(ReadOnlySpan<byte> line, int maxBytes)
    {
        const int maxContinuationBytes = 3;
        int start = line[..(maxBytes + 1)].LastIndexOfAnyExceptInRange((byte)0x80, (byte)0xBF);
        return start > 0 && start >= maxBytes - maxContinuationBytes ? start : maxBytes;
    }

    /// <summary>Checks whether a line matches the requested streams and start time.</summary>
    /// <returns>True if the line matches. The tail option is not checked.</returns>
    public static bool Matches(LogSubscriptionOptions options, in TaskLogLine line) =>
        (options.Streams.Count == 0 || options.Streams.Contains(line.Stream))
        && (options.Since is null || line.Timestamp >= options.Since.ToDateTimeOffset());

    /// <summary>Gets the number of stored lines to return.</summary>
    /// <returns>The number of trailing lines, 0 for new lines only, or null for all lines.</returns>
    public static int? Tail(LogSubscriptionOptions options) => options.GetLastLines();

    /// <summary>Gets the number of stored lines to skip at the start.</summary>
    /// <returns>The number of lines, or 0 if the tail option is not positive.</returns>
    public static int Skip(LogSubscriptionOptions options) => (int)Math.Clamp(options.Tail, 0, int.MaxValue);
}
