// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Store;

/// <summary>Appends entries to the managers' replicated log and reports log events.</summary>
/// <remarks>The writer calls these methods one at a time from its mailbox. The proposer reports events in log order.</remarks>
public interface IProposer
{
    /// <summary>Starts reporting events. Called once, before any other method.</summary>
    /// <param name="listener">Receives the events.</param>
    void Start(ILogListener listener);

    /// <summary>Appends an entry after all previously proposed entries. Must not block.</summary>
    /// <remarks>
    /// The entry must be appended at exactly <see cref="StoreProposal.Index"/>. If that is not possible, the proposer drops it, steps down
    /// (<see cref="ILogListener.StoppedLeading"/>) and ignores the term's remaining proposals.
    /// </remarks>
    /// <param name="proposal">The entry.</param>
    void Propose(StoreProposal proposal);

    /// <summary>Gives up leadership when the writer cannot continue. This manager may become leader again, but not immediately.</summary>
    /// <param name="term">The term to end.</param>
    /// <param name="reason">A single-line reason, used for logging.</param>
    void StepDown(ulong term, string reason);
}
