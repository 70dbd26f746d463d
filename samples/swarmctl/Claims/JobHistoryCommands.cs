// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Globalization;
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Jobs;
using Cause = Swarm.Api.Ext.ListJobCausesResponse.Types.Cause;
using JobList = Swarm.Api.Ext.ListJobsRequest.Types.List;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl work</c> subcommands that query job history.</summary>
internal static class JobHistoryCommands
{
    private const int DefaultLimit = 100;
    private const int DefaultPeriods = 60;

    public static Command Jobs(Cli cli)
    {
        Argument<string> kind = new("kind") { Description = "Job kind" };
        Option<string?> state = Flag.OneOf(
            "--state",
            "State to list: succeeded (default), failed, retrying, canceled, running or waiting",
            "succeeded",
            "failed",
            "retrying",
            "canceled",
            "running",
            "waiting"
        );
        Option<string?> partition = Flag.Text("--partition", "Only show jobs in this partition", "name");
        Option<string?> error = Flag.Text("--error", "Only show jobs whose error contains this text", "text");
        Option<TimeSpan?> since = Flag.Duration("--since", "Only show jobs that entered their state within this duration");
        Option<TimeSpan?> until = Flag.Duration("--until", "Only show jobs that entered their state at least this long ago");
        Option<long?> limit = LimitFlag();
        Option<string?> page = PageFlag();
        var flags = new ListFlags();
        return cli.CreateCommand(
            "jobs",
            "List the jobs of a kind, including completed ones",
            [kind, state, partition, error, since, until, limit, page, .. flags.Symbols],
            async run =>
            {
                var request = new ListJobsRequest
                {
                    Work = ToWork(run.Get(kind)),
                    List = run.Result.GetWord<JobList>(state) ?? JobList.Succeeded,
                    Partition = run.Get(partition) ?? "",
                    ErrorText = run.Get(error) ?? "",
                    FromMs = (run.Now - run.Get(since))?.ToUnixTimeMilliseconds() ?? 0,
                    UntilMs = (run.Now - run.Get(until))?.ToUnixTimeMilliseconds() ?? 0,
                    Limit = (uint)(run.Get(limit) ?? DefaultLimit),
                    PageToken = run.Get(page) ?? "",
                };
                ListJobsResponse response = await ReadAsync(run, (api, call) => api.ListJobsAsync(request, call));
                Claim[] jobs = [.. response.Jobs];
                run.PrintList(
                    flags,
                    jobs,
                    static job => GetId(job.Work, job.Key),
                    () =>
                        TextTable.Of(
                            jobs,
                            ("ID", static job => GetId(job.Work, job.Key)),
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
        Argument<string> id = new("id") { Description = "Job ID such as sendmail:order-7, or a job kind followed by a key" };
        Argument<string?> key = new("key") { Description = "Unique key of the job", Arity = ArgumentArity.ZeroOrOne };
        FormatFlag format = FormatFlag.ForInspect();
        return cli.CreateCommand(
            "job",
            "Show a job with its arguments, attempts and stack traces",
            [id, key, .. format.Symbols],
            async run =>
            {
                GetJobRequest request = run.Result.GetValue(key) is { } uniqueKey
                    ? new GetJobRequest { Work = ToWork(run.Get(id)), Key = uniqueKey }
                    : ParseId(run.Get(id));
                JobDetails details = await ReadAsync(run, (api, call) => api.GetJobAsync(request, call));
                if (!format.TryPrint(run, details))
                {
                    Print(details, run.Output);
                }
            }
        );
    }

    public static Command Failures(Cli cli)
    {
        Argument<string?> kind = OptionalKind();
        Option<long?> limit = LimitFlag();
        Option<long?> page = Flag.Value("--page", "Token for the next page", "number", static text => Parse.Number(text, 0, int.MaxValue));
        var flags = new ListFlags();
        return cli.CreateCommand("failures", "Group failed and retrying jobs by cause", [kind, limit, page, .. flags.Symbols], async run =>
        {
            int offset = (int)(run.Get(page) ?? 0);
            var request = new ListJobCausesRequest
            {
                Work = ToWork(run.Result.GetValue(kind) ?? ""),
                Offset = (uint)offset,
                Limit = (uint)(run.Get(limit) ?? DefaultLimit),
            };
            ListJobCausesResponse response = await ReadAsync(run, (api, call) => api.ListCausesAsync(request, call));
            Cause[] causes = [.. response.Causes];
            run.PrintList(
                flags,
                causes,
                static cause => GetId(cause.Work, cause.Example.Key),
                () =>
                    TextTable.Of(
                        causes,
                        ("Kind", static cause => WorkSummary.GetName(cause.Work)),
                        ("State", static cause => cause.IsRetrying ? "RETRYING" : "FAILED"),
                        ("Jobs", static cause => Format(cause.Count)),
                        ("First", static cause => FormatTime(cause.FirstMs)),
                        ("Last", static cause => FormatTime(cause.LastMs)),
                        ("Example", static cause => GetId(cause.Work, cause.Example.Key)),
                        ("Error", static cause => cause.Example.Error)
                    )
            );
            await PrintNextAsync(cli, offset + causes.Length < response.Total ? Format(offset + causes.Length) : "");
        });
    }

    public static Command Stats(Cli cli)
    {
        Argument<string?> kind = OptionalKind();
        Option<bool> hours = new("--hours") { Description = "Show one row per hour instead of per minute" };
        Option<long?> limit = Flag.Value("--limit", $"Number of minutes or hours (default: {DefaultPeriods})", "number", static text =>
            Parse.Number(text, 1, ClaimLimits.MaxHistoryMinutes)
        );
        var flags = new ListFlags();
        return cli.CreateCommand(
            "stats",
            "Show job counts and timings by minute or hour",
            [kind, hours, limit, .. flags.Symbols],
            async run =>
            {
                int count = (int)(run.Get(limit) ?? DefaultPeriods);
                var request = new GetJobReportRequest
                {
                    Work = ToWork(run.Result.GetValue(kind) ?? ""),
                    Periods = (uint)count,
                    ByHour = run.Get(hours),
                };
                JobReport report = await ReadAsync(run, (api, call) => api.GetReportAsync(request, call));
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
                    await cli.Error.WriteLineAsync($"Warning: statistics before {FormatTime(report.KnownSinceMs)} are incomplete.");
                }
            }
        );
    }

    public static Command Schedules(Cli cli)
    {
        Argument<string?> id = new("id") { Description = "Schedule ID, to list its recent runs", Arity = ArgumentArity.ZeroOrOne };
        Option<string?> prefix = Flag.Text("--prefix", "Only show IDs with this prefix", "text");
        Option<long?> limit = LimitFlag();
        Option<string?> page = PageFlag();
        var flags = new ListFlags();
        return cli.CreateCommand(
            "schedules",
            "List schedules, or the recent runs of one schedule",
            [id, prefix, limit, page, .. flags.Symbols],
            async run =>
            {
                if (run.Result.GetValue(id) is { } one)
                {
                    JobSchedule schedule = Array.Find(await ListSchedulesAsync(run, one, after: "", limit: 1), s => s.Id == one)
                        ?? throw new SwarmException(SwarmErrorCode.NotFound, $"schedule '{one}' does not exist. IDs are case-sensitive");
                    JobRun[] runs = [.. schedule.LastRuns];
                    run.PrintList(flags, runs, r => GetId(schedule.Work, r.Key), () => RunTable(schedule.Work, runs));
                    return;
                }

                int rows = (int)(run.Get(limit) ?? DefaultLimit);
                JobSchedule[] all = await ListSchedulesAsync(run, run.Get(prefix) ?? "", run.Get(page) ?? "", rows);
                run.PrintList(
                    flags,
                    all,
                    static s => UntrustedText.Sanitize(s.Id),
                    () =>
                        TextTable.Of(
                            all,
                            ("ID", static s => s.Id),
                            ("Kind", static s => WorkSummary.GetName(s.Work)),
                            ("Rule", static s => $"{s.Rule.Expression} ({s.Rule.TimeZone})"),
                            ("Next", static s => s.IsPaused ? "paused" : FormatNext(s.Status)),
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

    /// <summary>Formats a schedule's next occurrence, or returns an empty string if the leader hasn't computed it yet.</summary>
    public static string FormatNext(ScheduleStatus? status) =>
        status switch
        {
            null or { Rule: "" } => "",
            { Next: null } => "Never",
            _ => Human.FormatTime(status.Next),
        };

    /// <summary>Splits a job ID into a work ID and a key.</summary>
    public static GetJobRequest ParseId(string id) =>
        JobId.TryParse(id, out string? kind, out string? key)
            ? new GetJobRequest { Work = ToWork(kind), Key = key }
            : throw new SwarmException(SwarmErrorCode.NotFound, $"'{id}' is not a job ID. Use the form KIND:KEY, such as sendmail:order-7");

    private static string GetId(string work, string key) => UntrustedText.Sanitize(JobId.Create(ClaimIds.GetName(work), key));

    private static string ToWork(string kind) =>
        kind.Length == 0 || kind.Contains('/', StringComparison.Ordinal) ? kind.ToLowerInvariant() : ClaimIds.OfWork(WorkKind.Job, kind);

    // Call the gRPC API directly, because --format json prints the wire messages.
    private static Task<T> ReadAsync<T>(Invocation run, Func<JobHistory.JobHistoryClient, CallOptions, AsyncUnaryCall<T>> read) =>
        JobConnection
            .Create(run.Client)
            .ReadAsync((invoker, call) => read(new JobHistory.JobHistoryClient(invoker), call), run.Cancellation);

    private static async Task<JobSchedule[]> ListSchedulesAsync(Invocation run, string prefix, string after, int limit)
    {
        var request = new ListSchedulesRequest
        {
            Prefix = prefix,
            After = after,
            Limit = (uint)limit,
            WithRuns = true,
        };
        ListSchedulesResponse response = await JobConnection
            .Create(run.Client)
            .ReadAsync((invoker, call) => new Claims.ClaimsClient(invoker).ListSchedulesAsync(request, call), run.Cancellation);
        return [.. response.Schedules];
    }

    private static Argument<string?> OptionalKind() =>
        new("kind") { Description = "Job kind (default: all kinds)", Arity = ArgumentArity.ZeroOrOne };

    private static Option<long?> LimitFlag() =>
        Flag.Value("--limit", $"Maximum number of rows (default: {DefaultLimit})", "number", static text =>
            Parse.Number(text, 1, ClaimLimits.MaxBatch)
        );

    private static Option<string?> PageFlag() => Flag.Text("--page", "Token for the next page", "token");

    private static Task PrintNextAsync(Cli cli, string token) =>
        token.Length == 0
            ? Task.CompletedTask
            : cli.Error.WriteLineAsync(
                $"For the next page, add: --page '{UntrustedText.Sanitize(token).Replace("'", "'\\''", StringComparison.Ordinal)}'"
            );

    private static TextTable RunTable(string work, JobRun[] runs) =>
        TextTable.Of(
            runs,
            ("Job", r => GetId(work, r.Key)),
            ("Scheduled", static r => r.Occurrence is { TimeMs: > 0 } occurrence ? FormatTime(occurrence.TimeMs) : "manual"),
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
        fields.Add("ID", GetId(job.Work, job.Key));
        fields.AddIfSet("Queue", job.Explanation.Queue);
        bool isDeleted =
            !details.IsStored && details.Runs[0].Outcome is not (JobRun.Types.Outcome.Succeeded or JobRun.Types.Outcome.Canceled);
        fields.Add("State", isDeleted ? "DELETED" : Wire.Name(job.State));
        fields.AddIfSet("Waits For", WaitReasons.Describe(job.Explanation.WaitReason));
        fields.Add("Added", FormatTime(job.Job.AddedMs));
        fields.AddIfSet("Partition", job.Job.Partition);
        fields.AddIfSet(
            "Not Before",
            job.State == Claim.Types.State.Waiting ? FormatTime(job.DelayMs > 0 ? job.SinceMs + job.DelayMs : job.Job.RunAtMs) : ""
        );
        fields.AddIfSet("Follows", FormatLink(job.Job.After));
        fields.AddIfSet("Batch", FormatLink(job.Job.Batch));
        fields.Add("Arguments", details.HasData ? job.Job.Arguments.ToStringUtf8() : "unknown");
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
                output.WriteLine(UntrustedText.SanitizeLines(text));
            }
        }
    }

    private static string FormatTime(long milliseconds) =>
        milliseconds == 0 ? "" : Human.FormatTime(DateTimeOffset.FromUnixTimeMilliseconds(milliseconds).ToTimestamp());

    private static string FormatLink(string claimId) => claimId.Split('/', 3) is [_, var kind, var key] ? JobId.Create(kind, key) : "";

    private static string FormatSpan(long milliseconds) => GoDuration.Format(TimeSpan.FromMilliseconds(milliseconds));

    private static string Format(long number) => number.ToString(CultureInfo.InvariantCulture);
}
