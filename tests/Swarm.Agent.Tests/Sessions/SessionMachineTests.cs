// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Swarm.Agent.Sessions;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests.Sessions;

public sealed class SessionMachineTests
{
    private static readonly NodeDescription Description = new() { Hostname = "host-1" };

    private SessionMachine _machine;
    private DateTimeOffset _now = Samples.Start;

    public SessionMachineTests() => _machine = Make("a:1");

    [Fact]
    public void Step_Started_DescribesThenOpensThenDoesThePartsInOrder()
    {
        Assert.IsType<SessionOutput.ReadDescription>(Assert.Single(Step(new SessionInput.Started())));
        var open = Assert.IsType<SessionOutput.Open>(Assert.Single(Step(new SessionInput.Described(Description))));
        Assert.Equal(("a:1", "", Description), (open.Manager, open.SessionId, open.Description));

        IReadOnlyList<SessionOutput> outputs = Step(new SessionInput.MessageReceived(open.Epoch, Message("s1")));

        Assert.Collection(
            outputs,
            o => Assert.Equal("s1", Assert.IsType<SessionOutput.Opened>(o).SessionId),
            o => Assert.Equal("s1", Assert.IsType<SessionOutput.SendHeartbeat>(o).SessionId),
            o => Assert.IsType<SessionOutput.OpenSubscriptions>(o),
            o => Assert.Equal("s1", Assert.IsType<SessionOutput.OpenAssignments>(o).SessionId)
        );
        Assert.True(_machine.IsOpen);
    }

    [Fact]
    public void Step_NoFirstMessageWithinFiveSeconds_ClosesAndWaits()
    {
        int epoch = Opening();
        Assert.Equal(_now + TimeSpan.FromSeconds(5), _machine.NextDue);

        IReadOnlyList<SessionOutput> outputs = TickAt(TimeSpan.FromSeconds(5));

        Assert.Equal(epoch, Assert.IsType<SessionOutput.Close>(outputs[0]).Epoch);
        var lost = Assert.IsType<SessionOutput.Lost>(outputs[1]);
        Assert.Equal(StatusCode.DeadlineExceeded, lost.Status);
        Assert.Equal(_now + lost.Wait, _machine.NextDue);
    }

    [Fact]
    public void Step_ManagersAdded_EndsTheWaitForTheNextAttempt()
    {
        Opening();
        TickAt(TimeSpan.FromSeconds(5));

        Assert.IsType<SessionOutput.ReadDescription>(Assert.Single(Step(new SessionInput.ManagersAdded(["a:1"]))));
        Assert.Empty(Step(new SessionInput.ManagersAdded(["a:1"])));
    }

    [Fact]
    public void Step_ManagerReadyDuringTheWait_TriesThisManagerOnce()
    {
        Fail(Opening());

        Assert.IsType<SessionOutput.ReadDescription>(Assert.Single(Step(new SessionInput.ManagerReady("own:1"))));

        var open = Assert.IsType<SessionOutput.Open>(Assert.Single(Step(new SessionInput.Described(Description))));
        Assert.Equal("own:1", open.Manager);
        Fail(open.Epoch);
        Assert.Equal("a:1", NextOpen().Manager);
    }

    [Fact]
    public void Step_ManagerReadyWhileTheNodeIsDescribed_TriesThisManager()
    {
        Step(new SessionInput.Started());

        Assert.Empty(Step(new SessionInput.ManagerReady("own:1")));

        var open = Assert.IsType<SessionOutput.Open>(Assert.Single(Step(new SessionInput.Described(Description))));
        Assert.Equal("own:1", open.Manager);
    }

    [Fact]
    public void Step_ManagerReadyDuringAnAttemptThatFails_TriesThisManagerAfterTheFirstBackoff()
    {
        int epoch = Opening();
        for (int i = 0; i < 10; i++)
        {
            Fail(epoch);
            epoch = Opening(started: true);
        }

        Assert.Empty(Step(new SessionInput.ManagerReady("own:1")));

        Lost(epoch, out SessionOutput.Lost lost);
        Assert.InRange(lost.Wait, TimeSpan.Zero, SwarmAgentOptions.InitialBackoff);
        Assert.Equal("own:1", NextOpen().Manager);
    }

    [Fact]
    public void Step_ManagerReadyBeforeAndDuringASession_DoesNotSelectTheManagerOfTheNextSession()
    {
        int epoch = Opening();
        Step(new SessionInput.ManagerReady("own:1"));
        Step(new SessionInput.MessageReceived(epoch, Message("s1")));

        Assert.Empty(Step(new SessionInput.ManagerReady("own:1")));

        Fail(epoch);
        Assert.Equal("a:1", NextOpen().Manager);
    }

    [Fact]
    public void Step_HeartbeatAnswered_NextFollowsByThePeriodAnswered()
    {
        int epoch = Opened();
        Assert.Empty(Step(new SessionInput.HeartbeatAcknowledged(epoch, TimeSpan.FromSeconds(4.7))));
        Assert.Equal(_now + TimeSpan.FromSeconds(4.7), _machine.NextDue);
        Assert.IsType<SessionOutput.SendHeartbeat>(Assert.Single(TickAt(TimeSpan.FromSeconds(4.7))));
        Assert.Empty(Step(new SessionInput.HeartbeatAcknowledged(epoch, TimeSpan.Zero)));
        Assert.Equal(_now + TimeSpan.FromSeconds(5), _machine.NextDue);
    }

    [Fact]
    public void Step_OnlyManagerAnswersLate_KeepsTheSession()
    {
        int epoch = Opened();

        Assert.IsType<SessionOutput.Late>(Assert.Single(TickAt(TimeSpan.FromSeconds(5))));
        Assert.False(_machine.IsOpen);

        Assert.IsType<SessionOutput.Resumed>(Assert.Single(Step(new SessionInput.HeartbeatAcknowledged(epoch, TimeSpan.FromSeconds(5)))));
        Assert.True(_machine.IsOpen);
    }

    [Fact]
    public void Step_HeartbeatNotAnswered_MovesToAnotherManager()
    {
        UseManagers(2);
        Opened();
        IReadOnlyList<SessionOutput> outputs = TickAt(TimeSpan.FromSeconds(5));
        Assert.IsType<SessionOutput.Close>(outputs[0]);
        Assert.Equal(SessionPart.Heartbeat, Assert.IsType<SessionOutput.Lost>(outputs[1]).Part);
    }

    [Fact]
    public void Step_RepeatedFailures_WaitsRandomlyBelowAGrowingBound()
    {
        double[] bounds = [0.1, 0.3, 0.7, 1.5, 3.1, 6.3, 8, 8, 8];
        for (ulong seed = 0; seed < 50; seed++)
        {
            SessionMachine machine = Make("a:1", seed);
            Step(machine, new SessionInput.Started());
            var waits = new List<double>();
            foreach (double bound in bounds)
            {
                var open = Assert.IsType<SessionOutput.Open>(Step(machine, new SessionInput.Described(Description))[^1]);
                var ended = new SessionInput.PartEnded(open.Epoch, SessionPart.Session, StatusCode.Unavailable, "gone");
                var lost = Assert.IsType<SessionOutput.Lost>(Step(machine, ended)[^1]);
                Assert.InRange(lost.Wait.TotalSeconds, 0, bound);
                waits.Add(lost.Wait.TotalSeconds / bound);
                _now += lost.Wait;
                Assert.IsType<SessionOutput.ReadDescription>(Assert.Single(Step(machine, new SessionInput.Ticked())));
            }

            Assert.True(waits.Distinct().Count() > 5, "waits must be random");
        }
    }

    [Fact]
    public void Step_FailureAfterSuccess_BacksOffFromTheStart()
    {
        for (int i = 0; i < 8; i++)
        {
            Fail(Opening(started: i > 0));
        }

        int epoch = Opened(started: true);
        _now += Samples.Options().MaxBackoff;
        Lost(epoch, out SessionOutput.Lost lost);
        Assert.InRange(lost.Wait, TimeSpan.Zero, TimeSpan.FromMilliseconds(100));
    }

    [Fact]
    public void Step_SessionThatWorkedForASecondIsLost_ReturnsAtOnce()
    {
        for (int i = 0; i < 8; i++)
        {
            Fail(Opening(started: i > 0));
        }

        int epoch = Opened(started: true);
        _now += TimeSpan.FromSeconds(1);
        Lost(epoch, out SessionOutput.Lost lost);
        Assert.InRange(lost.Wait, TimeSpan.Zero, TimeSpan.FromMilliseconds(100));
    }

    [Fact]
    public void Step_SeveralManagers_ChangesTheManagerAfterAFailure_AndKeepsItForANewDescription()
    {
        var machine = new SessionMachine(Samples.Options(), Samples.Managers("a:1", "b:1", "c:1"), Samples.Random(1));
        SessionOutput.Open Open() => Assert.IsType<SessionOutput.Open>(Step(machine, new SessionInput.Described(Description))[^1]);
        Step(machine, new SessionInput.Started());
        SessionOutput.Open open = Open();
        for (int i = 0; i < 20; i++)
        {
            string manager = open.Manager;
            Step(machine, new SessionInput.MessageReceived(open.Epoch, Message("s1")));
            Step(machine, new SessionInput.Reopen());
            open = Open();
            Assert.Equal(manager, open.Manager);

            Step(machine, new SessionInput.PartEnded(open.Epoch, SessionPart.Session, StatusCode.Unavailable, "gone"));
            _now = machine.NextDue!.Value;
            Step(machine, new SessionInput.Ticked());
            open = Open();
            Assert.NotEqual(manager, open.Manager);
        }
    }

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(7)]
    [InlineData(64)]
    public void Step_AllManagersFail_TriesEachOfThemWithinTwoHeartbeatPeriods(int count)
    {
        UseManagers(count);
        SessionOutput.Open open = FirstOpen();
        var attempts = new List<(string Manager, DateTimeOffset Time)>();
        for (int i = 0; i < 20 * count; i++)
        {
            attempts.Add((open.Manager, _now));
            Fail(open.Epoch);
            open = NextOpen();
        }

        Assert.Equal(count, attempts.Take(count).DistinctBy(static a => a.Manager).Count());
        Assert.All(attempts.Zip(attempts.Skip(count)), static pair =>
        {
            Assert.Equal(pair.First.Manager, pair.Second.Manager);
            Assert.InRange(pair.Second.Time - pair.First.Time, TimeSpan.Zero, TimeSpan.FromSeconds(10));
        });
    }

    /// <summary>Large clusters use long heartbeat periods, and their nodes must not call the managers more often than that.</summary>
    [Theory]
    [InlineData(3, 20_000, 8_000)]
    [InlineData(1, 5_000, 8_000)]
    [InlineData(1, 1_000, 2_000)]
    [InlineData(5, 1_000, 400)]
    [InlineData(7, 10, 100)]
    public void Step_AllManagersFail_TheLongestDelayDependsOnThePeriod(int managers, int periodMilliseconds, int maxMilliseconds)
    {
        UseManagers(managers);
        int epoch = Opened();
        Step(new SessionInput.HeartbeatAcknowledged(epoch, TimeSpan.FromMilliseconds(periodMilliseconds)));
        var waits = new List<TimeSpan>();
        for (int i = 0; i < 100; i++)
        {
            Lost(epoch, out SessionOutput.Lost lost);
            waits.Add(lost.Wait);
            epoch = NextOpen().Epoch;
        }

        Assert.InRange(waits.Max().TotalMilliseconds, 0.875 * maxMilliseconds, maxMilliseconds);
    }

    [Fact]
    public void Step_FailedManagerIsAddedAgain_IsTriedBeforeItsTurn_ButNotTwiceInARow()
    {
        UseManagers(3);
        SessionOutput.Open first = FirstOpen();
        Fail(first.Epoch);
        SessionOutput.Open second = NextOpen();
        Fail(second.Epoch);
        SessionOutput.Open third = NextOpen();

        Step(new SessionInput.ManagersAdded([second.Manager]));
        Fail(third.Epoch);
        SessionOutput.Open again = NextOpen();
        Assert.Equal(second.Manager, again.Manager);

        Fail(again.Epoch);
        Step(new SessionInput.ManagersAdded([second.Manager]));
        var next = Assert.IsType<SessionOutput.Open>(Assert.Single(Step(new SessionInput.Described(Description))));
        Assert.Equal(first.Manager, next.Manager);
    }

    /// <summary>Otherwise the node would reconnect many times per second to a manager that closes every session.</summary>
    [Fact]
    public void Step_SessionsThatEndImmediately_WaitLongerAndLonger()
    {
        DateTimeOffset start = _now;

        for (int i = 0; i < 50; i++)
        {
            Lost(Opened(started: i > 0), out _);
        }

        Assert.True(_now - start > TimeSpan.FromMinutes(2), $"50 sessions in {_now - start}");
    }

    [Fact]
    public void Step_DescriptionChanged_ReplacesOnlyTheStream()
    {
        int epoch = Opened();
        Step(new SessionInput.HeartbeatAcknowledged(epoch, TimeSpan.FromSeconds(60)));
        Assert.Equal(_now + TimeSpan.FromSeconds(20), _machine.NextDue);
        Assert.IsType<SessionOutput.ReadDescription>(Assert.Single(TickAt(TimeSpan.FromSeconds(20))));
        Assert.Empty(Step(new SessionInput.Described(Description.Clone())));
        Assert.IsType<SessionOutput.ReadDescription>(Assert.Single(TickAt(TimeSpan.FromSeconds(20))));

        var changed = new NodeDescription { Hostname = "host-2" };
        IReadOnlyList<SessionOutput> outputs = Step(new SessionInput.Described(changed));

        Assert.Equal(new SessionOutput.ReplaceStream(epoch, "s1", changed), Assert.Single(outputs));
        Assert.IsType<SessionOutput.SendHeartbeat>(Assert.Single(Step(new SessionInput.MessageReceived(epoch, Message("s1")))));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Step_TheNewStreamHasAnotherSessionOrNoResponse_ConnectsAgain(bool responds)
    {
        int epoch = Opened();
        Step(new SessionInput.HeartbeatAcknowledged(epoch, TimeSpan.FromSeconds(60)));
        Step(new SessionInput.Described(new NodeDescription { Hostname = "host-2" }));

        IReadOnlyList<SessionOutput> outputs = responds
            ? Step(new SessionInput.MessageReceived(epoch, Message("s2")))
            : TickAt(_machine.NextDue!.Value - _now);

        Assert.IsType<SessionOutput.Close>(outputs[0]);
        Assert.IsType<SessionOutput.Lost>(outputs[1]);
    }

    [Fact]
    public void Step_Reopen_MovesToANewConnectionThoughNothingChanged()
    {
        Opened();
        Assert.IsType<SessionOutput.ReadDescription>(Assert.Single(Step(new SessionInput.Reopen())));
        Assert.IsType<SessionOutput.Open>(Step(new SessionInput.Described(Description))[1]);
    }

    [Fact]
    public void Step_SubscriptionsUnimplemented_IsTolerated()
    {
        int epoch = Opened();
        Assert.Empty(Step(new SessionInput.PartEnded(epoch, SessionPart.Subscriptions, StatusCode.Unimplemented, "no such method")));
        Assert.True(_machine.IsOpen);
    }

    [Theory]
    [InlineData(SessionPartName.Subscriptions, StatusCode.Unavailable)]
    [InlineData(SessionPartName.Subscriptions, StatusCode.OK)]
    [InlineData(SessionPartName.Assignments, StatusCode.Unimplemented)]
    [InlineData(SessionPartName.Assignments, StatusCode.OK)]
    [InlineData(SessionPartName.Session, StatusCode.Aborted)]
    [InlineData(SessionPartName.Heartbeat, StatusCode.Unavailable)]
    public void Step_AnyOtherPartEnds_LosesTheSessionAndKeepsItsId(SessionPartName part, StatusCode status)
    {
        int epoch = Opened();
        IReadOnlyList<SessionOutput> outputs = Step(new SessionInput.PartEnded(epoch, (SessionPart)part, status, "why"));
        Assert.IsType<SessionOutput.Close>(outputs[0]);
        Assert.IsType<SessionOutput.Lost>(outputs[1]);
        Assert.Equal("s1", NextOpen().SessionId);
    }

    [Theory]
    [InlineData(StatusCode.InvalidArgument, "session invalid")]
    [InlineData(StatusCode.NotFound, "node not registered")]
    public void Step_SessionUnknownToManager_RegistersAgain(StatusCode status, string detail)
    {
        int epoch = Opened();
        Step(new SessionInput.PartEnded(epoch, SessionPart.Heartbeat, status, detail));
        Assert.Equal("", NextOpen().SessionId);
    }

    [Fact]
    public void Step_InputOfAnOlderEpoch_IsIgnored()
    {
        int epoch = Opened();
        Fail(epoch);
        int next = NextOpen().Epoch;
        Assert.Empty(Step(new SessionInput.PartEnded(epoch, SessionPart.Session, StatusCode.Unavailable, "late")));
        Assert.Empty(Step(new SessionInput.MessageReceived(epoch, Message("old"))));
        Assert.IsType<SessionOutput.Opened>(Step(new SessionInput.MessageReceived(next, Message("s2")))[0]);
    }

    [Fact]
    public void Step_Messages_PassOnOnlyWhatChanged()
    {
        int epoch = Opened();
        SessionMessage message = Message("s1");
        message.Node = new Node { Id = "node-1" };
        message.Managers.Add(Samples.Peers("a:1", "b:1"));
        message.RootCA = ByteString.CopyFromUtf8("root");
        message.NetworkBootstrapKeys.Add(new EncryptionKey { Subsystem = "networking:gossip", LamportTime = 1 });

        Assert.Collection(
            Step(new SessionInput.MessageReceived(epoch, message)),
            o => Assert.Equal(2, Assert.IsType<SessionOutput.ManagersChanged>(o).Managers.Count),
            o => Assert.Equal("root", Assert.IsType<SessionOutput.RootCaChanged>(o).Pem.ToStringUtf8()),
            o => Assert.Equal("node-1", Assert.IsType<SessionOutput.NodeChanged>(o).Node.Id),
            o => Assert.Single(Assert.IsType<SessionOutput.KeysChanged>(o).Keys)
        );
        Assert.Empty(Step(new SessionInput.MessageReceived(epoch, message.Clone())));

        SessionMessage promoted = message.Clone();
        promoted.Node.Role = NodeRole.Manager;
        Assert.IsType<SessionOutput.NodeChanged>(Assert.Single(Step(new SessionInput.MessageReceived(epoch, promoted))));
    }

    [Fact]
    public void Step_NoManagerKnown_SaysSoAndTriesAgain()
    {
        SessionMachine machine = Make(null);
        Step(machine, new SessionInput.Started());
        var lost = Assert.IsType<SessionOutput.Lost>(Assert.Single(Step(machine, new SessionInput.Described(Description))));
        Assert.Contains("no manager", lost.Reason, StringComparison.Ordinal);
        Assert.NotNull(machine.NextDue);
    }

    [Fact]
    public void Step_DescriptionDoesNotCome_TriesAgain()
    {
        Step(new SessionInput.Started());
        var lost = Assert.IsType<SessionOutput.Lost>(Assert.Single(TickAt(TimeSpan.FromSeconds(5))));
        Assert.Contains("executor", lost.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void Step_Stopped_ClosesWithoutFurtherOutputs()
    {
        int epoch = Opened();
        Assert.Equal(epoch, Assert.IsType<SessionOutput.Close>(Assert.Single(Step(new SessionInput.Stopped()))).Epoch);
        Assert.Null(_machine.NextDue);
        Assert.Empty(Step(new SessionInput.PartEnded(epoch, SessionPart.Session, StatusCode.Cancelled, "")));
    }

    /// <summary>Public copy of <see cref="SessionPart"/>, because public test methods cannot have internal parameter types.</summary>
    public enum SessionPartName
    {
        Session = SessionPart.Session,
        Heartbeat = SessionPart.Heartbeat,
        Subscriptions = SessionPart.Subscriptions,
        Assignments = SessionPart.Assignments,
    }

    [Theory]
    [InlineData(5, 5)]
    [InlineData(20, 15)]
    public void Step_HeartbeatWithoutAResponse_WaitsLongerIfThePeriodIsLong(int period, int limit)
    {
        Step(new SessionInput.HeartbeatAcknowledged(Opened(), TimeSpan.FromSeconds(period)));
        Assert.Contains(TickAt(TimeSpan.FromSeconds(period)), static o => o is SessionOutput.SendHeartbeat);

        Assert.DoesNotContain(TickAt(TimeSpan.FromSeconds(limit - 1)), static o => o is SessionOutput.Late);
        Assert.Contains(TickAt(TimeSpan.FromSeconds(1)), static o => o is SessionOutput.Late);
    }

    [Fact]
    public void Step_ExecutorIsDown_DescribesEverySecondUntilItWorks()
    {
        Step(new SessionInput.Started());
        var down = new SessionInput.Described(Description, IsExecutorDown: true);
        var open = Assert.IsType<SessionOutput.Open>(Assert.Single(Step(down)));
        Step(new SessionInput.MessageReceived(open.Epoch, Message("s1")));

        foreach (SessionInput.Described described in (SessionInput.Described[])[down, new(Description)])
        {
            _now += TimeSpan.FromSeconds(1);
            Assert.IsType<SessionOutput.ReadDescription>(Assert.Single(Step(new SessionInput.Ticked())));
            Step(described);
        }

        Assert.True(_machine.NextDue > _now + TimeSpan.FromSeconds(1));
    }

    private static SessionMachine Make(string? manager, ulong seed = 1) =>
        new(Samples.Options(), manager is null ? Samples.Managers() : Samples.Managers(manager), Samples.Random(seed));

    private static SessionMessage Message(string sessionId) => new() { SessionId = sessionId };

    private void UseManagers(int count) =>
        _machine = new(
            Samples.Options(),
            Samples.Managers([.. Enumerable.Range(1, count).Select(static i => $"m{i}:1")]),
            Samples.Random(1)
        );

    private SessionOutput.Open FirstOpen()
    {
        Step(new SessionInput.Started());
        return Assert.IsType<SessionOutput.Open>(Assert.Single(Step(new SessionInput.Described(Description))));
    }

    private int Opening(bool started = false) => (started ? NextOpen() : FirstOpen()).Epoch;

    private int Opened(bool started = false)
    {
        int epoch = Opening(started);
        Step(new SessionInput.MessageReceived(epoch, Message("s1")));
        return epoch;
    }

    private void Fail(int epoch) => Lost(epoch, out _);

    private void Lost(int epoch, out SessionOutput.Lost lost) =>
        lost = Assert.IsType<SessionOutput.Lost>(
            Step(new SessionInput.PartEnded(epoch, SessionPart.Session, StatusCode.Unavailable, "gone"))[^1]
        );

    private SessionOutput.Open NextOpen()
    {
        _now = _machine.NextDue ?? throw new InvalidOperationException("no timer is set");
        Step(new SessionInput.Ticked());
        return Assert.IsType<SessionOutput.Open>(Assert.Single(Step(new SessionInput.Described(Description))));
    }

    private IReadOnlyList<SessionOutput> TickAt(TimeSpan after)
    {
        _now += after;
        return Step(new SessionInput.Ticked());
    }

    private IReadOnlyList<SessionOutput> Step(SessionInput input) => Step(_machine, input);

    private IReadOnlyList<SessionOutput> Step(SessionMachine machine, SessionInput input) => machine.Step(input, _now);
}
