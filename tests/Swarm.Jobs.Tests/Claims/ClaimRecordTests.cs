// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Jobs.Tests;

public sealed class ClaimRecordTests
{
    private const string Queue = "job/mail";

    // A restored cluster has none of these leases, so it could never clear the job of having crashed their hosts.
    [Theory]
    [InlineData(Claim.Types.State.Waiting)]
    [InlineData(Claim.Types.State.Running)]
    public void ToBackup_JobWithLostLeases_KeepsOnlyConfirmedCrashes(Claim.Types.State state)
    {
        var job = new Claim
        {
            Work = Queue,
            State = state,
            Job = new(),
            Crashes = new() { CrashCount = 1, LostLeaseIds = { "lost" } },
        };
        var stored = new Resource { Kind = ClaimRecords.ClaimKind, Payload = Any.Pack(job) };

        Claim saved = ClaimRecords.ReadClaim(new JobsFeature().Declared.ToBackup(stored))!;

        Assert.Empty(saved.Crashes.LostLeaseIds);
        Assert.Equal(job.Crashes.CrashCount, saved.Crashes.CrashCount);
    }

    [Fact]
    public void RateUse_StartTimeWasRoundedDown_StillCountsForAFullPeriod()
    {
        using ClaimWorld world = new ClaimWorld().Start(hosts: 1);
        DateTimeOffset started = DateTimeOffset
            .FromUnixTimeSeconds(world.Leader.Host.Time.GetUtcNow().ToUnixTimeSeconds() + 1)
            .AddMicroseconds(999);
        var use = new RateUse
        {
            Work = Queue,
            PeriodMs = 1_000,
            Count = 1,
            SinceMs = started.ToUnixTimeMilliseconds(),
        };
        world.Call(0, c => c.Node.Manager!.Writer.SubmitAsync("rate", tx => ClaimRecords.Write(tx, "rate", use)));
        var index = new ClaimIndex(new KeyRebalancer());

        index.Initialize(world.State);
        Assert.True(index.TryLoadClaims(world.State, new ControllerTime { Now = started, Since = started.AddHours(-1) }));

        Assert.InRange(index.Records["rate"].Due!.Value, started.AddSeconds(1), started.AddMilliseconds(1_001));
    }
}
