// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Testing;

namespace Swarm.Manager.Tests.Brokering;

public sealed partial class LogBrokerMachineTests
{
    private const long Reader = 1;
    private const long Listener = 2;
    private const long Publisher = 3;

    private readonly TestState _state = new();
    private readonly LogBrokerMachine _machine = new(
        new LogBrokerOptions
        {
            BufferBytes = 64 * 1024,
            MessageBytes = 16 * 1024,
            MaxSubscriptions = 2,
        },
        new SeededIdGenerator(new SeededRandom(5))
    );

    private readonly List<LogMessage> _lines = [];
    private readonly List<(long Stream, SubscriptionMessage Message)> _told = [];
    private readonly Dictionary<long, SwarmException?> _closed = [];
    private readonly List<long> _resumed = [];
    private bool _readerReads = true;
    private bool _nodesRead = true;

    public LogBrokerMachineTests()
    {
        _state.Put(TestObjects.Node("n1"));
        _state.Put(TestObjects.Node("n2").WithDescription(new NodeDescription { Hostname = "two" }));
        _state.Put(
            new Service
            {
                Id = "service",
                Spec = new ServiceSpec
                {
                    Annotations = new Annotations { Name = "web" },
                    Task = TestObjects
                        .Task("", "")
                        .Spec.WithRestart(new RestartPolicy { Condition = RestartPolicy.Types.RestartCondition.None }),
                    Replicated = new ReplicatedService { Replicas = 1 },
                },
            }
        );
        _state.Put(TestObjects.Task("t1", "n1", TaskState.Running));
        _state.TakeChanges();
        _machine.StartLeading(_state.View, _state.Now);
    }

    private string SubscriptionId => _told[^1].Message.Id;

    [Fact]
    public void Subscribe_NodeListens_LinesGoThroughAndTheEndIsSeen()
    {
        Listen(Listener, "n1");
        Subscribe();
        Assert.Equal("service", _told[0].Message.Selector.ServiceIds[0]);

        Publish("n1", Line("hello"));
        Assert.Empty(_closed);
        Publish("n1", close: true);

        Assert.Equal(["hello"], Texts());
        Assert.Null(Assert.Contains(Reader, _closed));
        Assert.True(_told[^1].Message.Close);
        Assert.Equal(0, _machine.SubscriptionCount);
        Assert.Null(_machine.NextTimer);
    }

    [Fact]
    public void Subscribe_TaskWithoutNode_SaysThatItWaits()
    {
        _state.Put(TestObjects.Task("t1", "", TaskState.Pending));
        Commit();

        Subscribe();

        MessageAssert.Mentions(Assert.Single(Texts()), "web.1.t1", "waiting for a node");
        Assert.Null(Assert.Contains(Reader, _closed));
    }

    [Fact]
    public void Subscribe_ManyTasksWithoutNodes_AreCountedNotNamed()
    {
        for (int i = 0; i < 130; i++)
        {
            _state.Put(TestObjects.Task("t" + i, "", TaskState.Pending));
        }

        Commit();

        Subscribe();

        Assert.Equal(101, Texts().Count);
        MessageAssert.Mentions(Texts()[^1], "30 more tasks", "waiting");
    }

    [Fact]
    public void Subscribe_Nothing_IsRejected()
    {
        Subscribe(selector: new LogSelector());

        Assert.Equal(SwarmErrorCode.InvalidArgument, _closed[Reader]!.Code);
    }

    [Theory]
    [InlineData("service")]
    [InlineData("task")]
    [InlineData("node")]
    public void Subscribe_UnknownObject_IsNotFound(string kind)
    {
        var selector = new LogSelector();
        (
            kind switch
            {
                "service" => selector.ServiceIds,
                "task" => selector.TaskIds,
                _ => selector.NodeIds,
            }
        ).Add("x");

        Subscribe(selector: selector);

        Assert.Equal((SwarmErrorCode.NotFound, $"{kind} x not found"), (_closed[Reader]!.Code, _closed[Reader]!.Message));
    }

    [Fact]
    public void Subscribe_TooMany_IsRejected()
    {
        Subscribe(follow: true, stream: 11);
        Subscribe(follow: true, stream: 12);
        Subscribe(follow: true, stream: 13);

        Assert.Equal(SwarmErrorCode.ResourceExhausted, Assert.Single(_closed).Value!.Code);
    }

    [Fact]
    public void Publish_LinesOfAnotherNode_IsDenied()
    {
        Listen(Listener, "n1");
        Subscribe();

        SwarmException e = Assert.Throws<SwarmException>(() => Publish("n1", Line("x", "n2")));

        Assert.Equal(SwarmErrorCode.PermissionDenied, e.Code);
    }

    [Fact]
    public void Publish_LinesInTheNameOfATaskOfAnotherNode_IsDenied()
    {
        _state.Put(TestObjects.Task("t2", "n2", TaskState.Running));
        Commit();
        Listen(Listener, "n1");
        Subscribe();

        SwarmException e = Assert.Throws<SwarmException>(() => Publish("n1", Line("x", task: "t2")));

        Assert.Equal(SwarmErrorCode.PermissionDenied, e.Code);
    }

    [Fact]
    public void Publish_ByANodeThatWasNotAsked_IsRejected()
    {
        Listen(Listener, "n1");
        Subscribe();

        Assert.Equal(SwarmErrorCode.NotFound, Assert.Throws<SwarmException>(() => Publish("n2", Line("x", "n2"))).Code);
    }

    [Fact]
    public void Publish_AfterTheReaderLeft_IsRejectedAndTheNodeIsNotified()
    {
        Listen(Listener, "n1");
        Subscribe(follow: true);
        string id = SubscriptionId;

        _machine.OnStreamClosed(Reader, _state.Now);
        Settle();

        Assert.Equal((id, true), (_told[^1].Message.Id, _told[^1].Message.Close));
        Assert.Throws<SwarmException>(() => Publish("n1", [Line("x")], id: id));
    }

    [Fact]
    public void SlowReader_BufferFull_NodeWaitsThenGoesOn()
    {
        Listen(Listener, "n1");
        _readerReads = false;
        Subscribe();
        int accepted = PublishUntilBlocked();

        _readerReads = true;
        Drain(Reader);

        Assert.Equal([Publisher], _resumed);
        Assert.Equal(accepted, _lines.Count);
        Publish("n1", Line("on"), close: true);
        Assert.Equal("on", Texts()[^1]);
    }

    [Fact]
    public void SlowReader_ForTooLong_LinesAreDroppedAndCounted()
    {
        Listen(Listener, "n1");
        _readerReads = false;
        Subscribe(follow: true);
        int accepted = PublishUntilBlocked();

        _machine.OnTimer(_state.Now + TimeSpan.FromSeconds(10));
        Settle();
        Assert.Equal([Publisher], _resumed);
        for (int i = 0; i < 7; i++)
        {
            Publish("n1", Line("lost"));
        }

        _readerReads = true;
        Drain(Reader);
        Publish("n1", Line("after"));

        Assert.Equal(accepted + 2, _lines.Count);
        Assert.Contains("… 7 lines dropped because this reader was too slow", Texts());
        Assert.Equal("after", Texts()[^1]);
        Assert.DoesNotContain("lost", Texts());
    }

    [Fact]
    public void SlowReader_Blocks_CountAsTheirLines()
    {
        Listen(Listener, "n1");
        _readerReads = false;
        Subscribe(follow: true);
        LogMessage block = Line(string.Join('\n', Enumerable.Repeat("y", 400)));
        Publish("n1", block);
        Publish("n1", block);

        Assert.False(TryPublish("n1", [block], close: false, Publisher, SubscriptionId));
        _machine.OnTimer(_state.Now + TimeSpan.FromSeconds(10));
        Publish("n1", block);
        _readerReads = true;
        Drain(Reader);

        Assert.Contains(" 400 ", Texts()[^1], StringComparison.Ordinal);
    }

    [Fact]
    public void SlowReader_NodeDisconnectsAgainAndAgain_BufferStaysLimited()
    {
        Listen(Listener, "n1");
        _readerReads = false;
        Subscribe(follow: true);
        for (int i = 0; i < 10_000; i++)
        {
            TryPublish("n1", [Line("a line", second: 1 + i)], close: false, 100 + i, SubscriptionId);
            Close(100 + i, "n1");
            _machine.OnTimer(_state.Now + TimeSpan.FromHours(1));
        }

        _readerReads = true;
        Drain(Reader);

        Assert.InRange(_lines.Sum(line => line.CalculateSize()), 32 * 1024, 96 * 1024);
        Assert.Contains(Texts(), text => text.EndsWith("lines dropped because this reader was too slow", StringComparison.Ordinal));
    }

    [Fact]
    public void SlowListener_ManySubscriptions_GetsOneAtATimeWithoutEndedSubscriptions()
    {
        _nodesRead = false;
        Listen(Listener, "n1");
        Subscribe(follow: true, stream: 11);
        Subscribe(follow: true, stream: 12);
        _machine.OnStreamClosed(12, _state.Now);
        Settle();
        Assert.Single(_told);

        _nodesRead = true;
        Drain(Listener);

        Assert.Single(_told);
    }

    [Fact]
    public void Listen_Twice_ClosesTheOlder()
    {
        Listen(Listener, "n1");
        Subscribe();

        Listen(12, "n1");

        Assert.Equal(SwarmErrorCode.Aborted, _closed[Listener]!.Code);
        Assert.Equal(12, _told[^1].Stream);
    }

    [Fact]
    public void StopLeading_AllStreams_AreClosed()
    {
        Listen(Listener, "n1");
        Subscribe(follow: true);

        _machine.StopLeading();
        Settle();

        Assert.Equal(SwarmErrorCode.NotLeader, _closed[Reader]!.Code);
        Assert.Equal(SwarmErrorCode.NotLeader, _closed[Listener]!.Code);
        Assert.Null(_machine.NextTimer);
    }

    private static LogMessage Line(string text, string node = "n1", int second = 1, string task = "t1") =>
        new()
        {
            Context = new LogContext
            {
                NodeId = node,
                TaskId = task,
                ServiceId = "service",
            },
            Timestamp = new Timestamp { Seconds = second },
            Data = ByteString.CopyFromUtf8(text + "\n"),
        };

    private void MaxPassConnect()
    {
        _machine.OnTimer(_state.Now + new LogBrokerOptions().NodeConnectTimeout);
        Settle();
    }

    private int PublishUntilBlocked()
    {
        for (int i = 0; i < 1000; i++)
        {
            if (!TryPublish("n1", [Line(new string('x', 1000))], false, Publisher, SubscriptionId))
            {
                return i;
            }
        }

        throw new InvalidOperationException("never blocked");
    }

    private List<string> Texts() => [.. _lines.Select(line => line.Data.ToStringUtf8().TrimEnd('\n'))];

    private void Subscribe(bool follow = false, LogSelector? selector = null, long stream = Reader, long tail = 0)
    {
        var options = new LogSubscriptionOptions { Follow = follow, Tail = tail };
        _machine.Subscribe(stream, selector ?? new LogSelector { ServiceIds = { "service" } }, options, _state.Now);
        Settle();
    }

    private void Listen(long stream, string node)
    {
        _machine.Listen(stream, node);
        Settle();
    }

    private void Publish(string node, LogMessage? line = null, bool close = false) =>
        Assert.True(TryPublish(node, line is null ? [] : [line], close, Publisher, SubscriptionId));

    private void Publish(string node, LogMessage[] lines, long publisher = Publisher, string? id = null) =>
        Assert.True(TryPublish(node, lines, false, publisher, id ?? SubscriptionId));

    private bool TryPublish(string node, LogMessage[] lines, bool close, long publisher, string id)
    {
        var message = new PublishLogsMessage { SubscriptionId = id, Close = close };
        message.Messages.AddRange(lines);
        bool accepted = _machine.Publish(publisher, node, message, _state.Now);
        Settle();
        return accepted;
    }

    private void Close(long publisher, string node)
    {
        _machine.OnPublisherClosed(publisher, node, _state.Now);
        Settle();
    }

    private void Commit()
    {
        _machine.OnChanges(_state.View, _state.TakeChanges(), _state.Now);
        Settle();
    }

    private void Drain(long stream)
    {
        _machine.OnDrained(stream, _state.Now);
        Settle();
    }

    private void Settle()
    {
        for (IReadOnlyList<MachineOutput> outputs = _machine.Outputs.Take(); outputs.Count > 0; outputs = _machine.Outputs.Take())
        {
            foreach (MachineOutput output in outputs)
            {
                CarryOut(output);
            }
        }
    }

    private void CarryOut(MachineOutput output)
    {
        switch (output)
        {
            case MachineOutput.Send<SubscribeLogsMessage> send:
                _lines.AddRange(send.Message.Messages);
                if (_readerReads)
                {
                    _machine.OnDrained(send.Stream, _state.Now);
                }

                break;
            case MachineOutput.Send<SubscriptionMessage> send:
                _told.Add((send.Stream, send.Message));
                if (_nodesRead)
                {
                    _machine.OnDrained(send.Stream, _state.Now);
                }

                break;
            case MachineOutput.CloseStream close:
                _closed.Add(close.Stream, close.Reason);
                _machine.OnStreamClosed(close.Stream, _state.Now);
                break;
            case MachineOutput.Respond resume:
                _resumed.Add(resume.Request);
                break;
        }
    }
}
