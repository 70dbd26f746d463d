// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Store;

/// <summary>Receives events from the replicated log.</summary>
/// <remarks>
/// The proposer may call these methods on any thread, including from within <see cref="IProposer.Propose"/>. Only
/// <see cref="StoppedLeading"/> may be called concurrently with other calls. Implementations must not block or call back into the proposer.
/// </remarks>
public interface ILogListener
{
    /// <summary>Called when this manager becomes the leader.</summary>
    /// <param name="term">The Raft term, which is greater than any previous term.</param>
    /// <param name="lastIndex">
    /// The index of the last log entry. The writer does not write until the proposer has reported every entry up to this index.
    /// </param>
    void StartedLeading(ulong term, ulong lastIndex);

    /// <summary>Called when this manager loses leadership. Entries from the term may still be committed and reported later.</summary>
    /// <param name="term">The term that ended.</param>
    void StoppedLeading(ulong term);

    /// <summary>Called exactly once for each committed entry, in index order.</summary>
    /// <param name="index">The entry's index, one greater than the previous index.</param>
    /// <param name="term">The term in which the entry was proposed.</param>
    /// <param name="request">The store actions, or null for a non-store entry such as a membership change.</param>
    void EntryCommitted(ulong index, ulong term, InternalRaftRequest? request);

    /// <summary>Called when a snapshot replaces the log. Never called on the leader.</summary>
    /// <param name="state">The state as of the snapshot's last entry.</param>
    void SnapshotInstalled(StoreView state);

    /// <summary>Requests the state as of the last reported entry, so that the log can take a snapshot.</summary>
    /// <param name="callback">Called once with the state, on the writer's mailbox, unless the writer has stopped.</param>
    void SnapshotRequested(Action<StoreView> callback);
}
