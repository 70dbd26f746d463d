// SPDX-License-Identifier: Apache-2.0
using Swarm.Rpc;

namespace Swarm.Manager;

/// <summary>Finds the current leader, as far as this manager knows it. Thread-safe.</summary>
internal interface ILeaderResolver
{
    /// <summary>Raised after <see cref="Current"/> changed. Runs on any thread. Handlers must return immediately.</summary>
    event EventHandler? Changed;

    LeaderState Current { get; }
}

/// <summary>The leader that one manager knows.</summary>
/// <param name="LeadingTerm">The leadership term of this manager. 0 if this manager is not the leader.</param>
/// <param name="Leader">The leader, if it is another manager. Null if this manager is the leader, or if no leader is known.</param>
/// <param name="IsCatchingUp">True if this manager was elected but has not applied all earlier entries yet, so that it cannot work as the
/// leader.</param>
internal readonly record struct LeaderState(ulong LeadingTerm, ManagerPeer? Leader = null, bool IsCatchingUp = false)
{
    /// <summary>True if this manager is the leader.</summary>
    public bool IsLeading => LeadingTerm != 0;
}
