// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;

namespace Swarm.Core.Internal;

/// <summary>Converts numbers of lines for <see cref="LogSubscriptionOptions.Tail"/>. There, 0 means all lines, and -N-1 the last N lines.</summary>
/// <remarks><c>SwarmClient.Logs</c> converts a positive number itself. Your own gRPC client needs this class.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class LogTail
{
    /// <summary>Gets the value that selects the last lines of each task.</summary>
    /// <param name="lines">The number of lines. 0 selects only new lines. A negative number selects all lines.</param>
    /// <returns>The value for <see cref="LogSubscriptionOptions.Tail"/>.</returns>
    public static long Last(long lines) => lines < 0 ? 0 : -lines - 1;

    /// <summary>Gets the number of last lines that a value selects. Null for all lines.</summary>
    public static int? GetLines(long tail) => tail >= 0 ? null : (int)Math.Min(int.MaxValue, -(tail + 1));
}
