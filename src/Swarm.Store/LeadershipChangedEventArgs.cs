// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Store;

/// <summary>Provides data for the event raised when this manager gains or loses leadership.</summary>
/// <param name="term">The leadership term.</param>
/// <param name="isLeading">True if the manager gained leadership, or false if it lost it.</param>
public sealed class LeadershipChangedEventArgs(ulong term, bool isLeading) : EventArgs
{
    /// <summary>Gets the leadership term.</summary>
    public ulong LeadingTerm { get; } = term;

    /// <summary>Gets whether the manager is now the leader.</summary>
    public bool IsLeading { get; } = isLeading;
}
