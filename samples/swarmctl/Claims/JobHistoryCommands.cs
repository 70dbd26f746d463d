// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Globalization;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Jobs;
using Cause = Swarm.Api.Ext.ListJobCausesResponse.Types.Cause;
using JobList = Swarm.Api.Ext.ListJobsRequest.Types.List;

namespace Swarm.Samples.Swarmctl;

/// <summary>The commands of <c>swarmctl work</c> that say what queues have done.</summary>
internal static class JobHistoryCommands
{
    private const int DefaultLimit = 100;
    private const int DefaultPeriods = 60;

    public static Command Jobs(Cli cli)
    {
        Argument<string> queue = new("queue") { Description = "Name of the queue" };
        Option<string?> state = Flag.OneOf(
            "--state",
            "The list: succeeded (default), failed, retrying, cancelled, running or waiting",
            "succeeded",
            "failed",
            "retrying",
            "cancelled",
            "running",
            "waiting"
        );
        Option<string?> partition = Flag.Text("--partition", "Only jobs of this partition", "name");
        Option<string?> error = Flag.Text("--error", "Only jobs whose error contains this text", "text");
        Option<TimeSpan?> since = Flag.Duration("--since", "Only jobs that have got their state within this time");
        Option<TimeSpan?> until = Flag.Duration("--until", "Only jobs that have got their state at least this time ago");
        Option<long?> limit = LimitFlag();
        Option<string?> page = PageFlag();
        var flags = new ListFlags();
        return cli.CreateCommand(
            "jobs",
            "List the jobs of a queue, also those that have ended",
            [queue, state, partition, error, since, until, limit, page, .. flags.Symbols],
            async run =>
            {
                var request = new ListJobsRequest
                {
                    Work = run.Get(queue),
                    List = run.Result.GetWord<JobList>(state) ?? JobList.Succeeded,
                    Partition = run.Get(partition) ?? "",
                    ErrorText = run.Get(error) ?? "",
                    FromMs = (run.Now - run.Get(since))?.ToUnixTimeMilliseconds() ?? 0,
                    UntilMs = (run.Now - run.Get(until))?.ToUnixTimeMilliseconds() ?? 0,
                    Limit = (uint)(run.Get(limit) ?? DefaultLimit),
                    PageToken = run.Get(page) ?? "",
                };
                ListJobsResponse response = await run.Client.JobHistory.ListJobsAsync(request, run.Cancellation);
                Claim[] jobs = [.. response.Jobs];
                run.PrintList(
                    flags,
                    jobs,
                    static job => ForeignText.Clean(job.Key),
                    () =>
                        TextTable.Of(
                            jobs,
                            ("ID", static job => job.Key),
                            ("Partition", static job => job.Job.Partition),
                            ("Added", static job => FormatTime(job.Job.AddedMs)),
                            ("Since", static job => FormatTime(job.SinceMs)),
                            ("Duration", static job =>
                                job.Job.LastRun is { EndedMs: > 0, StartedMs: > 0 } last ? FormatSpan(last.DurationMs) : ""
                            ),
                            ("Host", static job => job.Job.LastRun?.Host ?? ""),
                            ("Error", static job => job.Error)
                        )
                );
                await PrintNextAsync(cli, response.NextPageToken);
            }
        );
    }

    public static Command Job(Cli cli)
    {
        Argument<string> queue = new("queue") { Description = "Name of the queue" };
        Argument<string> id = new("id") { Description = "ID of the job" };
        FormatFlag format = FormatFlag.ForInspect();
        return cli.CreateCommand(
            "job",
            "Show a job with its arguments, attempts and stack traces",
            [queue, id, .. format.Symbols],
            async run =>
            {
                JobDetails details = await run.Client.JobHistory.GetJobAsync(
                    run.Get(queue),
                    run.Get(id),
                    cancellationToken: run.Cancellation
                );
                if (!format.TryPrint(run, details))
                {
                    Print(details, run.Output);
                }
            }
        );
    }

    public static Command Failures(Cli cli)
    {
        Argument<string?> queue = OptionalQueue();
        Option<long?> limit = LimitFlag();
        Option<long?> page = Flag.Value("--page", "Continue an earlier list", "number", static text => Parse.Number(text, 0, int.MaxValue));
        var flags = new ListFlags();
        return cli.CreateCommand(
            "failures",
            "Group the failed and retrying jobs by their causes",
            [queue, limit, page, .. flags.Symbols],
            async run =>
            {
                int offset = (int)(run.Get(page) ?? 0);
                ListJobCausesResponse response = await run.Client.JobHistory.ListCausesAsync(
                    run.Result.GetValue(queue) ?? "",
                    offset,
                    (int)(run.Get(limit) ?? DefaultLimit),
                    run.Cancellation
                );
                Cause[] causes = [.. response.Causes];
                run.PrintList(
                    flags,
                    causes,
                    static cause => ForeignText.Clean(cause.Example.Key),
                    () =>
                        TextTable.Of(
                            causes,
                            ("Queue", static cause => WorkSummary.GetName(cause.Work)),
                            ("State", static cause => cause.IsRetrying ? "RETRYING" : "FAILED"),
                            ("Jobs", static cause => Format(cause.Count)),
                            ("First", static cause => FormatTime(cause.FirstMs)),
                            ("Last", static cause => FormatTime(cause.LastMs)),
                            ("Example", static cause => cause.Example.Key),
                            ("Error", static cause => cause.Example.Error)
                        )
                );
                await PrintNextAsync(cli, offset + causes.Length < response.Total ? Format(offset + causes.Length) : "");
            }
        );
    }

    public static Command Stats(Cli cli)
    {
        Argument<string?> queue = OptionalQueue();
        Option<bool> hours = new("--hours") { Description = "One row for each hour, and not for each minute" };
        Option<long?> limit = Flag.Value("--limit", $"Number of minutes or hours (default: {DefaultPeriods})", "number", static text =>
            Parse.Number(text, 1, JobHistoryOperations.MaxReportMinutes)
        );
        var flags = new ListFlags();
        return cli.CreateCommand(
            "stats",
            "Show the numbers and the times of jobs, by minute or by hour",
            [queue, hours, limit, .. flags.Symbols],
            async run =>
            {
                int count = (int)(run.Get(limit) ?? DefaultPeriods);
                JobReport report = await run.Client.JobHistory.GetReportAsync(
                    run.Result.GetValue(queue) ?? "",
                    count,
                    run.Get(hours),
                    run.Cancellation
                );
                JobPeriod[] periods = [.. report.Periods];
                run.PrintList(
                    flags,
                    periods,
                    static period => FormatTime(period.StartMs),
                    () =>
                        TextTable.Of(
                            periods,
                            ("From", static p => FormatTime(p.StartMs)),
                            ("Succeeded", static p => Format(p.Succeeded)),
                            ("Failed", static p => Format(p.Failed)),
                            ("Retried", static p => Format(p.Retried)),
                            ("Max Waiting", static p => Format(p.MaxWaiting)),
                            ("Mean Wait", static p => p.Attempts == 0 ? "" : FormatSpan(p.WaitedMs / p.Attempts)),
                            ("Mean Duration", static p => p.Attempts == 0 ? "" : FormatSpan(p.DurationMs / p.Attempts)),
                            ("Max Duration", static p => p.Attempts == 0 ? "" : FormatSpan(p.MaxDurationMs))
                        )
                );
                if (periods.Length < count)
                {
                    await cli.Error.WriteLineAsync(
                        $"Warning: the history has no complete numbers before {FormatTime(report.KnownSinceMs)}."
                    );
                }
            }
        );
    }

    public static Command Schedules(Cli cli)
    {
        Argument<string?> id = new("id") { Description = "ID of a schedule, to list its last runs", Arity = ArgumentArity.ZeroOrOne };
        Option<string?> prefix = Flag.Text("--prefix", "Only IDs that begin with this text", "text");
        Option<long?> limit = LimitFlag();
        Option<string?> page = PageFlag();
        var flags = new ListFlags();
        return cli.CreateCommand(
            "schedules",
            "List the schedules, or the last runs of one",
            [id, prefix, limit, page, .. flags.Symbols],
            async run =>
            {
                if (run.Result.GetValue(id) is { } one)
                {
                    JobRun[] runs = [.. (await run.Client.JobHistory.GetScheduleAsync(one, run.Cancellation)).LastRuns];
                    run.PrintList(flags, runs, static r => ForeignText.Clean(r.Key), () => RunTable(runs));
                    return;
                }

                int rows = (int)(run.Get(limit) ?? DefaultLimit);
                JobSchedule[] all =
                [
                    .. await run.Client.JobHistory.ListSchedulesAsync(run.Get(prefix) ?? "", run.Get(page) ?? "", rows, run.Cancellation),
                ];
                run.PrintList(
                    flags,
                    all,
                    static s => ForeignText.Clean(s.Id),
                    () =>
                        TextTable.Of(
                            all,
                            ("ID", static s => s.Id),
                            ("Queue", static s => WorkSummary.GetName(s.Work)),
                            ("Rule", static s => $"{s.Rule.Expression} ({s.Rule.TimeZone})"),
                            ("Next", static s => s.IsPaused ? "paused" : Human.FormatTime(s.Status.Next)),
                            ("Last Run", static s =>
                                s.LastRuns is [var last, ..] ? $"{Wire.Name(last.Outcome)} {FormatTime(last.EndedMs)}" : ""
                            ),
                            ("Problem", static s => s.Status.Problem)
                        )
                );
                await PrintNextAsync(cli, all.Length == rows ? all[^1].Id : "");
            }
        );
    }

    private static Argument<string?> OptionalQueue() =>
        new("queue") { Description = "Name of the queue (default: all queues)", Arity = ArgumentArity.ZeroOrOne };

    private static Option<long?> LimitFlag() =>
        Flag.Value("--limit", $"Maximum number of rows (default: {DefaultLimit})", "number", static text =>
            Parse.Number(text, 1, JobHistoryOperations.MaxPageSize)
        );

    private static Option<string?> PageFlag() => Flag.Text("--page", "Continue an earlier list", "token");

    private static Task PrintNextAsync(Cli cli, string token) =>
        token.Length == 0
            ? Task.CompletedTask
            : cli.Error.WriteLineAsync(
                $"For the next rows, add: --page '{ForeignText.Clean(token).Replace("'", "'\\''", StringComparison.Ordinal)}'"
            );

    private static TextTable RunTable(JobRun[] runs) =>
        TextTable.Of(
            runs,
            ("Job", static r => r.Key),
            ("Planned", static r => r.Planned is { TimeMs: > 0 } planned ? FormatTime(planned.TimeMs) : "manual"),
            ("Outcome", static r => Wire.Name(r.Outcome)),
            ("Started", static r => FormatTime(r.StartedMs)),
            ("Duration", static r => r.StartedMs == 0 ? "" : FormatSpan(r.DurationMs)),
            ("Host", static r => r.Host),
            ("Error", static r => r.Error)
        );

    private static void Print(JobDetails details, TextWriter output)
    {
        Claim job = details.Job;
        var fields = new FieldList();
        fields.Add("ID", job.Key);
        bool isDeleted =
            !details.IsStored && details.Runs[0].Outcome is not (JobRun.Types.Outcome.Succeeded or JobRun.Types.Outcome.Cancelled);
        fields.Add("State", isDeleted ? "DELETED" : Wire.Name(job.State));
        fields.AddIfSet("Waits For", WaitReasons.Describe(job.Explanation.WaitReason));
        fields.Add("Added", FormatTime(job.Job.AddedMs));
        fields.AddIfSet("Partition", job.Job.Partition);
        fields.AddIfSet(
            "Not Before",
            job.State == Claim.Types.State.Waiting ? FormatTime(job.DelayMs > 0 ? job.SinceMs + job.DelayMs : job.Job.RunAtMs) : ""
        );
        fields.AddIfSet("Follows", job.Job.After);
        fields.AddIfSet("Batch", job.Job.Batch);
        fields.Add("Arguments", details.HasData ? job.Job.Arguments.ToStringUtf8() : "not known");
        foreach ((string name, string value) in JobHeaders.Parser.ParseFrom(job.Job.Headers).Values)
        {
            fields.Add("Header", $"{name}={value}");
        }

        fields.AddIfSet("Result", job.Job.Result.ToStringUtf8());
        fields.WriteTo(output);
        foreach (JobRun attempt in details.Runs)
        {
            var lines = new FieldList();
            lines.Add("Attempt", Wire.Name(attempt.Outcome));
            lines.AddIfSet(" Started", FormatTime(attempt.StartedMs));
            lines.AddIfSet(" Ended", FormatTime(attempt.EndedMs));
            lines.AddIfSet(" Host", attempt.Host);
            lines.AddIfSet(" Trace", attempt.TraceId);
            output.WriteLine();
            lines.WriteTo(output);
            string[] texts = [attempt.Error, details.StackTraces.GetValueOrDefault(attempt.StackTraceId, "")];
            foreach (string text in texts.Where(static text => text.Length > 0))
            {
                output.WriteLine(ForeignText.CleanLines(text));
            }
        }
    }

    private static string FormatTime(long milliseconds) =>
        milliseconds == 0 ? "" : Human.FormatTime(DateTimeOffset.FromUnixTimeMilliseconds(milliseconds).ToTimestamp());

    private static string FormatSpan(long milliseconds) => GoDuration.Format(TimeSpan.FromMilliseconds(milliseconds));

    private static string Format(long number) => number.ToString(CultureInfo.InvariantCulture);
}
