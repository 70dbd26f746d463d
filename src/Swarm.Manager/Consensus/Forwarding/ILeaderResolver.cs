// SPDX-License-Identifier: Apache-2.0
using Swarm.Rpc;

namespace Swarm.Manager;

/// <summary>Provides this manager's view of the current leader. Thread-safe.</summary>
internal interface ILeaderResolver
{
    /// <summary>Raised on an arbitrary thread after <see cref="Current"/> changes. Handlers must return immediately.</summary>
    event EventHandler? Changed;

    LeaderState Current { get; }
}

/// <summary>A manager's view of the current leader.</summary>
/// <param name="LeadingTerm">This manager's leadership term, or 0 if it is not the leader.</param>
/// <param name="Leader">The remote leader, or null if this manager is the leader or no leader is known.</param>
/// <param name="IsCatchingUp">
/// True if this manager has been elected but can't act as leader until it has applied all earlier entries.
/// </param>
internal readonly record struct LeaderState(ulong LeadingTerm, ManagerPeer? Leader = null, bool IsCatchingUp = false)
{
    /// <summary>True if this manager is the leader.</summary>
    public bool IsLeading => LeadingTerm != 0;
}
