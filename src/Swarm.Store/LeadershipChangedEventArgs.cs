// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Store;

/// <summary>The data of the event that this manager started or stopped leading.</summary>
/// <param name="term">The number of the leadership term.</param>
/// <param name="isLeading">True if the manager started leading. False if it stopped.</param>
public sealed class LeadershipChangedEventArgs(ulong term, bool isLeading) : EventArgs
{
    /// <summary>Gets the number of the leadership term.</summary>
    public ulong LeadingTerm { get; } = term;

    /// <summary>Gets whether the manager started leading (true) or stopped (false).</summary>
    public bool IsLeading { get; } = isLeading;
}
