// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Client.Tests;

/// <summary>In these tests, a line is three characters: its task, its second and a letter. The reader starts at second 5.</summary>
public sealed class LogCursorsTests
{
    private static readonly DateTimeOffset Start = DateTimeOffset.UnixEpoch.AddSeconds(5);

    [Theory]
    [InlineData(0, "A1x A1x", "A1x A1x A1x", "A1x")] // equal lines
    [InlineData(0, "A9x", "B1x A9x", "B1x")] // a slow node
    [InlineData(0, "A7x A2y", "A7x A2y A3z", "A3z")] // the clock went back
    [InlineData(0, "A1x A2y", "A3z", "A3z")] // the log was rotated
    [InlineData(1, "A1z", "A1x A1y A1z A6x", "A6x")] // the tail started between lines with the same time
    [InlineData(1, "A1x B3y", "A1x B2x B3y C6x", "C6x")] // a new task
    public void Accept_AfterResume_DropsOnlyEarlierLines(int tail, string before, string after, string expected)
    {
        var cursors = new LogCursors(new LogSubscriptionOptions().WithLastLines(tail == 0 ? -1 : tail), Start);
        Assert.Equal(before, Filter(before, cursors.Accept));

        cursors.Resume();

        Assert.Equal(expected, Filter(after, cursors.Accept));
    }

    [Fact]
    public void ResumeTail_TaskWithoutLines_GetsItsTail()
    {
        var cursors = new LogCursors(new LogSubscriptionOptions().WithLastLines(2), Start);
        Filter("A2x", cursors.Accept);

        Assert.Equal("B1x", Filter("A2x A3x B1x B6x", cursors.ResumeTail()));
        Assert.Equal(new LogSubscriptionOptions { Since = new Timestamp { Seconds = 1 } }, cursors.Resume());
        Assert.Equal("A3x B6x", Filter("A1x A2x A3x B1x B6x", cursors.Accept));
    }

    private static string Filter(string lines, Func<LogMessage, bool> accept) =>
        string.Join(' ', lines.Split(' ').Where(l => accept(Parse(l))));

    private static LogMessage Parse(string line) =>
        new()
        {
            Context = new LogContext { TaskId = line[..1], NodeId = "n" },
            Timestamp = new Timestamp { Seconds = line[1] - '0' },
            Data = ByteString.CopyFromUtf8(line),
        };
}
