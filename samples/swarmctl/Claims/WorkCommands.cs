// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Globalization;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Jobs;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl work</c> commands.</summary>
internal static class WorkCommands
{
    private const int DefaultLimit = 100;
    private const int MaxLimit = 1_000_000;

    private static readonly State[] StateOrder = [State.Failed, State.Running, State.Waiting, State.Canceled, State.Succeeded, State.Busy];

    /// <summary>Creates the commands.</summary>
    /// <param name="cli">The CLI context.</param>
    /// <returns>The command group.</returns>
    public static Command Build(Cli cli) =>
        Cli.CreateGroup(
            "work",
            "Manage application jobs, queues, keyed work, leader-only work and locks",
            Cancel(cli),
            Delete(cli),
            JobHistoryCommands.Failures(cli),
            Inspect(cli),
            JobHistoryCommands.Job(cli),
            JobHistoryCommands.Jobs(cli),
            List(cli),
            SetPause(cli, "pause", "Pause a job kind or a queue. Running jobs continue", static (jobs, isQueue) =>
                isQueue ? jobs.PauseQueueAsync : jobs.PauseKindAsync
            ),
            Ps(cli),
            Remove(cli),
            SetPause(cli, "resume", "Resume a job kind or a queue", static (jobs, isQueue) =>
                isQueue ? jobs.ResumeQueueAsync : jobs.ResumeKindAsync
            ),
            Retry(cli),
            Revoke(cli),
            Run(cli),
            JobHistoryCommands.Schedules(cli),
            JobHistoryCommands.Stats(cli)
        );

    private static Argument<string> WorkArgument() =>
        new("work name") { Description = "Name or ID of the work, for example sendmail, job/sendmail or locks" };

    private static Argument<string> WorkOrJobArgument() =>
        new("work name") { Description = "Name or ID of the work, or a job ID such as sendmail:order-7" };

    private static Argument<string[]> KeysArgument() =>
        new("key") { Description = "Keys as listed by 'work ps', or more job IDs after a job ID", Arity = ArgumentArity.ZeroOrMore };

    private static Command List(Cli cli)
    {
        var flags = new ListFlags();
        return cli.CreateCommand("ls", "List all work", flags.Symbols, async run =>
        {
            WorkSummary[] byId = Names.Sort(await run.Client.Work.ListAsync(run.Cancellation), static w => w.Id);
            WorkSummary[] all = [.. byId.OrderBy(static w => w.Kind != WorkKind.Job)];
            Struct[] messages = [.. all.Select(ToMessage)];
            run.PrintList(flags, messages, static m => UntrustedText.Sanitize(m.Fields["id"].StringValue), () => WorkTable(all));
        });
    }

    private static Command Ps(Cli cli)
    {
        Argument<string> work = WorkArgument();
        Option<string?> state = Flag.OneOf(
            "--state",
            "Only show this state: waiting, running, failed, succeeded or canceled",
            "waiting",
            "running",
            "failed",
            "succeeded",
            "canceled"
        );
        Option<long?> limit = Flag.Value(
            "--limit",
            $"Maximum number of rows, or 0 for all (default: {DefaultLimit})",
            "number",
            static text => Parse.Number(text, 0, MaxLimit)
        );
        var flags = new ListFlags();
        return cli.CreateCommand("ps", "List jobs, keys or locks by work name", [work, state, limit, .. flags.Symbols], async run =>
        {
            WorkSummary found = await run.Client.Work.ResolveAsync(run.Get(work), run.Cancellation);
            int rows = (int)(run.Get(limit) ?? DefaultLimit);

            // Request one extra row to detect truncation.
            int requested = rows == 0 ? 0 : rows + 1;
            IReadOnlyList<Claim> claims = run.Result.GetWord<State>(state) is { } selected
                ? await run.Client.Work.ListClaimsAsync(found.Id, selected, requested, cancellationToken: run.Cancellation)
                : await ListByStateAsync(run, found, requested);
            Claim[] shown = [.. claims.Take(rows == 0 ? claims.Count : rows)];
            Names names = await run.ReadNamesAsync();
            run.PrintList(flags, shown, c => UntrustedText.Sanitize(GetKey(found, c)), () => ClaimTable(found, shown, names, run.Now));
            if (shown.Length < claims.Count)
            {
                await cli.Error.WriteLineAsync(
                    $"Warning: only showing the first {Human.Count(rows, "row")}. Use --limit 0 to show all, or filter with --state."
                );
            }
        });
    }

    private static async Task<IReadOnlyList<Claim>> ListByStateAsync(Invocation run, WorkSummary work, int limit)
    {
        // Try a single call first, because per-state calls can miss a claim that changes state between them.
        IReadOnlyList<Claim> all = await run.Client.Work.ListClaimsAsync(work.Id, null, limit, cancellationToken: run.Cancellation);
        if (limit == 0 || all.Count < limit)
        {
            return [.. all.OrderBy(static c => Array.IndexOf(StateOrder, c.State))];
        }

        Claim[] first = [];
        foreach (State state in StateOrder)
        {
            if (first.Length < limit)
            {
                IReadOnlyList<Claim> more = await run.Client.Work.ListClaimsAsync(
                    work.Id,
                    state,
                    limit,
                    cancellationToken: run.Cancellation
                );
                first = [.. first.UnionBy(more, static c => c.Key).Take(limit)];
            }
        }

        return first;
    }

    private static Command Inspect(Cli cli)
    {
        Argument<string> work = WorkArgument();
        FormatFlag format = FormatFlag.ForInspect();
        return cli.CreateCommand("inspect", "Inspect work, including its schedule history", [work, .. format.Symbols], async run =>
        {
            WorkSummary found = await run.Client.Work.ResolveAsync(run.Get(work), run.Cancellation);
            if (!format.TryPrint(run, ToMessage(found)))
            {
                Fields(found).WriteTo(run.Output);
            }
        });
    }

    private static Command Run(Cli cli)
    {
        Argument<string> id = new("id") { Description = "Schedule ID" };
        return cli.CreateCommand("run", "Trigger a schedule and print the new job's ID", [id], async run =>
        {
            Cli.Require(
                ClaimIds.IsValidKey(run.Get(id)) && run.Get(id).Length <= ClaimLimits.MaxScheduleIdLength,
                "invalid schedule ID. Run 'swarmctl work schedules' to list the IDs"
            );
            run.Output.WriteLine((await run.Client.Schedules.TriggerAsync(run.Get(id), run.Cancellation)).Id);
        });
    }

    private static Command Cancel(Cli cli)
    {
        Argument<string> work = WorkOrJobArgument();
        Argument<string[]> keys = KeysArgument();
        return cli.CreateCommand("cancel", "Cancel jobs, or remove keys with their checkpoints", [work, keys], run =>
            ForEachKeyAsync(run, work, keys, (id, key) =>
                IsJobKind(id)
                    ? ChangeJobAsync(run, id, key, run.Client.Jobs.CancelAsync, "has already completed or been canceled")
                    : run.Client.Work.RemoveKeyAsync(id, key, run.Cancellation)
            )
        );
    }

    private static Command Retry(Cli cli)
    {
        Argument<string> work = WorkOrJobArgument();
        Argument<string[]> keys = KeysArgument();
        Option<bool> failed = new("--failed") { Description = "Retry all failed jobs of the kind" };
        const string Description = "Retry failed jobs, skip a delay or lift a quarantine";
        return cli.CreateCommand("retry", Description, [work, keys, failed], async run =>
        {
            if (SelectsFailed(run, keys, failed))
            {
                int count = await run.Client.Jobs.RetryFailedAsync(await ResolveKindAsync(run, work), run.Cancellation);
                run.Output.WriteLine($"Retried {Human.Count(count, "job")}.");
                return;
            }

            await ForEachKeyAsync(run, work, keys, (id, key) =>
                IsJobKind(id)
                    ? ChangeJobAsync(run, id, key, run.Client.Jobs.RetryAsync, "is running, or is waiting without a delay")
                    : run.Client.Work.RetryAsync(id, key, run.Cancellation)
            );
        });
    }

    private static Command Delete(Cli cli)
    {
        Argument<string> work = WorkOrJobArgument();
        Argument<string[]> keys = KeysArgument();
        Option<bool> failed = new("--failed") { Description = "Delete all failed jobs of the kind" };
        return cli.CreateCommand("delete", "Delete jobs that are not running", [work, keys, failed], async run =>
        {
            if (SelectsFailed(run, keys, failed))
            {
                int count = await run.Client.Jobs.DeleteFailedAsync(await ResolveKindAsync(run, work), run.Cancellation);
                run.Output.WriteLine($"Deleted {Human.Count(count, "job")}.");
                return;
            }

            await ForEachKeyAsync(run, work, keys, (id, key) =>
            {
                Cli.Require(IsJobKind(id), "only jobs can be deleted. You can revoke a lock, or cancel a key");
                return ChangeJobAsync(run, id, key, run.Client.Jobs.DeleteAsync, "was not deleted");
            });
        });
    }

    private static Command Revoke(Cli cli)
    {
        Argument<string> work = WorkOrJobArgument();
        Argument<string[]> keys = KeysArgument();
        return cli.CreateCommand("revoke", "Revoke work or a lock from its host. Its code may still be running", [work, keys], run =>
            ForEachKeyAsync(run, work, keys, (id, key) => run.Client.Work.RevokeAsync(id, key, run.Cancellation))
        );
    }

    private static Command Remove(Cli cli)
    {
        Argument<string> work = WorkArgument();
        Option<bool> force = new("--force", "-f") { Description = "Also delete its jobs, keys and checkpoints" };
        return cli.CreateCommand("remove", "Remove work that is not registered on any host", [work, force], async run =>
        {
            WorkSummary found = await run.Client.Work.ResolveAsync(run.Get(work), run.Cancellation);

            // Don't suggest --force while a host still registers the work. The leader rejects that case with a specific error.
            if (found.Hosts == 0 && !run.Get(force))
            {
                // Query the claims, because the summary's counts exclude retained jobs.
                IReadOnlyList<Claim> claims = await run.Client.Work.ListClaimsAsync(found.Id, null, 1, cancellationToken: run.Cancellation);
                Cli.Require(claims.Count == 0, $"{found.Id} is not empty. Use --force to delete what 'swarmctl work ps {found.Id}' lists");
            }

            await run.Client.Work.RemoveAsync(found.Id, run.Cancellation);
            run.Output.WriteLine(run.Get(work));
        });
    }

    private static Command SetPause(
        Cli cli,
        string name,
        string description,
        Func<IJobManager, bool, Func<string, CancellationToken, Task>> getChange
    )
    {
        Argument<string> work = new("work name") { Description = "Job kind, or the queue name with --queue" };
        Option<bool> queue = new("--queue") { Description = "Treat the name as a queue, including all its job kinds" };
        return cli.CreateCommand(name, description, [work, queue], async run =>
        {
            Cli.Require(run.Get(work).Length > 0, "the name must not be empty");
            string target = run.Get(queue) ? run.Get(work) : await ResolveKindAsync(run, work);
            await getChange(run.Client.Jobs, run.Get(queue))(target, run.Cancellation);
            run.Output.WriteLine(run.Get(work));
        });
    }

    private static bool IsJobKind(string work) => ClaimIds.GetKind(work) == WorkKind.Job;

    private static async Task<string> ResolveKindAsync(Invocation run, Argument<string> work)
    {
        WorkSummary found = await run.Client.Work.ResolveAsync(run.Get(work), run.Cancellation);
        Cli.Require(found.Kind == WorkKind.Job, $"{ClaimIds.Describe(found.Id)} has no jobs. Specify a job kind");
        return found.Name;
    }

    private static async Task ChangeJobAsync(
        Invocation run,
        string work,
        string key,
        Func<string, CancellationToken, Task<JobChangeOutcome>> change,
        string unchanged
    )
    {
        // JobId.Create would throw for a malformed key, which should be reported like any other unknown one.
        string id = $"{ClaimIds.GetName(work)}:{key}";
        switch (await change(id, run.Cancellation))
        {
            case JobChangeOutcome.NotFound:
                throw new SwarmException(SwarmErrorCode.NotFound, $"job '{id}' does not exist. Check 'swarmctl work ps {work}'");
            case JobChangeOutcome.Unchanged:
                throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"job '{id}' {unchanged}");
        }
    }

    private static bool SelectsFailed(Invocation run, Argument<string[]> keys, Option<bool> failed)
    {
        Cli.Require(!run.Get(failed) || run.Result.GetValue(keys) is null or [], "use keys or --failed, not both");
        return run.Get(failed);
    }

    private static async Task ForEachKeyAsync(
        Invocation run,
        Argument<string> work,
        Argument<string[]> keys,
        Func<string, string, Task> change
    )
    {
        if (JobId.TryParse(run.Get(work), out _, out _))
        {
            string[] ids = [run.Get(work), .. run.Result.GetValue(keys) ?? []];
            await run.ForEachAsync(ids, async id =>
            {
                GetJobRequest job = JobHistoryCommands.ParseId(id);
                await change(job.Work, job.Key);
                run.Output.WriteLine(id);
            });
            return;
        }

        WorkSummary found = await run.Client.Work.ResolveAsync(run.Get(work), run.Cancellation);
        if (run.Result.GetValue(keys) is null or [])
        {
            Cli.Require(found.Kind == WorkKind.LeaderOnly, $"a key is required. Run 'swarmctl work ps {found.Id}' to list the keys");
            await change(found.Id, "");
            run.Output.WriteLine(run.Get(work));
            return;
        }

        await run.ForEachAsync(keys, async key =>
        {
            await change(found.Id, key);
            run.Output.WriteLine(key);
        });
    }

    private static TextTable WorkTable(WorkSummary[] all) =>
        TextTable
            .Of(
                all,
                ("Type", static w => GetWorkType(w)),
                ("Name", static w => w.Name),
                ("Hosts", static w => Format(w.Hosts)),
                ("Waiting", static w => Format(w.Waiting)),
                ("Running", static w => Format(w.Running)),
                ("Failed", static w => Format(w.Failed)),
                ("Paused", static w => GetPause(w))
            )
            .AddColumn("Queue", all.Select(static w => w.Queue), all.Any(static w => w.Queue.Length > 0))
            .AddColumn("Schedule", all.Select(static w => w.Schedule?.Rule ?? ""), all.Any(static w => w.Schedule is not null))
            .AddColumn("Next", all.Select(GetNext), all.Any(static w => w.Schedule is not null))
            .AddColumn("Problem", all.Select(GetProblem), all.Any(static w => GetProblem(w).Length > 0));

    private static string GetProblem(WorkSummary work) =>
        string.Join(
            "; ",
            ((string?[])[work.Problem, work.Schedule?.Problem is { Length: > 0 } own ? own : work.ScheduleProblem]).Where(static text =>
                !string.IsNullOrEmpty(text)
            )
        );

    private static FieldList Fields(WorkSummary work)
    {
        var fields = new FieldList();
        fields.Add("ID", work.Id);
        fields.AddIfSet("Queue", work.Queue);
        fields.Add("Hosts", Format(work.Hosts));
        fields.Add("Waiting", Format(work.Waiting));
        fields.Add("Running", Format(work.Running));
        fields.Add("Failed", Format(work.Failed));
        fields.Add("Paused", GetPause(work));
        fields.AddIfSet("Problem", work.Problem);
        fields.AddIfSet("Schedule", work.Schedule?.Rule);
        fields.AddIfSet(" Next", GetNext(work));
        fields.AddIfSet(" Problem", work.Schedule?.Problem is { Length: > 0 } own ? own : work.ScheduleProblem);
        foreach (string entry in GetHistory(work).Reverse())
        {
            fields.Add(" Scheduled", entry);
        }

        return fields;
    }

    private static TextTable ClaimTable(WorkSummary work, Claim[] claims, Names names, DateTimeOffset now) =>
        TextTable
            .Of(
                claims,
                ("Key", c => GetKey(work, c)),
                ("State", static c => Wire.Name(c.State)),
                ("Host", c => GetHost(c, names)),
                ("Since", c => Human.Ago(Timestamp.FromDateTimeOffset(DateTimeOffset.FromUnixTimeMilliseconds(c.SinceMs)), now)),
                ("Failures", static c => Format(c.Failures)),
                ("Error", static c => c.Error)
            )
            .AddColumn("Not Before", claims.Select(FormatDelayEnd), claims.Any(static c => c.DelayMs > 0))
            .AddColumn(
                "Waits For",
                claims.Select(static c => WaitReasons.Describe(c.Explanation.WaitReason)),
                claims.Any(static c => c.Explanation.WaitReason != WaitReason.None)
            );

    private static string FormatDelayEnd(Claim claim) =>
        claim.DelayMs > 0 ? Human.FormatTime(DateTimeOffset.FromUnixTimeMilliseconds(claim.SinceMs + claim.DelayMs).ToTimestamp()) : "";

    private static Struct ToMessage(WorkSummary work) =>
        Structs.Of(
            ("id", Structs.Text(work.Id)),
            ("type", Structs.Text(GetWorkType(work))),
            ("name", Structs.Text(work.Name)),
            ("hosts", Value.ForNumber(work.Hosts)),
            ("waiting", Value.ForNumber(work.Waiting)),
            ("running", Value.ForNumber(work.Running)),
            ("failed", Value.ForNumber(work.Failed)),
            ("paused", Value.ForBool(work.IsPaused)),
            ("queue", Structs.Text(work.Queue)),
            ("queuePaused", Value.ForBool(work.IsQueuePaused)),
            ("schedule", Structs.Text(work.Schedule?.Rule ?? "")),
            ("next", Structs.Time(work.Schedule?.Next?.ToDateTimeOffset())),
            ("problem", Structs.Text(GetProblem(work))),
            ("plannedRuns", Value.ForList([.. GetHistory(work).Select(Structs.Text)]))
        );

    private static string GetNext(WorkSummary work) => JobHistoryCommands.FormatNext(work.Schedule);

    private static string GetPause(WorkSummary work) =>
        (work.IsPaused, work.IsQueuePaused) switch
        {
            (true, true) => "kind and queue",
            (true, false) => "yes",
            (false, true) => "queue",
            _ => "no",
        };

    private static IEnumerable<string> GetHistory(WorkSummary work) => work.Schedule?.History.Select(BatchJobSchedule.Describe) ?? [];

    private static string GetWorkType(WorkSummary work) => work.Id.Split('/')[0];

    private static string GetKey(WorkSummary work, Claim claim) =>
        work.Kind switch
        {
            WorkKind.Lock => claim.Lock.Name,
            WorkKind.LeaderOnly => "",
            _ => claim.Key,
        };

    private static string GetHost(Claim claim, Names names)
    {
        // A claim keeps its node ID after the host is lost, so check the lease to see whether it is still held.
        if (claim.LeaseId.Length > 0)
        {
            return names.Node(claim.NodeId);
        }

        return claim.State == State.Failed ? names.Node(claim.FailedNodeId) : "";
    }

    private static string Format(long number) => number.ToString(CultureInfo.InvariantCulture);
}
