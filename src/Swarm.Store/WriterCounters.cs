// SPDX-License-Identifier: Apache-2.0
using System.Collections.ObjectModel;
using System.ComponentModel;

namespace Swarm.Store.Internal;

/// <summary>The counters of a writer since its creation. Immutable.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record WriterCounters
{
    /// <summary>Gets the number of turns in which commands or controllers ran.</summary>
    public long Turns { get; internal init; }

    /// <summary>Gets the number of commands that succeeded on Head. Their writes may not be committed yet.</summary>
    public long CommandsAccepted { get; internal init; }

    /// <summary>Gets the number of commands that were rejected on Head.</summary>
    public long CommandsRejected { get; internal init; }

    /// <summary>Gets the number of proposed entries.</summary>
    public long EntriesProposed { get; internal init; }

    /// <summary>Gets the number of committed entries, including the entries of other leaders.</summary>
    public long EntriesCommitted { get; internal init; }

    /// <summary>Gets the number of committed entries without effect, because they broke a rule of the store. Should be 0.</summary>
    public long EntriesRejected { get; internal init; }

    /// <summary>
    /// Gets the number of errors that should never occur, such as entries without effect, transactions that are too large, and failed
    /// controllers. Should be 0. Warnings also count, for example for a network without free addresses. The log contains the details.
    /// </summary>
    public long Errors { get; internal init; }

    /// <summary>Gets the number of changes that commands made.</summary>
    public long CommandWrites { get; internal init; }

    /// <summary>Gets the number of changes that each controller made, by the name of the controller.</summary>
    public IReadOnlyDictionary<string, long> ControllerWrites { get; internal init; } = ReadOnlyDictionary<string, long>.Empty;

    /// <summary>Gets whether the writer is idle: nothing is queued or in flight. Only a new command or a timer can cause writes.</summary>
    public bool IsIdle { get; internal init; }
}
