// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Hosting.Tests.Leases;

/// <summary>Tests when leader-only work starts and stops.</summary>
public sealed class LeaseMachineTests
{
    private static readonly DateTimeOffset Begin = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly LeaseTimes Times = LeaseTimes.Default;
    private readonly LeaseMachine _machine = new(["a"], Times);
    private DateTimeOffset _now = Begin;

    [Fact]
    public void Granted_StartsWithTheTerm_AndRenews()
    {
        Assert.Equal(["a"], Call(Step(new LeaseInput.Ticked())).Names);

        Assert.Equal([new LeaseOutput.Start("a", 7)], Respond(7));
        _now += Times.RenewInterval;

        Assert.Equal(["a"], Call(Step(new LeaseInput.Ticked())).Names);
        Assert.Empty(Respond(7));
    }

    [Fact]
    public void NotGranted_DoesNotStart_AndTriesAgain()
    {
        Step(new LeaseInput.Ticked());

        Assert.Empty(Respond(null));
        Assert.Equal(Begin + LeaseTimes.WaitInterval, _machine.NextDue);
    }

    [Theory]
    [InlineData(1.25, 1.25)]
    [InlineData(5.5, 3)]
    public void NotGranted_LeaseOfTheOtherHolderEndsSoon_TriesAgainAtItsEnd(double freeAfter, double expected)
    {
        Step(new LeaseInput.Ticked());

        Step(new LeaseInput.Responded([], TimeSpan.FromSeconds(freeAfter)));

        Assert.Equal(Begin.AddSeconds(expected), _machine.NextDue);
    }

    [Fact]
    public void NoResponse_StopsBeforeTheLeaseEnds_CountedFromTheLastRequestThatSucceeded()
    {
        StartWork();
        DateTimeOffset stopped = RunWithoutResponses<LeaseOutput.Stop>();
        DateTimeOffset overdue = RunWithoutResponses<LeaseOutput.ReportOverdue>();

        Assert.Equal((Begin + Times.StopAfter, Begin + Times.EndAfter), (stopped, overdue));
        Assert.True(overdue < Begin + Times.Duration);
    }

    [Fact]
    public void ProcessWasPaused_TheWorkHasItsUsualTimeToStop()
    {
        StartWork();
        _now += TimeSpan.FromMinutes(1);
        DateTimeOffset continued = _now;

        IReadOnlyList<LeaseOutput> outputs = Step(new LeaseInput.Ticked());

        Assert.Single(outputs.OfType<LeaseOutput.Stop>());
        Assert.Empty(outputs.OfType<LeaseOutput.ReportOverdue>());
        Assert.Equal(continued + Times.EndAfter - Times.StopAfter, RunWithoutResponses<LeaseOutput.ReportOverdue>());
    }

    [Fact]
    public void LateResponse_DoesNotStartWork()
    {
        Step(new LeaseInput.Ticked());
        _now += Times.StopAfter;

        Assert.DoesNotContain(Respond(7), static output => output is LeaseOutput.Start);
    }

    [Fact]
    public void WorkThatStops_KeepsItsLeaseUntilItHasEnded_ThenStartsInANewTerm()
    {
        StartWork();
        RunWithoutResponses<LeaseOutput.Stop>();
        _now += LeaseTimes.RetryDelay;
        Assert.Equal(["a"], Call(Step(new LeaseInput.Ticked())).Names);
        Assert.Empty(Respond(7));

        LeaseOutput.Call call = Call(Step(new LeaseInput.WorkEnded("a", HasFailed: false)));

        Assert.Equal(["a"], call.Names);
        Assert.Equal([Held(7)], call.Released);
        Assert.Equal([new LeaseOutput.Start("a", 8)], Respond(8));
    }

    [Fact]
    public void WorkThatFails_ReleasesItsLease_AndWaitsBeforeTheNextAttempt()
    {
        StartWork();

        LeaseOutput.Call call = Call(Step(new LeaseInput.WorkEnded("a", HasFailed: true)));

        Assert.Empty(call.Names);
        Assert.Equal([Held(7)], call.Released);
        Respond(null);
        Assert.Equal(Begin + SwarmDefaults.RestartDelay, _machine.NextDue);
    }

    [Fact]
    public void WorkThatReturns_KeepsItsLease_AndDoesNotRunAgain()
    {
        StartWork();

        LeaseOutput.Call call = Call(Step(new LeaseInput.WorkEnded("a", HasFailed: false)));

        Assert.Equal(["a"], call.Names);
        Assert.Empty(call.Released);
        Assert.Empty(Respond(7));
    }

    [Fact]
    public void Move_StopsTheWork_AndRenewsTheLeaseUntilTheWorkHasEnded()
    {
        StartWork();
        _now = _machine.NextDue!.Value;
        Assert.Equal(["a"], Call(Step(new LeaseInput.Ticked())).Movable);
        Assert.Equal([new LeaseOutput.Stop("a", IsShutdown: false, IsMove: true)], Step(new LeaseInput.Responded([Held(7)], Move: "a")));

        _now = _machine.NextDue!.Value;
        LeaseOutput.Call call = Call(Step(new LeaseInput.Ticked()));
        Assert.Equal(["a"], call.Names);
        Assert.Empty(call.Released);
        Assert.Empty(Step(new LeaseInput.Responded([Held(7)], Move: "a")));

        Assert.Equal([Held(7)], Call(Step(new LeaseInput.WorkEnded("a", HasFailed: false))).Released);
    }

    [Fact]
    public void Move_WorkHasReturned_KeepsTheLease()
    {
        StartWork();

        Assert.Empty(Call(Step(new LeaseInput.WorkEnded("a", HasFailed: false))).Movable);
        Assert.Empty(Step(new LeaseInput.Responded([Held(7)], Move: "a")));
    }

    [Fact]
    public void LeaseOfAnotherNode_StopsTheWork()
    {
        StartWork();
        _now += Times.RenewInterval;
        Step(new LeaseInput.Ticked());

        Assert.Equal([new LeaseOutput.Stop("a", IsShutdown: false)], Respond(null));
    }

    [Fact]
    public void LeaseOfANewTerm_StopsTheWorkOfTheOldTerm()
    {
        StartWork();
        _now += Times.RenewInterval;
        Step(new LeaseInput.Ticked());

        // Another node may have had the lease in the meantime.
        Assert.Equal([new LeaseOutput.Stop("a", IsShutdown: false)], Respond(9));
    }

    [Fact]
    public void SameTermAgain_IsReleased_AndTheWorkStartsInANewTerm()
    {
        StartWork();
        Step(new LeaseInput.WorkEnded("a", HasFailed: false));
        Respond(null);
        _now += LeaseTimes.WaitInterval;
        Step(new LeaseInput.Ticked());

        // A new leader does not know that the lease was lost.
        Assert.Equal([Held(7)], Call(Respond(7)).Released);
        Assert.Equal([new LeaseOutput.Start("a", 8)], Respond(8));
    }

    [Fact]
    public void Shutdown_StopsTheWork_ReleasesItsLease_AndEnds()
    {
        StartWork();

        Assert.Contains(new LeaseOutput.Stop("a", IsShutdown: true), Step(new LeaseInput.Stopped()));
        Respond(7);
        Assert.False(_machine.HasEnded);
        Assert.Equal([Held(7)], Call(Step(new LeaseInput.WorkEnded("a", HasFailed: false))).Released);
        Respond(null);

        Assert.True(_machine.HasEnded);
        Assert.Null(_machine.NextDue);
    }

    [Fact]
    public void Shutdown_WithoutResponse_Ends()
    {
        StartWork();
        Step(new LeaseInput.Stopped());
        Step(new LeaseInput.CallFailed());
        Step(new LeaseInput.WorkEnded("a", HasFailed: false));

        Step(new LeaseInput.CallFailed());

        Assert.True(_machine.HasEnded);
    }

    private static LeaseOutput.Call Call(IReadOnlyList<LeaseOutput> outputs) => Assert.Single(outputs.OfType<LeaseOutput.Call>());

    private static HeldLease Held(long term) => new() { Name = "a", Term = term };

    private IReadOnlyList<LeaseOutput> Step(LeaseInput input) => _machine.Step(input, _now);

    private IReadOnlyList<LeaseOutput> Respond(long? term) => Step(new LeaseInput.Responded(term is { } held ? [Held(held)] : []));

    private void StartWork()
    {
        Step(new LeaseInput.Ticked());
        Assert.Single(Respond(7).OfType<LeaseOutput.Start>());
    }

    // Lets all requests fail immediately until an output appears. Returns its time.
    private DateTimeOffset RunWithoutResponses<T>()
        where T : LeaseOutput
    {
        while (true)
        {
            _now = _machine.NextDue!.Value;
            IReadOnlyList<LeaseOutput> outputs = Step(new LeaseInput.Ticked());
            if (outputs.OfType<LeaseOutput.Call>().Any())
            {
                Step(new LeaseInput.CallFailed());
            }

            if (outputs.OfType<T>().Any())
            {
                return _now;
            }
        }
    }
}
