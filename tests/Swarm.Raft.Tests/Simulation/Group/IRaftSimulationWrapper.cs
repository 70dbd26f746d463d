// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Simulation;

/// <summary>
/// Adds errors to the members of a <see cref="RaftSimulation"/>, to test whether the simulation detects them. By default, the methods
/// change nothing. Use each wrapper for one simulation only.
/// </summary>
internal interface IRaftSimulationWrapper
{
    /// <summary>Can replace the storage of a member.</summary>
    /// <param name="member">The id of the member.</param>
    /// <param name="storage">The original storage.</param>
    /// <returns>The storage that the member uses.</returns>
    IRaftStorage Storage(ulong member, IRaftStorage storage) => storage;

    /// <summary>Can change the state with which a member starts.</summary>
    /// <param name="member">The id of the member.</param>
    /// <param name="state">The state from the disk.</param>
    /// <returns>The state that the member uses.</returns>
    RaftInitialState Recovered(ulong member, RaftInitialState state) => state;

    /// <summary>Can change a message before it is sent.</summary>
    /// <param name="member">The id of the sender.</param>
    /// <param name="message">The original message.</param>
    /// <returns>The message to send.</returns>
    RaftMessage Sending(ulong member, RaftMessage message) => message;

    /// <summary>Can change a message before it is received.</summary>
    /// <param name="member">The id of the receiver.</param>
    /// <param name="message">The original message.</param>
    /// <returns>The message that the member receives.</returns>
    RaftMessage Receiving(ulong member, RaftMessage message) => message;

    /// <summary>Can send additional messages after a member received a message.</summary>
    /// <param name="member">The id of the receiver, which sends the additional messages.</param>
    /// <param name="message">The received message.</param>
    IReadOnlyList<RaftMessage> GetAdditionalMessages(ulong member, RaftMessage message) => [];

    /// <summary>Can replace the barrier before a read.</summary>
    /// <param name="node">The member that executes the read.</param>
    /// <returns>A task that ends when the state of the member can be read.</returns>
    Task ReadBarrierAsync(RaftNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        return node.ReadBarrierAsync();
    }

    /// <summary>Can select the id of a new member.</summary>
    /// <param name="fresh">An id that was never used.</param>
    /// <param name="removed">The ids of removed members, oldest first.</param>
    /// <returns>The id of the new member.</returns>
    ulong NewMember(ulong fresh, IReadOnlyList<ulong> removed) => fresh;
}
