// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Simulation;

/// <summary>
/// Injects bugs into the members of a <see cref="RaftSimulation"/> to verify that the simulation detects them. The default implementations
/// change nothing. Use each wrapper for one simulation only.
/// </summary>
internal interface IRaftSimulationWrapper
{
    /// <summary>Wraps or replaces a member's storage.</summary>
    IRaftStorage Storage(ulong member, IRaftStorage storage) => storage;

    /// <summary>Alters the state that a member recovers from disk at startup.</summary>
    RaftInitialState Recovered(ulong member, RaftInitialState state) => state;

    /// <summary>Alters a message before <paramref name="member"/> sends it.</summary>
    RaftMessage Sending(ulong member, RaftMessage message) => message;

    /// <summary>Alters a message before <paramref name="member"/> receives it.</summary>
    RaftMessage Receiving(ulong member, RaftMessage message) => message;

    /// <summary>Returns extra messages for <paramref name="member"/> to send after it receives <paramref name="message"/>.</summary>
    IReadOnlyList<RaftMessage> GetAdditionalMessages(ulong member, RaftMessage message) => [];

    /// <summary>Overrides the read barrier. The task completes when the member's state may be read.</summary>
    Task ReadBarrierAsync(RaftNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        return node.ReadBarrierAsync();
    }

    /// <summary>Chooses the ID of a new member.</summary>
    /// <param name="fresh">An ID that has never been used.</param>
    /// <param name="removed">The IDs of removed members, oldest first.</param>
    ulong NewMember(ulong fresh, IReadOnlyList<ulong> removed) => fresh;
}
