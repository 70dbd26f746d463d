// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Manager.Internal;
using Swarm.Manager.Tests.Orchestration.Support;
using Swarm.Store;

namespace Swarm.Manager.Tests.Claims;

public sealed class ClaimRecordTests : IAsyncDisposable
{
    private const string Queue = "queue/mail";

    private readonly World _world = new();

    public ValueTask DisposeAsync() => _world.DisposeAsync();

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
            Crashes = new() { Deaths = 1, LostLeaseIds = { "lost" } },
        };
        _world.Do(tx => ClaimRecords.Write(tx, ClaimRecords.ClaimKind, "job", job));

        Claim saved = ClaimRecords.ReadClaim(new ClaimFeature().ToBackup(_world.View.Get<Resource>("job")!))!;

        Assert.Empty(saved.Crashes.LostLeaseIds);
        Assert.Equal(job.Crashes.Deaths, saved.Crashes.Deaths);
    }

    [Fact]
    public void RateUse_StartTimeWasRoundedDown_StillCountsForAFullPeriod()
    {
        DateTimeOffset started = _world.Time.GetUtcNow().AddMicroseconds(999);
        var use = new RateUse
        {
            Work = Queue,
            PeriodMs = 1_000,
            Count = 1,
            SinceMs = started.ToUnixTimeMilliseconds(),
        };
        _world.Do(tx => ClaimRecords.Write(tx, "rate", use));
        var index = new ClaimIndex(new KeySpreading());

        index.Initialize(_world.View);
        Assert.True(index.TryLoadClaims(_world.View, new ControllerTime { Now = started, Since = started.AddHours(-1) }));

        Assert.InRange(index.Records["rate"].Due!.Value, started.AddSeconds(1), started.AddMilliseconds(1_001));
    }
}
