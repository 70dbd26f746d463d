// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Jobs.Tests;

public sealed class CrashPolicyTests
{
    // The guarantees document one set of numbers for jobs, keys and replicas.
    [Theory]
    [InlineData(1u, 0u, 0)]
    [InlineData(1u, 4u, 1)]
    [InlineData(2u, 1u, 599_999)]
    [InlineData(9u, 5u, 600_000)]
    public void Thresholds_MatchThoseOfReplicas(uint quarantines, uint doublings, int nowMs)
    {
        var replica = new ReplicaCrashes(SuspectPhase.Quarantined, CrashPolicy.IsolateAfter + quarantines, doublings, 0, "", "");

        Assert.Equal(replica.Quarantine, CrashPolicy.GetQuarantine(quarantines, doublings));
        Assert.Equal(replica.Probation, CrashPolicy.GetProbation(doublings));
        Assert.Equal(replica.ExtendProbation(nowMs), CrashPolicy.ExtendProbation(doublings, 0, nowMs));
    }
}
