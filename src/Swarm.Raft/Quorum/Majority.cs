// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>Computes quorum decisions. A joint configuration needs a majority in each half (paper §5.2, §5.3, §6).</summary>
internal static class Majority
{
    private const int MaxStackAllocCount = 16;

    /// <summary>Returns the highest index reached by a majority in each half. An empty half is ignored.</summary>
    internal static ulong Reached(ConfState configuration, Func<ulong, ulong> reached) =>
        Math.Min(Reached(configuration.Incoming, reached), Reached(configuration.Outgoing, reached));

    /// <summary>Tallies a vote. The callback returns each voter's answer, or null if it has not responded.</summary>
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

        Span<ulong> sorted = voters.Length <= MaxStackAllocCount ? stackalloc ulong[voters.Length] : new ulong[voters.Length];
        for (int i = 0; i < voters.Length; i++)
        {
            sorted[i] = reached(voters[i]);
        }

        sorted.Sort();

        // At least n/2 + 1 of the n values are greater than or equal to this one.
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
