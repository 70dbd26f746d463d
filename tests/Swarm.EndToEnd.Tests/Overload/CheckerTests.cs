// SPDX-License-Identifier: Apache-2.0
using Swarm.Overload.Host;

namespace Swarm.EndToEnd.Tests.Overload;

/// <summary>Uses small histories to verify that the checker detects each kind of violation.</summary>
[Level(TestLevel.Fast)]
public sealed class CheckerTests
{
    private const string Key = "key/1";

    [Theory]
    [InlineData(nameof(EventKind.Cancel))]
    [InlineData(nameof(EventKind.Succeed))]
    [InlineData(nameof(EventKind.Abort))]
    [InlineData(nameof(EventKind.Exit))]
    public void Safety_SuccessorStartsBeforeTheOldHoldStops_FindsTwoOwners(string stop)
    {
        History StopAt(double time) =>
            Of(Start(1, host: 0, token: 1), new(time, 0, Enum.Parse<EventKind>(stop), Key, 1), Start(3, host: 1, token: 2));

        AssertFinds(Checker.Safety(StopAt(2)));
        AssertFinds(Checker.Safety(StopAt(4)), Violation.TwoOwners);
    }

    [Theory]
    [InlineData(0, 5, 11, false, false)] // The successor starts during the pause.
    [InlineData(0, 10.5, 11, false, false)] // It starts while the old host wakes up.
    [InlineData(0, 5, 20, false, true)] // The old host cancels late.
    [InlineData(0, 15, 20, true, false)] // The pause was long ago.
    [InlineData(0, 1.5, 11, true, false)] // The pause came later.
    [InlineData(2, 5, 11, true, false)] // Another host was paused.
    public void Safety_TwoOwnersNearAPause_AcceptsOnlyThoseThatItExplains(
        int paused,
        double successor,
        double cancel,
        bool isUnsafe,
        bool isLate
    )
    {
        History history = Of(
            Start(1, host: 0, token: 1),
            new(2, paused, EventKind.Pause),
            new(10, paused, EventKind.Resume),
            Start(successor, host: 1, token: 2),
            new(cancel, 0, EventKind.Cancel, Key, 1)
        );

        Assert.Equal((isUnsafe, isLate), (Checker.Safety(history).Any(), Checker.TwoOwnersAfterPause(history).Any()));
    }

    [Fact]
    public void Safety_LowerTokenStartsLater_FindsItUnlessItIsCanceled()
    {
        LabEvent[] events = [Start(1, host: 0, token: 2), new(2, 0, EventKind.Abort, Key, 2), Start(3, host: 1, token: 1)];

        AssertFinds(Checker.Safety(Of(events)), Violation.TokenWentBack);
        AssertFinds(Checker.Safety(Of([.. events, new(3, 1, EventKind.Cancel, Key, 1)])));
    }

    [Fact]
    public void Safety_TokenStartsTwice_FindsIt() =>
        AssertFinds(
            Checker.Safety(Of(Start(1, host: 0, token: 1), new(2, 0, EventKind.Abort, Key, 1), Start(3, host: 1, token: 1))),
            Violation.TokenReused
        );

    [Fact]
    public void Safety_RequestsStartInTheWrongOrder_FindsItOnlyInOneGroup()
    {
        var second = new LabEvent(1, 0, EventKind.Start, "quick/2", Number: 1, Value: 2, Text: "a");
        var first = new LabEvent(2, 0, EventKind.Start, "quick/1", Number: 2, Value: 1, Text: "a");

        AssertFinds(Checker.Safety(Of(second, first)), Violation.GroupOrder);
        AssertFinds(Checker.Safety(Of(second, first with { Text = "b" })));
    }

    [Fact]
    public void Safety_SuccessorReadsAnOldCheckpoint_FindsIt()
    {
        LabEvent[] events = [Start(1, host: 0, token: 1), new(2, 0, EventKind.Checkpoint, Key, 1, Value: 7), new(3, 0, EventKind.Exit)];

        AssertFinds(Checker.Safety(Of([.. events, Start(4, host: 1, token: 2) with { Value = 6 }])), Violation.CheckpointLost);
        AssertFinds(Checker.Safety(Of([.. events, Start(4, host: 1, token: 2) with { Value = 7 }])));
    }

    [Fact]
    public void Safety_AcknowledgedRequestDoesNotSucceed_FindsIt()
    {
        LabEvent[] events = [new(1, 0, EventKind.Enqueued, "quick/1"), new(2, 1, EventKind.Start, "quick/1", 1)];

        AssertFinds(Checker.Safety(Of([.. events, new(3, 1, EventKind.Abort, "quick/1", 1)])), Violation.RequestLost);
        AssertFinds(Checker.Safety(Of([.. events, new(3, 1, EventKind.Succeed, "quick/1", 1)])));
    }

    [Fact]
    public void Disturbances_BeforeAndAfterTheFault_FindsOnlyTheLaterOnes()
    {
        LabEvent[] events = [LeaseLost(2, host: 0), new(3, 1, EventKind.Leader, Number: 2), Start(4, host: 1, token: 1)];

        AssertFinds(Checker.Disturbances(Of([.. events, new(5, 0, EventKind.Fault)])));
        AssertFinds(
            Checker.Disturbances(Of([.. events, new(1, 0, EventKind.Fault)])),
            Violation.LeaseLost,
            Violation.Election,
            Violation.KeyRestarted
        );
    }

    [Fact]
    public void LostLeases_OfSeveralHosts_AreCountedForEachHost()
    {
        History history = Of(LeaseLost(1, host: 0), LeaseLost(2, host: 1), LeaseLost(3, host: 1));

        AssertFinds(Checker.SecondLostLeases(history), Violation.LeaseLost);
        AssertFinds(Checker.LostLeasesOfOthers(history, host: 1), Violation.LeaseLost);
        AssertFinds(Checker.LostLeasesOfOthers(history, host: 1, after: 2));
    }

    [Fact]
    public void UnchangedLeader_NoOtherHostHasAHigherTerm_FindsIt()
    {
        History history = Of(new(1, 0, EventKind.Leader, Number: 1), new(2, 1, EventKind.Leader, Number: 2));

        AssertFinds(Checker.UnchangedLeader(history, oldLeader: 0));
        AssertFinds(Checker.UnchangedLeader(history, oldLeader: 1), Violation.NoNewLeader);
    }

    [Fact]
    public void Stall_OnlyOlderRequestsSucceed_FindsIt()
    {
        History history = Of(new(2, 0, EventKind.Enqueued, "quick/1"), new(4, 0, EventKind.Succeed, "quick/1", 1));

        AssertFinds(Checker.Standstill(history, after: 1));
        AssertFinds(Checker.Standstill(history, after: 3), Violation.NoProgress);
    }

    [Fact]
    public void RepeatedJobs_JobStartsAgain_FindsItOnlyAfterASuccessOnTheGivenHosts()
    {
        static History After(EventKind end) =>
            Of(new(1, 0, EventKind.Start, "quick/1", 1), new(2, 0, end, "quick/1", 1), new(3, 1, EventKind.Start, "quick/1", 2));

        AssertFinds(Checker.RepeatedJobs(After(EventKind.Succeed), 0), Violation.JobRepeated);
        AssertFinds(Checker.RepeatedJobs(After(EventKind.Succeed), 1));
        AssertFinds(Checker.RepeatedJobs(After(EventKind.Abort), 0));
    }

    [Fact]
    public void StalledJobs_OldJobHasNotSucceeded_FindsIt()
    {
        History history = Of(
            new(1, 0, EventKind.Enqueued, "quick/1"),
            new(2, 0, EventKind.Succeed, "quick/1"),
            new(4, 0, EventKind.Enqueued, "quick/2")
        );

        AssertFinds(Checker.StalledJobs(history, before: 3));
        AssertFinds(Checker.StalledJobs(history, before: 5), Violation.JobStalled);
    }

    [Fact]
    public void StalledLocks_OneHostGetsNoTurn_FindsIt()
    {
        History history = Of(new(2, 0, EventKind.Start, "turn/lock", 1), new(4, 1, EventKind.Start, "turn/lock", 2));

        AssertFinds(Checker.StalledLocks(history, after: 1, 0, 1));
        AssertFinds(Checker.StalledLocks(history, after: 3, 0, 1), Violation.LockStalled);
    }

    [Fact]
    public void StrandedKeys_KeyRunsOnTheSickHostOrNowhere_FindsIt()
    {
        LabEvent start = Start(1, host: 0, token: 1);

        AssertFinds(Checker.StrandedKeys(Of(start), sick: 1));
        AssertFinds(Checker.StrandedKeys(Of(start), sick: 0), Violation.KeyStranded);
        AssertFinds(Checker.StrandedKeys(Of(start, new(2, 0, EventKind.Exit)), sick: 1), Violation.KeyStranded);
    }

    [Fact]
    public void MissedBroadcasts_OneDirectionIsSilent_FindsIt()
    {
        History history = Of(new(2, 0, EventKind.Received, Number: 1), new(4, 1, EventKind.Received, Number: 0));

        AssertFinds(Checker.MissedBroadcasts(history, after: 1, 0, 1));
        AssertFinds(Checker.MissedBroadcasts(history, after: 3, 0, 1), Violation.BroadcastMissed);
    }

    private static LabEvent Start(double time, int host, long token) => new(time, host, EventKind.Start, Key, token);

    private static LabEvent LeaseLost(double time, int host) => new(time, host, EventKind.Log, "Swarm.Hosting", 42);

    private static History Of(params LabEvent[] events)
    {
        var history = new History();
        history.Add(events.Select(static e => LabEvent.Parse(e.ToLine().TrimEnd('\n'))));
        return history;
    }

    private static void AssertFinds(IEnumerable<Finding> findings, params Violation[] expected) =>
        Assert.Equal(expected, findings.Select(static finding => finding.Violation));
}
