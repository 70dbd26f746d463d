// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Core.Tests;

public sealed class CrashPolicyTests
{
    // The guarantees document these numbers.
    [Theory]
    [InlineData(1u, 0u, 15, 15)]
    [InlineData(1u, 4u, 2, 240)]
    [InlineData(2u, 1u, 30, 30)]
    [InlineData(9u, 5u, 24 * 60, 240)]
    public void Durations_MatchTheGuarantees(uint quarantines, uint doublings, int quarantineMinutes, int probationSeconds)
    {
        var replica = new ReplicaCrashes(SuspectPhase.Quarantined, CrashPolicy.IsolateAfter + quarantines, doublings, 0, "", "");

        Assert.Equal(TimeSpan.FromMinutes(quarantineMinutes), CrashPolicy.GetQuarantine(quarantines, doublings));
        Assert.Equal(TimeSpan.FromMinutes(quarantineMinutes), replica.Quarantine);
        Assert.Equal(TimeSpan.FromSeconds(probationSeconds), CrashPolicy.GetProbation(doublings));
    }

    [Theory]
    [InlineData(1u, 599_999, 2u)]
    [InlineData(4u, 1, 4u)]
    [InlineData(1u, 600_000, 0u)]
    public void ExtendProbation_DoublesOnlyAfterARecentCrash(uint doublings, long nowMs, uint expected) =>
        Assert.Equal(expected, CrashPolicy.ExtendProbation(doublings, lastCrashMs: 0, nowMs));
}
