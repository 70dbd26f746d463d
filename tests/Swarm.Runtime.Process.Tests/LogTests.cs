// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Google.Protobuf.WellKnownTypes;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Microsoft.Win32.SafeHandles;
using Swarm.Api;
using Swarm.Runtime.Internal;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process.Tests;

public sealed class LogTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-log-test-").FullName;
    private readonly FakeTimeProvider _time = new(new DateTimeOffset(2026, 1, 2, 3, 4, 5, TimeSpan.Zero));
    private readonly ProcessExecutorOptions _options = new()
    {
        StateDirectory = "/unused",
        MaxLogBytes = 64 * 1024,
        MaxLogLineBytes = 100,
    };

    private string RawPath => Path.Combine(_directory, "stdout.raw");

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task TakeOver_Lines_HaveTimesAndAreSplitAtTheLimit()
    {
        using LineLog log = Open();
        using RawOutput raw = Raw(log);
        Write("one\n\ntwo\r\n" + new string('x', 250) + "\nhal");
        Assert.True(raw.CopyNewOutput(last: false));
        _time.Advance(TimeSpan.FromSeconds(1));
        Write("f\nrest");
        Assert.True(raw.CopyNewOutput(last: false));
        Assert.False(raw.CopyNewOutput(last: false));
        Assert.True(raw.CopyNewOutput(last: true));
        log.Flush();
        string[] expected = ["one", "", "two\r", new('x', 100), new('x', 100), new('x', 50), "half", "rest"];
        List<TaskLogLine> lines = await ReadAsync(log, new LogSubscriptionOptions());
        Assert.Equal(expected, lines.Select(Text));
        Assert.Equal(File.ReadAllText(RawPath), Concatenate(lines));
        Assert.Equal(new DateTimeOffset(2026, 1, 2, 3, 4, 5, TimeSpan.Zero), lines[0].Timestamp);
        Assert.Equal(new DateTimeOffset(2026, 1, 2, 3, 4, 6, TimeSpan.Zero), lines[^1].Timestamp);
    }

    [Fact]
    public async Task Read_TailSinceSkipAndStreams_Select()
    {
        using LineLog log = Open();
        for (int i = 1; i <= 6; i++)
        {
            log.Append(_time.GetUtcNow(), i % 2 == 0 ? LogStream.Stderr : LogStream.Stdout, i, Encoding.UTF8.GetBytes($"{i}"));
            _time.Advance(TimeSpan.FromSeconds(1));
        }

        DateTimeOffset fourth = new(2026, 1, 2, 3, 4, 8, TimeSpan.Zero);
        Assert.Equal("1 2 3 4 5 6", await JoinAsync(log, new LogSubscriptionOptions()));
        Assert.Equal("5 6", await JoinAsync(log, new LogSubscriptionOptions { Tail = -3 }));
        Assert.Equal("", await JoinAsync(log, new LogSubscriptionOptions { Tail = -1 }));
        Assert.Equal("3 4 5 6", await JoinAsync(log, new LogSubscriptionOptions { Tail = 2 }));
        Assert.Equal("4 5 6", await JoinAsync(log, new LogSubscriptionOptions { Since = fourth.ToTimestamp() }));
        Assert.Equal("2 4 6", await JoinAsync(log, new LogSubscriptionOptions { Streams = { LogStream.Stderr } }));
        Assert.Equal("5", await JoinAsync(log, new LogSubscriptionOptions { Streams = { LogStream.Stdout }, Tail = -2 }));
    }

    [Fact]
    public async Task Append_MoreThanTheBound_KeepsTheLastLinesAndTheDiskBounded()
    {
        using LineLog log = Open();
        for (int i = 0; i < 5000; i++)
        {
            log.Append(_time.GetUtcNow(), LogStream.Stdout, i, Encoding.UTF8.GetBytes($"line {i}"));
        }

        log.Flush();
        long bytes = Directory.GetFiles(_directory, "lines*").Sum(static path => new FileInfo(path).Length);
        Assert.InRange(bytes, 1, _options.MaxLogBytes + 200);
        List<TaskLogLine> lines = await ReadAsync(log, new LogSubscriptionOptions());
        Assert.Contains("output was dropped", Text(lines[0]));
        lines.RemoveAt(0);
        Assert.Equal(Enumerable.Range(5000 - lines.Count, lines.Count).Select(static i => $"line {i}"), lines.Select(Text));
        Assert.InRange(lines.Count, 400, 5000);
    }

    [Fact]
    public async Task Follow_AcrossRotations_SeesEachLineInOrderAndEnds()
    {
        using LineLog log = Open();
        var seen = new List<string>();
        var first = new TaskCompletionSource();
        var reading = ReadAllAsync();
        for (int i = 0; i < 3000; i++)
        {
            log.Append(_time.GetUtcNow(), LogStream.Stdout, i, Encoding.UTF8.GetBytes($"{i}"));
            if (i % 100 == 0)
            {
                log.Flush();
                await (i == 0 ? first.Task : Task.CompletedTask);
            }
        }

        log.Complete();
        await reading.WaitAsync(TestLimits.Hang);
        int[] numbers = [.. seen.Where(static line => line[0] != '[').Select(int.Parse)];
        Assert.Equal(numbers.Length < 3000, seen.Count > numbers.Length);
        Assert.Equal(0, numbers[0]);
        Assert.Equal(2999, numbers[^1]);
        Assert.Equal(numbers.Order().Distinct(), numbers);

        async Task ReadAllAsync()
        {
            await foreach (TaskLogLine line in log.ReadAsync(new LogSubscriptionOptions { Follow = true }, default))
            {
                seen.Add(Text(line));
                first.TrySetResult();
            }
        }
    }

    [Fact]
    public async Task Follow_Canceled_Ends()
    {
        using LineLog log = Open();
        using var stop = new CancellationTokenSource();
        log.Append(_time.GetUtcNow(), LogStream.Stdout, 1, "x"u8);
        log.Flush();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () =>
        {
            await foreach (TaskLogLine _ in log.ReadAsync(new LogSubscriptionOptions { Follow = true }, stop.Token))
            {
                stop.Cancel();
            }
        });
    }

    [Fact]
    public async Task Open_AfterCrashDuringWrite_NoLineIsLostOrDuplicated()
    {
        Write("one\ntwo\nthree\n");
        using (LineLog log = Open())
        using (RawOutput raw = Raw(log))
        {
            raw.CopyNewOutput(last: false);
        }

        string path = Path.Combine(_directory, "lines");
        byte[] whole = File.ReadAllBytes(path);
        for (int cut = whole.Length; cut > 0; cut -= 7)
        {
            File.WriteAllBytes(path, whole[..cut]);
            using LineLog log = Open();
            using RawOutput raw = Raw(log);
            raw.CopyNewOutput(last: false);
            Assert.Equal("one two three", await JoinAsync(log, new LogSubscriptionOptions()));
        }
    }

    [Fact]
    public void Open_StreamWhoseLinesHaveRotatedOut_KnowsItsOffset()
    {
        using (LineLog log = Open())
        {
            log.Append(_time.GetUtcNow(), LogStream.Stderr, 77, "old"u8);
            for (int i = 0; i < 5000; i++)
            {
                log.Append(_time.GetUtcNow(), LogStream.Stdout, i, "new"u8);
            }
        }

        using LineLog again = Open();
        Assert.Equal((4999L, 77L), (again.StdoutOffset, again.StderrOffset));
    }

    [Fact]
    public async Task TakeOver_TooMuchWhileNoAgentRan_KeepsTheEndAndReportsIt()
    {
        Write(string.Concat(Enumerable.Range(0, 20_000).Select(static i => $"line {i}\n")));
        using LineLog log = Open();
        using RawOutput raw = Raw(log);
        raw.CopyNewOutput(last: true);
        List<TaskLogLine> lines = await ReadAsync(log, new LogSubscriptionOptions());
        Assert.Equal("line 19999", Text(lines[^1]));
        Assert.Equal(new FileInfo(RawPath).Length, log.StdoutOffset);
    }

    [Fact]
    public void TakeOver_CopiedOutput_IsReleasedOnDisk()
    {
        _options.MaxLogBytes = 16 * 1024 * 1024;
        Write(string.Concat(Enumerable.Repeat(new string('x', 99) + "\n", 30_000)));
        using LineLog log = Open();
        using RawOutput raw = Raw(log);
        raw.CopyNewOutput(last: false);
        using SafeFileHandle file = File.OpenHandle(RawPath, share: FileShare.ReadWrite);
        byte[] start = new byte[4096];
        int read = RandomAccess.Read(file, start, 0);
        Assert.True(read == 0 || start.All(static b => b == 0), "the start of the raw output still holds data");
        Write("after\n");
        raw.CopyNewOutput(last: true);
        Assert.Equal(RandomAccess.GetLength(file), log.StdoutOffset);
    }

    [Fact]
    public async Task TakeOver_DiskIsFull_NoLineIsLostOrDuplicated()
    {
        string lines = Path.Combine(_directory, "lines");
        using LineLog log = Open();
        File.CreateSymbolicLink(lines, "/dev/full");
        using RawOutput raw = Raw(log);
        Write("one\ntwo\nthr");
        for (int i = 0; i < 3; i++)
        {
            Assert.True(raw.CopyNewOutput(last: false));
            Assert.Throws<IOException>(log.Flush);
            Assert.Equal(0, log.StdoutOffset);
        }

        File.Delete(lines);
        Assert.True(raw.CopyNewOutput(last: false));
        log.Flush();
        Assert.False(raw.CopyNewOutput(last: false));
        Write("ee\n");
        raw.CopyNewOutput(last: true);
        Assert.Equal("one two three", await JoinAsync(log, new LogSubscriptionOptions()));
    }

    [Fact]
    public void TakeOver_NothingNew_AllocatesNothing()
    {
        using LineLog log = Open();
        using RawOutput raw = Raw(log);
        Write("one\nhalf a line");
        raw.CopyNewOutput(last: false);
        log.Flush();
        raw.CopyNewOutput(last: false);
        long before = GC.GetAllocatedBytesForCurrentThread();
        for (int i = 0; i < 100; i++)
        {
            Assert.False(raw.CopyNewOutput(last: false));
        }

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 10_000);
    }

    [Fact]
    public async Task Read_ShortAndLongLinesBelowTheLimit_AreExactAfterARestart()
    {
        _options.MaxLogBytes = 256 * 1024;
        _options.MaxLogLineBytes = 16 * 1024;
        string text = string.Join('\n', Enumerable.Range(0, 30_000)) + "\n" + new string('€', 20_000);
        Write(text);
        using (LineLog log = Open())
        using (RawOutput raw = Raw(log))
        {
            raw.CopyNewOutput(last: true);
        }

        using LineLog reopened = Open();
        Assert.Equal(text, Concatenate(await ReadAsync(reopened, new LogSubscriptionOptions())));
    }

    [Fact]
    public async Task Copy_CpuLimit_CopiesOnlyItsShareAndTheRestAtTheEnd()
    {
        _options.MaxLogBytes = 8 << 20;
        _options.MaxLogLineBytes = 16 * 1024;
        Write(new string('\n', 3 << 20) + "last");
        using LineLog log = Open();
        using var raw = new RawOutput(RawPath, LogStream.Stdout, log, _options, _time) { CpuLimit = 0.01 };

        raw.CopyNewOutput(last: false);
        Assert.InRange(log.StdoutOffset, 128 * 1024, 192 * 1024);

        raw.CopyNewOutput(last: true);
        Assert.Equal(" last", await JoinAsync(log, new LogSubscriptionOptions { Tail = -3 }));
    }

    [Fact]
    public async Task Watcher_BudgetIsUsedUp_LeavesThePipeUntilItRefills()
    {
        var budget = new OutputBudget(cpus: 1, _time);
        budget.Charge(1_260_000);
        using var watcher = new ProcessWatcher(TimeSpan.FromSeconds(10), NullLogger.Instance);
        using SafeFileHandle pacedWriter = AddPipe(budget, out Task paced);

        using SafeFileHandle otherWriter = AddPipe(null, out Task other);
        await other.WaitAsync(TestLimits.Hang);
        Assert.False(paced.IsCompleted);

        _time.Advance(TimeSpan.FromSeconds(1));
        await paced.WaitAsync(TestLimits.Hang);

        SafeFileHandle AddPipe(OutputBudget? pacing, out Task read)
        {
            (SafeFileHandle reader, SafeFileHandle writer) = ProcessWatcher.Pipe();
            var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _ = LibC.Write(writer, [1]);
            watcher.AddPipe(reader, "t1", () => !done.TrySetResult(), pacing);
            read = done.Task;
            return writer;
        }
    }

    private static string Concatenate(List<TaskLogLine> lines) =>
        string.Concat(lines.Select(static line => Text(line) + (line.IsPartial ? "" : "\n")));

    private static string Text(TaskLogLine line) => Encoding.UTF8.GetString(line.Data.Span);

    private static async Task<List<TaskLogLine>> ReadAsync(LineLog log, LogSubscriptionOptions options)
    {
        var lines = new List<TaskLogLine>();
        await foreach (TaskLogLine line in log.ReadAsync(options, default))
        {
            lines.Add(line);
        }

        return lines;
    }

    private static async Task<string> JoinAsync(LineLog log, LogSubscriptionOptions options) =>
        string.Join(' ', (await ReadAsync(log, options)).Select(Text));

    private LineLog Open() => new(_directory, _options.MaxLogBytes);

    private RawOutput Raw(LineLog log)
    {
        File.AppendAllText(RawPath, "");
        return new RawOutput(RawPath, LogStream.Stdout, log, _options, _time);
    }

    private void Write(string text) => File.AppendAllText(RawPath, text);
}
