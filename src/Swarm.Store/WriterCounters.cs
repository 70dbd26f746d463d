// SPDX-License-Identifier: Apache-2.0
using System.Collections.ObjectModel;

namespace Swarm.Store;

/// <summary>An immutable snapshot of a writer's cumulative counters.</summary>
internal sealed record WriterCounters
{
    /// <summary>Gets the number of turns in which commands or controllers ran.</summary>
    public long Turns { get; init; }

    /// <summary>Gets the number of commands that ran successfully. Their writes may not be committed yet.</summary>
    public long CommandsAccepted { get; init; }

    /// <summary>Gets the number of commands that ran and were rejected.</summary>
    public long CommandsRejected { get; init; }

    /// <summary>Gets the number of proposed entries.</summary>
    public long EntriesProposed { get; init; }

    /// <summary>Gets the number of committed entries, including those proposed by other leaders.</summary>
    public long EntriesCommitted { get; init; }

    /// <summary>
    /// Gets the number of committed entries that were ignored because they violated a store constraint. This should be 0.
    /// </summary>
    public long EntriesRejected { get; init; }

    /// <summary>
    /// Gets the number of unexpected errors, such as rejected entries, oversized transactions and controller failures, plus warnings such
    /// as address exhaustion. This should be 0; see the logs for details.
    /// </summary>
    public long Errors { get; init; }

    /// <summary>Gets the number of changes that commands made.</summary>
    public long CommandWrites { get; init; }

    /// <summary>Gets the number of changes made by each controller, keyed by controller name.</summary>
    public IReadOnlyDictionary<string, long> ControllerWrites { get; init; } = ReadOnlyDictionary<string, long>.Empty;

    /// <summary>
    /// Gets whether the writer has nothing queued or in flight, and won't write until a command arrives or a timer fires.
    /// </summary>
    public bool IsIdle { get; init; }
}
