// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Raft.Internal;

/// <summary>
/// Calculates the decisions of a majority of voters. A joint configuration needs a majority of each half (paper §5.2, §5.3, §6).
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class Majority
{
    private const int OnStack = 16;

    /// <summary>Gets the highest index that a majority of both halves has reached. A half without voters sets no limit.</summary>
    internal static ulong Reached(ConfState configuration, Func<ulong, ulong> reached) =>
        Math.Min(Reached(configuration.Incoming, reached), Reached(configuration.Outgoing, reached));

    /// <summary>Gets the result of a vote from the vote of each voter; null for a voter that did not respond.</summary>
    public static VoteResult Vote(ConfState configuration, Func<ulong, bool?> said)
    {
        VoteResult incoming = Vote(configuration.Incoming, said);
        VoteResult outgoing = Vote(configuration.Outgoing, said);
        if (incoming == VoteResult.Lost || outgoing == VoteResult.Lost)
        {
            return VoteResult.Lost;
        }

        if (incoming == VoteResult.Won && outgoing == VoteResult.Won)
        {
            return VoteResult.Won;
        }

        return VoteResult.Pending;
    }

    private static ulong Reached(ReadOnlySpan<ulong> voters, Func<ulong, ulong> reached)
    {
        if (voters.IsEmpty)
        {
            return ulong.MaxValue;
        }

        Span<ulong> sorted = voters.Length <= OnStack ? stackalloc ulong[voters.Length] : new ulong[voters.Length];
        for (int i = 0; i < voters.Length; i++)
        {
            sorted[i] = reached(voters[i]);
        }

        sorted.Sort();

        // This value has n/2 + 1 of the n sorted values at or above it.
        return sorted[voters.Length - ((voters.Length / 2) + 1)];
    }

    private static VoteResult Vote(ReadOnlySpan<ulong> voters, Func<ulong, bool?> said)
    {
        if (voters.IsEmpty)
        {
            return VoteResult.Won;
        }

        int yes = 0,
            open = 0;
        foreach (ulong id in voters)
        {
            bool? answer = said(id);
            yes += answer == true ? 1 : 0;
            open += answer is null ? 1 : 0;
        }

        int needed = (voters.Length / 2) + 1;
        if (yes >= needed)
        {
            return VoteResult.Won;
        }

        return yes + open >= needed ? VoteResult.Pending : VoteResult.Lost;
    }
}
