// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Hosting;

/// <summary>One uninterrupted period in which this member leads a <see cref="RaftGroup"/>. Thread-safe.</summary>
/// <param name="term">The Raft term.</param>
/// <param name="lost">A token that is canceled when the leadership is lost.</param>
public sealed class RaftLeadership(ulong term, CancellationToken lost)
{
    /// <summary>
    /// Gets the fencing token: every later leader has a higher term. Send it with writes to external systems, and have them reject any
    /// term lower than the highest they have seen.
    /// </summary>
    public ulong Term { get; } = term;

    /// <summary>
    /// Gets a token that is canceled when this member is deposed, stops, or has not heard from a majority for an election timeout.
    /// Callbacks run on a dedicated thread, and their exceptions are logged.
    /// </summary>
    public CancellationToken Lost { get; } = lost;
}
