// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>
/// Tests that every log line can be read exactly once and in order, both while the workload is running and after it exits.
/// </summary>
internal static class LogCases
{
    private const ConformanceFeatures Logs = ConformanceFeatures.Logs;
    private const ConformanceFeatures Exits = ConformanceFeatures.Logs | ConformanceFeatures.Exits;
    private const ConformanceFeatures Adoption = ConformanceFeatures.Logs | ConformanceFeatures.Adoption;
    private const int Many = 500;

    private static readonly string[] Out = ["first", "", "  with blanks  ", "überall ☃", "last"];
    private static readonly string[] Err = ["wrong", "very wrong"];

    private static ConformanceWork WorkWithOutput => ConformanceWork.UntilStopped with { OutputLines = Out, ErrorLines = Err };

    private static IEnumerable<string> Lines => [.. Out.Select(static l => "Stdout " + l), .. Err.Select(static l => "Stderr " + l)];

    public static void AddTo(CaseList cases)
    {
        cases.Add(
            Logs,
            "Logs_RunningWork_AreComplete",
            "Log lines from running work can be read, each tagged with its stream.",
            RunningAsync
        );
        cases.Add(
            Exits,
            "Logs_AfterTheEnd_AreComplete",
            "After the work exits, every read returns all lines, including the last one.",
            EndedAsync
        );
        cases.Add(
            Exits,
            "Logs_ManyLines_KeepTheirOrder",
            $"{Many} lines arrive in the order they were written, each exactly once.",
            ManyAsync
        );
        cases.Add(Exits, "Logs_Tail_ReturnsLastLines", "A tail of n, written as -(n+1), returns the last n lines.", TailAsync);
        cases.Add(Exits, "Logs_Streams_AreSeparate", "Reading one stream returns only that stream's lines.", StreamsAsync);
        cases.Add(Exits, "Logs_Since_SkipsOlderLines", "A read with a start time skips older lines.", SinceAsync);
        cases.Add(Exits, "Logs_Follow_EndsWithTheWork", "Following returns every line and completes when the work exits.", FollowExitAsync);
        cases.Add(
            Logs,
            "Logs_FollowRunningWork_ContinuesUntilCancelled",
            "Following running work continues until it is canceled.",
            FollowAsync
        );
        cases.Add(Adoption, "Logs_AfterCrash_AreNotDuplicated", "After an agent crash, each line appears exactly once.", CrashAsync);
    }

    private static async Task RunningAsync(CaseContext bench)
    {
        TaskUnderTest subject = await bench.StartNewTaskAsync(WorkWithOutput);
        await AllWrittenAsync(bench, subject);
        ExpectLines(Lines, await ReadAsync(bench, subject));
        await subject.ShutdownAsync();
        ExpectLines(Lines, await ReadAsync(bench, subject));
    }

    private static async Task EndedAsync(CaseContext bench)
    {
        TaskUnderTest subject = await EndedAsync(bench, WorkWithOutput);
        ExpectLines(Lines, await ReadAsync(bench, subject));
        await subject.ReopenAsync();
        List<TaskLogLine> lines = await ReadRawAsync(bench, subject, new LogSubscriptionOptions());
        ExpectLines(Lines, [.. lines.Select(Text)]);
        foreach (LogStream stream in new[] { LogStream.Stdout, LogStream.Stderr })
        {
            DateTimeOffset[] times = [.. lines.Where(l => l.Stream == stream).Select(static l => l.Timestamp)];
            CaseContext.Require(times.SequenceEqual(times.Order()), $"the timestamps of the {stream} lines are out of order");
        }
    }

    private static async Task ManyAsync(CaseContext bench)
    {
        string[] many = [.. Enumerable.Range(1, Many).Select(static i => string.Create(CultureInfo.InvariantCulture, $"line {i}"))];
        TaskUnderTest subject = await EndedAsync(bench, ConformanceWork.UntilStopped with { OutputLines = many });
        ExpectLines(many.Select(static l => "Stdout " + l), await ReadAsync(bench, subject));
    }

    private static async Task TailAsync(CaseContext bench)
    {
        TaskUnderTest subject = await EndedAsync(bench, ConformanceWork.UntilStopped with { OutputLines = Out });
        foreach (int count in new[] { 0, 1, 3, 100 })
        {
            var options = new LogSubscriptionOptions { Tail = -(count + 1) };
            ExpectLines(Out.TakeLast(count).Select(static l => "Stdout " + l), await ReadAsync(bench, subject, options));
        }
    }

    private static async Task StreamsAsync(CaseContext bench)
    {
        TaskUnderTest subject = await EndedAsync(bench, WorkWithOutput);
        foreach (LogStream stream in new[] { LogStream.Stdout, LogStream.Stderr })
        {
            var options = new LogSubscriptionOptions { Streams = { stream } };
            string name = stream.ToString();
            ExpectLines(Lines.Where(line => line.StartsWith(name, StringComparison.Ordinal)), await ReadAsync(bench, subject, options));
        }
    }

    private static async Task SinceAsync(CaseContext bench)
    {
        TaskUnderTest subject = await EndedAsync(bench, WorkWithOutput);
        List<TaskLogLine> all = await ReadRawAsync(bench, subject, new LogSubscriptionOptions());
        CaseContext.Require(all.Count > 0, "there are no lines");
        DateTimeOffset last = all.Max(static l => l.Timestamp);
        var later = new LogSubscriptionOptions { Since = Timestamp.FromDateTimeOffset(last + TimeSpan.FromMilliseconds(1)) };
        ExpectLines([], await ReadAsync(bench, subject, later));
        DateTimeOffset first = all.Min(static l => l.Timestamp);
        var before = new LogSubscriptionOptions { Since = Timestamp.FromDateTimeOffset(first - TimeSpan.FromSeconds(1)) };
        ExpectLines(Lines, await ReadAsync(bench, subject, before));
    }

    private static async Task FollowExitAsync(CaseContext bench)
    {
        TaskUnderTest subject = bench.NewTask(WorkWithOutput with { ExitCode = 0 });
        await subject.PrepareAsync();
        Task<List<string>> follow = ReadAsync(bench, subject, new LogSubscriptionOptions { Follow = true });
        await subject.StartAsync();
        await subject.ExpectExitAsync(0);
        await bench.ExpectSuccessAsync("following the logs of exited work", follow);
        ExpectLines(Lines, await follow);
    }

    private static async Task FollowAsync(CaseContext bench)
    {
        TaskUnderTest subject = await bench.StartNewTaskAsync(WorkWithOutput);
        using var cancel = CancellationTokenSource.CreateLinkedTokenSource(bench.Cancellation);
        var all = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var seen = new List<string>();
        Task follow = FollowAsync(
            subject,
            line =>
            {
                seen.Add(line);
                if (seen.Count == Out.Length + Err.Length)
                {
                    all.TrySetResult();
                }
            },
            cancel.Token
        );
        await bench.ExpectSuccessAsync("following the logs of running work", all.Task);
        await bench.WaitBrieflyAsync();
        CaseContext.Require(!follow.IsCompleted, "following the logs completed, but the work is still running");
        cancel.Cancel();
        await bench.WaitForCompletionAsync("following the logs after cancellation", follow);
        CaseContext.Require(
            CallOutcome.Of(follow),
            CallOutcomeKind.Canceled | CallOutcomeKind.Succeeded,
            "following the logs after cancellation"
        );
        ExpectLines(Lines, seen);
        await subject.ExpectRunningAsync();
    }

    private static async Task CrashAsync(CaseContext bench)
    {
        TaskUnderTest subject = await bench.StartNewTaskAsync(WorkWithOutput);
        for (int times = 0; times < 3; times++)
        {
            await bench.CrashAsync();
            await AllWrittenAsync(bench, subject);
            ExpectLines(Lines, await ReadAsync(bench, subject));
        }

        await subject.ShutdownAsync();
        ExpectLines(Lines, await ReadAsync(bench, subject));
    }

    private static async Task AllWrittenAsync(CaseContext bench, TaskUnderTest subject)
    {
        List<string> seen = [];
        try
        {
            await bench.EventuallyAsync("all lines are available", async () =>
            {
                seen = await ReadAsync(bench, subject);
                return seen.Count >= Out.Length + Err.Length;
            });
        }
        catch (ConformanceException e)
        {
            throw new ConformanceException($"{e.Message}; there are {Show([.. seen])}", e);
        }
    }

    private static async Task<TaskUnderTest> EndedAsync(CaseContext bench, ConformanceWork work)
    {
        TaskUnderTest subject = await bench.StartNewTaskAsync(work with { ExitCode = 0 });
        await subject.ExpectExitAsync(0);
        return subject;
    }

    private static async Task<List<string>> ReadAsync(CaseContext bench, TaskUnderTest subject, LogSubscriptionOptions? options = null) =>
        [.. (await ReadRawAsync(bench, subject, options ?? new LogSubscriptionOptions())).Select(Text)];

    private static async Task<List<TaskLogLine>> ReadRawAsync(CaseContext bench, TaskUnderTest subject, LogSubscriptionOptions options)
    {
        var lines = new List<TaskLogLine>();
        Task reading = CollectAsync(Source(subject), options, lines.Add, bench.Cancellation);
        await bench.ExpectSuccessAsync("reading the logs", reading);
        return lines;
    }

    private static Task FollowAsync(TaskUnderTest subject, Action<string> line, CancellationToken cancellation) =>
        CollectAsync(Source(subject), new LogSubscriptionOptions { Follow = true }, raw => line(Text(raw)), cancellation);

    private static async Task CollectAsync(
        ITaskLogSource source,
        LogSubscriptionOptions options,
        Action<TaskLogLine> add,
        CancellationToken cancellation
    )
    {
        await foreach (TaskLogLine line in source.ReadLogsAsync(options, cancellation))
        {
            // The executor may reuse the buffer, so the bytes are copied.
            add(line with { Data = line.Data.ToArray() });
        }
    }

    private static ITaskLogSource Source(TaskUnderTest subject) =>
        subject.Controller as ITaskLogSource
        ?? throw new ConformanceException("the target declares the Logs feature, but its controllers do not implement ITaskLogSource");

    private static string Text(TaskLogLine line) => $"{line.Stream} {Encoding.UTF8.GetString(line.Data.Span).TrimEnd('\r', '\n')}";

    // The two streams may interleave arbitrarily, but each must preserve its order.
    private static void ExpectLines(IEnumerable<string> expected, IReadOnlyList<string> seen)
    {
        string[] sorted = [.. seen.OrderBy(static line => line.StartsWith("Stderr", StringComparison.Ordinal))];
        string[] right = [.. expected];
        CaseContext.Require(
            right.SequenceEqual(sorted, StringComparer.Ordinal),
            $"the logs differ from the written lines. Expected {Show(right)}, but found {Show(sorted)}"
        );
    }

    private static string Show(string[] lines)
    {
        const int max = 12;
        string more = lines.Length > max ? $" and {lines.Length - max} more" : "";
        return $"{lines.Length} lines: [{string.Join(" | ", lines.Take(max))}]{more}";
    }
}
