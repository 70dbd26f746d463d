// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Agent.Logs;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests.Logs;

public sealed class LogsMachineTests
{
    private static readonly ClusterTask A = Samples.Task("a");
    private static readonly ClusterTask B = Samples.Task("b", serviceId: "service-2");

    private static readonly SwarmAgentOptions Options = Samples.Options(static options =>
    {
        options.MaxLogBytesPerMessage = 1024;
        options.MaxBufferedLogLines = 4;
        options.MaxLogSubscriptions = 2;
    });

    private readonly LogsMachine _machine = new(Options);

    [Theory]
    [InlineData("service-1", "", "", "a")]
    [InlineData("", "b", "", "b")]
    [InlineData("", "", "node-1", "a,b")]
    [InlineData("service-1", "b", "", "a,b")]
    [InlineData("service-9", "", "node-2", "")]
    public void Subscribed_Selector_ReadsMatchingTasks(string service, string task, string node, string expected)
    {
        var selector = new LogSelector
        {
            ServiceIds = { service },
            TaskIds = { task },
            NodeIds = { node },
        };
        var outputs = _machine.Subscribed(new SubscriptionMessage { Id = "s", Selector = selector }, [A, B]);
        Assert.IsType<LogsOutput.Open>(outputs[0]);
        Assert.Equal(expected, string.Join(',', outputs.OfType<LogsOutput.Read>().Select(static read => read.TaskId)));
        Assert.Equal(expected.Length == 0, outputs.OfType<LogsOutput.Send>().Any(static send => send.Message.Close));
    }

    [Fact]
    public void Line_First_IsSentAtOnceAndTheNextGatherMeanwhile()
    {
        Subscribe("s");
        PublishLogsMessage first = Sends(Line("s", "one"));
        Assert.Equal(
            ("s", "one\n", "a", "service-1", "node-1", LogStream.Stdout),
            (
                first.SubscriptionId,
                first.Messages[0].Data.ToStringUtf8(),
                first.Messages[0].Context.TaskId,
                first.Messages[0].Context.ServiceId,
                first.Messages[0].Context.NodeId,
                first.Messages[0].Stream
            )
        );
        Assert.Empty(Line("s", "two"));
        Assert.Empty(Line("s", "three"));
        Assert.Equal(["two\n", "three\n"], Sends(_machine.Sent("s")).Messages.Select(static line => line.Data.ToStringUtf8()));
    }

    [Fact]
    public void ReaderCompleted_Last_SaysCloseAfterTheLastLine()
    {
        Subscribe("s");
        Line("s", "one");
        Line("s", "two");
        Assert.Empty(_machine.ReaderCompleted("s", "a"));
        Assert.False(Sends(_machine.Sent("s")).Close);
        Assert.True(Sends(_machine.Sent("s")).Close);
        Assert.False(Assert.IsType<LogsOutput.Close>(Assert.Single(_machine.Sent("s"))).Immediately);
        Assert.Equal(0, _machine.Count);
    }

    [Fact]
    public void Line_BufferFull_HoldsTheReaderUntilThereIsRoom()
    {
        Subscribe("s");
        Line("s", "in flight");
        for (int i = 1; i <= 4; i++)
        {
            _machine.Lines("s", Batch(new TaskLogLine(Samples.Start, LogStream.Stdout, "x"u8.ToArray())), out bool isFull);
            Assert.Equal(i == 4, isFull);
        }

        Assert.Contains(_machine.Sent("s"), static output => output is LogsOutput.Resume);
    }

    [Fact]
    public void Sent_BufferIsStillFull_ResumesNoReader()
    {
        Subscribe("s");
        for (int i = 0; i < 10; i++)
        {
            Line("s", new string('x', 1023));
        }

        int sent = 1;
        while (!_machine.Sent("s").OfType<LogsOutput.Resume>().Any() && sent < 10)
        {
            sent++;
        }

        Assert.Equal(8, sent);
    }

    [Fact]
    public void Batch_Blocks_JoinOnlyLinesThatDifferInNothingElse()
    {
        TaskLogLine later = LineOf("d") with { Timestamp = Samples.Start.AddTicks(1) };
        TaskLogLine error = later with { Stream = LogStream.Stderr };

        IReadOnlyList<LogMessage> blocks = Batch(
            LineOf("a"),
            LineOf(""),
            LineOf("b") with
            {
                IsPartial = true,
            },
            LineOf("c"),
            later,
            error,
            error with
            {
                Details = [new LogAttr { Key = "tier" }],
            }
        );

        Assert.Equal(["a\n\nb", "c\n", "d\n", "d\n", "d\n"], blocks.Select(static block => block.Data.ToStringUtf8()));
    }

    [Fact]
    public void Line_WithDetails_SendsThem()
    {
        Subscribe("s");
        var detail = new LogAttr { Key = "tier", Value = "front" };
        var line = new TaskLogLine(Samples.Start, LogStream.Stdout, "x"u8.ToArray()) { Details = [detail] };

        PublishLogsMessage sent = Sends(_machine.Lines("s", Batch(line), out _));

        Assert.Equal([detail], Assert.Single(sent.Messages).Attrs);
    }

    [Fact]
    public void Line_LongerThanAMessage_IsCut()
    {
        Subscribe("s");
        string text = new('x', 2500);
        var parts = new List<PublishLogsMessage> { Sends(Line("s", text)) };
        while (_machine.Sent("s") is [LogsOutput.Send send, ..])
        {
            parts.Add(send.Message);
        }

        Assert.Equal(
            text + "\n",
            string.Concat(parts.SelectMany(static part => part.Messages).Select(static line => line.Data.ToStringUtf8()))
        );
        Assert.All(parts, static part => Assert.InRange(part.CalculateSize(), 1, 1024 + 256));
    }

    [Fact]
    public void Line_Empty_IsALineToo()
    {
        Subscribe("s");
        Assert.Equal("\n", Assert.Single(Sends(Line("s", "")).Messages).Data.ToStringUtf8());
    }

    [Fact]
    public void TaskAdded_FollowingSubscription_ReadsItOnce()
    {
        Subscribe("follows", follow: true);
        Subscribe("does not");
        ClusterTask late = Samples.Task("late");
        var read = Assert.IsType<LogsOutput.Read>(Assert.Single(_machine.TaskAdded(late)));
        Assert.Equal(("follows", "late"), (read.SubscriptionId, read.TaskId));
        Assert.True(read.Options.Follow);
        Assert.Empty(_machine.TaskAdded(late));
        Assert.Empty(_machine.ReaderCompleted("follows", "a"));
        Assert.Empty(_machine.ReaderCompleted("follows", "late"));
    }

    [Fact]
    public void Subscribed_AgainWithoutFollow_EndsAfterTheLastLineOfItsTasks()
    {
        Subscribe("s", follow: true);
        Line("s", "one");
        Assert.Empty(Subscribe("s"));
        Assert.Empty(_machine.TaskAdded(Samples.Task("late")));
        Assert.Empty(Line("s", "two"));
        Assert.Empty(_machine.ReaderCompleted("s", "a"));

        Assert.Equal("two\n", Assert.Single(Sends(_machine.Sent("s")).Messages).Data.ToStringUtf8());
        Assert.True(Sends(_machine.Sent("s")).Close);
    }

    [Fact]
    public void TaskRejected_LastReader_EndsASubscriptionThatDoesNotFollow()
    {
        Subscribe("s", follow: true);
        Assert.Empty(_machine.TaskRejected("a"));
        Assert.True(Sends(Subscribe("s")).Close);
    }

    [Fact]
    public void Subscribed_Close_EndsItAtOnce()
    {
        Subscribe("s", follow: true);
        var outputs = _machine.Subscribed(new SubscriptionMessage { Id = "s", Close = true }, [A]);
        Assert.True(Assert.IsType<LogsOutput.Close>(Assert.Single(outputs)).Immediately);
        Assert.Empty(Line("s", "late"));
    }

    [Fact]
    public void Line_Partial_GetsNoLineBreak()
    {
        Subscribe("s");
        var line = new TaskLogLine(DateTimeOffset.UnixEpoch, LogStream.Stdout, "42"u8.ToArray()) { IsPartial = true };
        Assert.Equal("42", Assert.Single(Sends(_machine.Lines("s", Batch(line), out _)).Messages).Data.ToStringUtf8());
    }

    [Fact]
    public void Subscribed_TooMany_GetsOnlyANotice()
    {
        Subscribe("1", follow: true);
        Subscribe("2", follow: true);
        var outputs = Subscribe("3", follow: true);
        Assert.Empty(outputs.OfType<LogsOutput.Read>());
        Assert.Contains("too many log readers", Assert.Single(Sends(outputs).Messages).Data.ToStringUtf8());
        Assert.True(Sends(_machine.Sent("3")).Close);
        Assert.IsType<LogsOutput.Close>(Assert.Single(_machine.Sent("3")));
    }

    [Fact]
    public void SessionLost_AllSubscriptions_End()
    {
        Subscribe("1");
        Subscribe("2");
        Assert.Equal(2, _machine.SessionLost().OfType<LogsOutput.Close>().Count(static close => close.Immediately));
        Assert.Equal(0, _machine.Count);
        Assert.Empty(_machine.Sent("1"));
    }

    private IReadOnlyList<LogsOutput> Subscribe(string id, bool follow = false) =>
        _machine.Subscribed(
            new SubscriptionMessage
            {
                Id = id,
                Selector = new LogSelector { ServiceIds = { "service-1" } },
                Options = new LogSubscriptionOptions { Follow = follow },
            },
            [A, B]
        );

    private IReadOnlyList<LogsOutput> Line(string id, string text) => _machine.Lines(id, Batch(LineOf(text)), out _);

    private static TaskLogLine LineOf(string text) => new(Samples.Start, LogStream.Stdout, Encoding.UTF8.GetBytes(text));

    private static IReadOnlyList<LogMessage> Batch(params TaskLogLine[] lines)
    {
        var batch = new LogBatch(A, Options, allowsBlocks: true);
        Array.ForEach(lines, line => batch.Add(line));
        return batch.Complete();
    }

    private static PublishLogsMessage Sends(IReadOnlyList<LogsOutput> outputs) => outputs.OfType<LogsOutput.Send>().Single().Message;
}
