// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Jobs.Tests;

/// <summary>Tests when stuck reports cost a host its lease.</summary>
public sealed class StallMachineTests
{
    private static readonly HostProgress Stuck = new(StreamIndex: 0, StreamMessages: 0, HasReports: true, ReportResponses: 0);
    private static readonly RenewLeaseResponse Renewed = new() { IsValid = true, Term = 1 };

    private readonly StallMachine _stalls = new(LeaseTimes.Default);
    private DateTimeOffset _now = DateTimeOffset.UnixEpoch;

    [Fact]
    public void ReportsAreStuck_TheHostGivesUp_AndStaysOutUntilTheyAreDelivered()
    {
        Assert.Equal(7, Enumerable.Range(0, 200).Single(_ => Renew(Renewed, Stuck)));
        Assert.True(_stalls.IsBackingOff);

        Renew(Renewed, Stuck with { HasReports = false });

        Assert.False(_stalls.IsBackingOff);
    }

    [Fact]
    public void LeaderIsBusy_OrChanges_OrReportsMoveSlowly_NoLeaseIsLost()
    {
        Assert.DoesNotContain(Enumerable.Range(0, 50), i => Renew(Renewed.WithIsBusy(i % 4 == 0), Stuck));
        Assert.DoesNotContain(Enumerable.Range(0, 50), i => Renew(Renewed.WithTerm((ulong)i / 5), Stuck));
        Assert.DoesNotContain(Enumerable.Range(0, 50), i => Renew(Renewed, Stuck with { ReportResponses = i / 5 }));
    }

    private bool Renew(RenewLeaseResponse response, HostProgress progress)
    {
        _now += LeaseTimes.Default.RenewInterval;
        return _stalls.OnRenewed(response, progress, _now);
    }
}
