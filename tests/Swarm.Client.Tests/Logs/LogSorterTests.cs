// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Client.Tests;

/// <summary>Tests the line order of <c>service logs</c>.</summary>
public sealed class LogSorterTests
{
    [Fact]
    public async Task Sort_LinesOfSeveralTasks_AreInTheOrderOfTime() =>
        Assert.Equal("a1 b2 a3 c4 b5", await SortAsync(1_000_000, Line("b", 2), Line("b", 5), Line("a", 1), Line("a", 3), Line("c", 4)));

    [Fact]
    public async Task Sort_ClockOfANodeGoesBack_KeepsTheOrderOfTheTask() =>
        Assert.Equal("b4 a5 a3 a6", await SortAsync(1_000_000, Line("a", 5), Line("a", 3), Line("a", 6), Line("b", 4)));

    [Fact]
    public async Task Sort_MoreThanTheMemory_ReturnsTheOldestLinesEarlier() =>
        Assert.Equal("b2 a1 b5", await SortAsync(400, Line("b", 2), Line("b", 5), Line("a", 1)));

    [Fact]
    public async Task Sort_StreamFails_ReturnsAllLinesBeforeTheError()
    {
        var found = new List<string>();

        await Assert.ThrowsAsync<SwarmException>(async () =>
        {
            await foreach (LogMessage line in LogSorter.SortAsync(FailAsync(), 1_000_000))
            {
                found.Add(line.Data.ToStringUtf8());
            }
        });

        Assert.Equal(["a1", "b2"], found);

        static async IAsyncEnumerable<LogMessage> FailAsync()
        {
            await Task.Yield();
            yield return Line("b", 2);
            yield return Line("a", 1);
            throw new SwarmException(SwarmErrorCode.Unavailable, "the connection was lost");
        }
    }

    private static async Task<string> SortAsync(long maxBytes, params LogMessage[] lines)
    {
        var found = new List<string>();
        await foreach (LogMessage line in LogSorter.SortAsync(ReadAsync(), maxBytes))
        {
            found.Add(line.Data.ToStringUtf8());
        }

        return string.Join(' ', found);

        async IAsyncEnumerable<LogMessage> ReadAsync()
        {
            await Task.Yield();
            foreach (LogMessage line in lines)
            {
                yield return line;
            }
        }
    }

    private static LogMessage Line(string task, long second) =>
        new()
        {
            Context = new LogContext
            {
                ServiceId = "s1",
                TaskId = task,
                NodeId = "n1",
            },
            Data = ByteString.CopyFromUtf8($"{task}{second}"),
            Timestamp = new Timestamp { Seconds = second },
        };
}
