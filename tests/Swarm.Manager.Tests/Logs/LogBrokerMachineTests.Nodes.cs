// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Manager.Tests.Brokering;

/// <content>Nodes that are offline, disconnect or reconnect.</content>
public sealed partial class LogBrokerMachineTests
{
    [Fact]
    public void Subscribe_NodeIsDown_SaysSoAtOnceAndEnds()
    {
        _state.Put(
            TestObjects
                .Node("n2")
                .WithDescription(new NodeDescription { Hostname = "two" })
                .WithStatus(new NodeStatus { State = NodeStatus.Types.State.Down })
        );
        _state.Put(TestObjects.Task("t2", "n2", TaskState.Running));
        Commit();
        Listen(Listener, "n1");

        Subscribe();
        Publish("n1", Line("hello"), close: true);

        MessageAssert.EachMentions(Texts(), ["two (n2)", "not connected"], ["hello"]);
        Assert.Equal("n2", _lines[0].Context.NodeId);
        Assert.Null(Assert.Contains(Reader, _closed));
    }

    // When a machine loses power, its stream stays open.
    [Fact]
    public void Subscribe_NodeIsDownWithAnOpenStream_DoesNotWaitForIt()
    {
        _state.Put(TestObjects.Node("n1").WithStatus(new NodeStatus { State = NodeStatus.Types.State.Down }));
        Commit();
        Listen(Listener, "n1");

        Subscribe();

        MessageAssert.Mentions(Assert.Single(Texts()), "node n1", "not connected");
        Assert.Null(Assert.Contains(Reader, _closed));
    }

    [Fact]
    public void Subscribe_NodeListensAMomentLater_NothingIsMissing()
    {
        Subscribe();
        Assert.Empty(Texts());
        Assert.Empty(_closed);

        Listen(Listener, "n1");
        Publish("n1", Line("hello"), close: true);

        Assert.Equal(["hello"], Texts());
        Assert.Null(Assert.Contains(Reader, _closed));
        Assert.Null(_machine.NextTimer);
    }

    [Fact]
    public void Subscribe_NodeDoesNotListenInTime_SaysSoAndEnds()
    {
        Subscribe();

        MaxPassConnect();

        MessageAssert.Mentions(Assert.Single(Texts()), "node n1", "not connected");
        Assert.Null(Assert.Contains(Reader, _closed));
        Assert.Null(_machine.NextTimer);
    }

    [Fact]
    public void Subscribe_NodeLeftTheCluster_SaysThatItsLinesAreLost()
    {
        _state.Remove<Node>("n1");
        Commit();

        Subscribe();

        MessageAssert.Mentions(Assert.Single(Texts()), "node n1", "removed");
    }

    [Fact]
    public void Follow_TaskMovesToAnotherNode_ThatNodeIsAskedToo()
    {
        Listen(Listener, "n1");
        Listen(12, "n2");
        Subscribe(follow: true);
        Publish("n1", Line("one"));

        _state.Put(TestObjects.Task("t2", "n2", TaskState.Assigned));
        Commit();

        Assert.Equal(12, _told[^1].Stream);
        Publish("n2", [Line("two", "n2", task: "t2")], publisher: 13);
        Assert.Equal(["one", "two"], Texts());
        Assert.Empty(_closed);
    }

    [Fact]
    public void Follow_NodeComesBack_IsAskedForWhatCameAfterItsLastLine()
    {
        Listen(Listener, "n1");
        Subscribe(follow: true, tail: -11);
        Publish("n1", Line("one", second: 5));
        Close(Publisher, "n1");
        _machine.OnStreamClosed(Listener, _state.Now);
        Settle();

        Listen(12, "n1");

        Assert.Equal(12, _told[^1].Stream);
        Assert.Equal(0, _told[^1].Message.Options.Tail);
        Assert.Equal(50_000_001 * 100L, _told[^1].Message.Options.Since.Seconds * 1_000_000_000 + _told[^1].Message.Options.Since.Nanos);
        MessageAssert.EachMentions(Texts(), ["one"], ["node n1", "lost its connection"]);
    }

    [Theory]
    [InlineData(long.MaxValue, -1)]
    [InlineData(253_402_300_799, 999_999_999)]
    public void Follow_LineWithATimeThatIsNone_HarmsNobodyWhenItsNodeComesBack(long seconds, int nanos)
    {
        Listen(Listener, "n1");
        Subscribe(follow: true);
        LogMessage line = Line("one");
        line.Timestamp = new Timestamp { Seconds = seconds, Nanos = nanos };
        Publish("n1", line);
        Close(Publisher, "n1");
        _machine.OnStreamClosed(Listener, _state.Now);
        Settle();

        Listen(12, "n1");

        Assert.Equal(12, _told[^1].Stream);
        Assert.Null(_told[^1].Message.Options.Since);
    }

    [Fact]
    public void Follow_NodeWithoutSession_IsAskedWhenItComes()
    {
        Subscribe(follow: true);
        MaxPassConnect();
        MessageAssert.Mentions(Assert.Single(Texts()), "node n1", "not connected");

        Listen(Listener, "n1");
        Publish("n1", Line("late"));

        Assert.Equal("late", Texts()[^1]);
    }

    [Fact]
    public void Follow_NodesThatComeAtDifferentTimes_EachHasItsTimeToConnect()
    {
        Subscribe(follow: true);
        _state.Now += TimeSpan.FromSeconds(3);
        _state.Put(TestObjects.Task("t2", "n2", TaskState.Assigned));
        Commit();

        _state.Now += TimeSpan.FromSeconds(2);
        _machine.OnTimer(_state.Now);
        Settle();
        MessageAssert.Mentions(Assert.Single(Texts()), "node n1", "not connected");

        _state.Now += TimeSpan.FromSeconds(3);
        _machine.OnTimer(_state.Now);
        Settle();
        MessageAssert.Mentions(Texts()[^1], "two (n2)", "not connected");
        Assert.Null(_machine.NextTimer);
    }

    [Fact]
    public void Listener_DisconnectedBeforeItResponded_GetsTheSubscriptionAgain()
    {
        Listen(Listener, "n1");
        Subscribe();
        _machine.OnStreamClosed(Listener, _state.Now);
        Settle();
        Assert.Empty(_closed);

        Listen(12, "n1");
        Publish("n1", Line("hello"), close: true);

        Assert.Equal(["hello"], Texts());
        Assert.Null(Assert.Contains(Reader, _closed));
    }

    [Fact]
    public void Listener_DisconnectedForLong_ReaderIsNotifiedAndEnds()
    {
        Listen(Listener, "n1");
        Subscribe();
        _machine.OnStreamClosed(Listener, _state.Now);

        MaxPassConnect();

        MessageAssert.Mentions(Assert.Single(Texts()), "node n1", "not connected");
        Assert.Null(Assert.Contains(Reader, _closed));
    }

    [Fact]
    public void Node_ReconnectsAndNeverResponds_ReaderEnds()
    {
        Listen(Listener, "n1");
        Subscribe();
        DateTimeOffset start = _state.Now;
        _state.Now = start + TimeSpan.FromSeconds(29);
        _machine.OnStreamClosed(Listener, _state.Now);
        Settle();

        _machine.OnTimer(start + new LogBrokerOptions().NodeResponseTimeout);
        Settle();
        Listen(12, "n1");

        MessageAssert.Mentions(Assert.Single(Texts()), "node n1", "not connected");
        Assert.Null(Assert.Contains(Reader, _closed));
    }

    [Fact]
    public void Publisher_LosesItsStream_ReaderIsNotifiedAndEnds()
    {
        Listen(Listener, "n1");
        Subscribe();
        Publish("n1", Line("one"));

        Close(Publisher, "n1");

        MessageAssert.EachMentions(Texts(), ["one"], ["node n1", "lost its connection"]);
        Assert.Null(Assert.Contains(Reader, _closed));
    }

    [Fact]
    public void Node_NeverResponds_ReaderIsNotifiedAndEnds()
    {
        Listen(Listener, "n1");
        Subscribe();

        _machine.OnTimer(_state.Now + TimeSpan.FromSeconds(30));
        Settle();

        MessageAssert.Mentions(Assert.Single(Texts()), "node n1", "not responding");
        Assert.Null(Assert.Contains(Reader, _closed));
    }
}
