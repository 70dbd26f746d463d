// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Grpc.Core;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Manager;
using HistoryClient = Swarm.Api.Ext.JobHistory.JobHistoryClient;
using JobList = Swarm.Api.Ext.ListJobsRequest.Types.List;
using Outcome = Swarm.Api.Ext.JobRun.Types.Outcome;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs.Tests;

/// <summary>Tests the job history. Simulated time starts at midnight UTC.</summary>
public sealed class JobHistoryTests : IDisposable
{
    private const long SmallMemory = 56L * 1024 * 1024;
    private const uint PageSize = 100;

    private static readonly TimeSpan PastRetention = TimeSpan.FromMinutes(61);

    private readonly ClaimWorld _world = new();
    private int _number;

    private long HistoryBytes => _world.State.ResourcesByKind(HistoryRecords.Kind).Sum(ClaimRecords.GetSize);

    public void Dispose() => _world.Dispose();

    // Hangfire#1742
    [Fact]
    public void JobThatHasSucceeded_KeepsItsTimes_ItsHost_AndItsData()
    {
        _world.OnMail = static async run =>
        {
            await run.WorkAsync(3);
            await run.ReturnAsync("sent");
        };
        _world.Start(hosts: 1).Call(0, static c => c.Mails.PauseAsync());
        long added = _world.Loop.Now.ToUnixTimeMilliseconds();
        _world.Enqueue("ann", new() { UniqueKey = "a", Partition = "acme" });
        _world.RunFor(5);
        _world.Call(0, static c => c.Mails.ResumeAsync());
        _world.RunFor(1);
        JobInfo running = _world.Find("a");
        _world.RunFor(PastRetention);

        JobDetails job = Get("a");
        JobRun run = Assert.Single(job.Runs);
        Assert.Empty(_world.Claims("job/mail"));
        Assert.True(job is { IsStored: false, HasData: true, Job: { State: State.Succeeded, Job.Partition: "acme" } });
        Assert.Equal(
            ("""{"to":"ann"}""", "sent"),
            (job.Job.Job.Arguments.ToStringUtf8().ToLowerInvariant(), job.Job.Job.Result.ToStringUtf8().Trim('"'))
        );
        Assert.Equal((_world.Mails[0].Host.Name, 3_000), (run.Host, run.DurationMs));
        Assert.InRange(run.AddedMs - added, 0, 100);
        Assert.InRange(run.WaitedMs, 5_000, 5_200);
        Assert.InRange(run.EndedMs - run.StartedMs, 3_000, 3_200);
        Assert.Equal(
            (run.AddedMs, run.StartedMs, null, run.Host),
            (running.AddedAt.ToUnixTimeMilliseconds(), running.StartedAt?.ToUnixTimeMilliseconds(), running.EndedAt, running.Host)
        );
    }

    [Theory]
    [InlineData(false, 10)]
    [InlineData(true, ClaimLimits.MaxHistoryDataBytes)]
    public void ArgumentsThatArePrivateOrLarge_LeaveTheClusterWithTheirJob(bool keeps, int length)
    {
        _world.With(job => job.KeepArgumentsInHistory = keeps).Start(hosts: 1);
        _world.Enqueue(new string('x', length), new() { UniqueKey = "a" });
        _world.RunFor(PastRetention);

        Assert.True(Get("a") is { HasData: false, Job: { State: State.Succeeded, Job.Arguments.IsEmpty: true } });
        Assert.DoesNotContain(_world.State.ResourcesByKind(HistoryRecords.Kind), static r => r.Payload.Value.Span.IndexOf("xxxxx"u8) >= 0);
    }

    [Fact]
    public void PrivateArguments_AlsoStayOutOfTheHistoryOfTheFailureHandler()
    {
        _world.OnMail = static _ => throw new PermanentJobException("no");
        _world.Application = static node =>
            node.AddJob<Mail, MailHandler>(static job => job.KeepArgumentsInHistory = false).AddJobFailureHandler<Mail, Nothing>();
        _world.Start(hosts: 1).Enqueue("xxxxx", new());
        _world.RunFor(5);

        Assert.Equal(1, GetReport("job/mail.failed").Queues[0].Total.Succeeded);
        Assert.DoesNotContain(_world.State.ResourcesByKind(HistoryRecords.Kind), static r => r.Payload.Value.Span.IndexOf("xxxxx"u8) >= 0);
    }

    // Hangfire#717, #877
    [Fact]
    public void EachAttempt_KeepsItsInnerExceptions_AndTheErrorOfTheJobNamesTheCause()
    {
        _world.OnMail = run =>
            throw new InvalidOperationException(
                "See the inner exception for details.",
                new AggregateException(
                    new IOException("a side effect"),
                    new TimeoutException($"the real cause {_world.Mails.Count}\nline 2")
                )
            );
        Start(retries: 1).Enqueue("a");
        _world.Until(() => _world.Find("a").State == JobState.Failed);

        JobDetails job = Get("a");
        Assert.Contains("TimeoutException: the real cause 2", _world.Find("a").Error!.Message, StringComparison.Ordinal);
        Assert.Equal([(Outcome.Failed, 2u), (Outcome.Retried, 1u)], job.Runs.Select(static run => (run.Outcome, run.Failures)));
        Assert.Equal(
            """
            System.InvalidOperationException: See the inner exception for details.
             ---> System.AggregateException: 2 inner exceptions
             ---> System.IO.IOException: a side effect
             ---> System.TimeoutException: the real cause 1
            line 2
            """,
            job.Runs[1].Error
        );
        Assert.Contains(" ---> System.TimeoutException\n   at ", Assert.Single(job.StackTraces).Value, StringComparison.Ordinal);
        Assert.All(job.Runs, run => Assert.True(job.StackTraces.ContainsKey(run.StackTraceId)));
    }

    [Fact]
    public void Attempt_HasTheTraceOfItsCaller()
    {
        _world.Start(hosts: 1);

        string trace = _world.Call(0, static async c =>
        {
            using Activity request = new Activity("request").Start();
            await c.Jobs.EnqueueAsync(new Mail("a"), new() { UniqueKey = "a" });
            return request.TraceId.ToHexString();
        });
        _world.RunFor(1);

        Assert.Equal(trace, Get("a").Runs[0].TraceId);
    }

    // Hangfire#1905
    [Fact]
    public void ExceptionOfEightMegabytes_WithControlCharacters_IsCut_AndKeepsItsCause()
    {
        Exception error = new TimeoutException("the real\u001b[31m cause");
        for (int i = 0; i < 100; i++)
        {
            error = new InvalidOperationException(i == 99 ? new string('x', 8 << 20) : "wrapped", error);
        }

        _world.OnMail = _ => throw error;
        Start(retries: 0).Enqueue("a");
        _world.RunFor(2);

        JobDetails job = Get("a");
        Assert.All([job.Job.Error, job.Runs[0].Error], static text =>
            Assert.EndsWith("the real [31m cause", text, StringComparison.Ordinal)
        );
        Assert.InRange(HistoryBytes, ClaimLimits.MaxMessagesLength, 12_000);
    }

    // Hangfire#88, #2287
    [Fact]
    public void Failures_AreGroupedByTheirCause_WhateverTheirValues()
    {
        _world.OnMail = static run =>
            throw new IOException(run.To == "77" ? "the disk is full" : $"no mailbox {run.To}@example.org in 'shop {run.To}', status 550");
        Start(retries: 0);
        EnqueueMany(250);
        _world.RunFor(60);
        EnqueueMany(250);
        _world.RunFor(10);

        ListJobCausesResponse found = ListCauses();
        Assert.Equal([499u, 1u], found.Causes.Select(static cause => cause.Count));
        Assert.InRange(found.Causes[0].LastMs - found.Causes[0].FirstMs, 59_000, 70_000);
        Assert.Equal("77", found.Causes[1].Example.Key);
        Assert.Equal(["77"], List(new() { List = JobList.Failed, Cause = found.Causes[1].Id }));
        Assert.Equal(["77"], List(new() { List = JobList.Failed, ErrorText = "DISK" }));
        Assert.Single(_world.State.ResourcesByKind(HistoryRecords.Kind, "stack/"));
    }

    [Theory]
    [InlineData("Order 12 is missing", "Order 9731 is missing", true)]
    [InlineData("Key 'a b' at /tmp/x", "Key 'c' at C:\\y", true)]
    [InlineData("the key is (anna)", "the key is (bob)", true)]
    [InlineData("Kunde „Meier“ fehlt", "Kunde „Huber“ fehlt", true)]
    [InlineData("订单123不存在", "订单7不存在", true)]
    [InlineData("订单123不存在", "数据库连接超时30秒", false)]
    [InlineData("SMTP 550 rejected", "SMTP 421 rejected", false)]
    [InlineData("PostgresException: 23505: no", "PostgresException: 40001: no", false)]
    [InlineData("does not indicate success: 500 (Internal Server Error).", "does not indicate success: 404 (Not Found).", false)]
    [InlineData("status code 500", "status code 404", false)]
    [InlineData("Gateway returned 401", "Gateway returned 503", false)]
    [InlineData("the server responded with 429.", "the server responded with 500.", false)]
    [InlineData("the query returned 12 rows", "the query returned 7000 rows", true)]
    [InlineData("SQLite Error 1: 'no such table: Orders'.", "SQLite Error 1: 'no such column: Total'.", false)]
    [InlineData("SQLite Error 1: 'no such table: t1'.", "SQLite Error 1: 'no such table: t2'.", true)]
    [InlineData("Win32Exception: no", "IOException: no", false)]
    [InlineData("it's late", "it's early", false)]
    public void Cause_IgnoresOnlyValues(string first, string second, bool isSame) =>
        Assert.Equal(isSame, JobCauses.Of(first) == JobCauses.Of(second));

    [Fact]
    public void ManyDifferentErrors_AreListedInPages()
    {
        _world.OnMail = static run => throw new IOException(string.Concat(run.To.Select(static digit => (char)(digit + 'a' - '0'))));
        Start(retries: 0);
        EnqueueMany(1_500);
        _world.Until(() => _world.Mails.Count == 1_500);
        _world.RunFor(2);

        ListJobCausesResponse first = ListCauses(limit: 1_000);
        ListJobCausesResponse second = ListCauses(offset: 1_000, limit: 1_000);

        Assert.Equal((1_500u, 1_500), (first.Total, first.Causes.Concat(second.Causes).DistinctBy(static cause => cause.Id).Count()));
    }

    [Fact]
    public void WaitingJobs_AreListedInTheOrderInWhichTheyStart()
    {
        Start(retries: 0, delaySeconds: 600);
        _world.Call(0, static c => c.Mails.PauseAsync());
        EnqueueMany(12, static id => new()
            {
                UniqueKey = id,
                Priority = id == "11" ? 5 : 0,
                Delay = id switch
                {
                    "1" => TimeSpan.FromHours(2),
                    "3" => TimeSpan.FromHours(1),
                    _ => TimeSpan.Zero,
                },
            });

        Assert.Equal("11 2 4 5 6 7 8 9 10 12 3 1", string.Join(' ', List(new() { List = JobList.Waiting, Limit = 5 })));
    }

    // Hangfire#328, #1871
    [Theory]
    [InlineData(JobList.Waiting)]
    [InlineData(JobList.Running)]
    [InlineData(JobList.Retrying)]
    [InlineData(JobList.Failed)]
    [InlineData(JobList.Succeeded)]
    [InlineData(JobList.Canceled)]
    public void EachList_HasPages_AndFilters(JobList list)
    {
        _world.OnMail = run =>
            list switch
            {
                JobList.Running => run.WorkAsync(600),
                JobList.Succeeded => Task.CompletedTask,
                _ => throw new IOException("no"),
            };
        Start(retries: list == JobList.Retrying ? 5 : 0, delaySeconds: 600);
        TimeSpan delay = list is JobList.Waiting or JobList.Canceled ? TimeSpan.FromHours(1) : TimeSpan.Zero;
        Add(20);
        long between = _world.Loop.Now.ToUnixTimeMilliseconds();
        Add(10);

        Assert.Equal(Numbers(1, 30), List(new() { List = list, Limit = 7 }).Order());
        Assert.Equal(Numbers(1, 20), List(new() { List = list, UntilMs = between }).Order());
        Assert.Equal(Numbers(21, 10), List(new() { List = list, FromMs = between }).Order());
        Assert.Equal(
            ["13", "23", "3"],
            List(
                    new()
                    {
                        List = list,
                        Partition = "p3",
                        Limit = 1,
                    }
                )
                .Order()
        );
        Assert.All(Enum.GetValues<JobList>().Except([list, JobList.Waiting]), other => Assert.Empty(List(new() { List = other })));

        void Add(int count)
        {
            foreach (string id in EnqueueMany(count, id => new()
                    {
                        UniqueKey = id,
                        Partition = $"p{id[^1]}",
                        Delay = delay,
                    }))
            {
                _world.Call(0, c => list == JobList.Canceled ? c.Mails.CancelAsync(id) : Task.CompletedTask);
            }

            _world.RunFor(5);
        }

        static IEnumerable<string> Numbers(int first, int count) => Enumerable.Range(first, count).Select(static i => $"{i}").Order();
    }

    // Hangfire#1442, #1441
    [Fact]
    public void Numbers_ByMinuteAndByHour_SurviveAnElectionAndARollout()
    {
        _world.OnMail = static run => run.To.EndsWith('0') ? throw new IOException("no") : run.WorkAsync(2);
        Start(retries: 0, hosts: 3);
        EnqueueMany(20);
        _world.RunFor(120);
        SimulatedMachine old = _world.Leader;
        _world.Kill(old);
        _world.Start(old);
        _world.RunFor(60);
        EnqueueMany(10);
        _world.RunFor(10);
        foreach (SimulatedMachine machine in _world.Machines)
        {
            _world.Stop(machine);
            _world.Start(machine);
            _world.Await(machine.Started);
        }

        JobReport minutes = GetReport("job/mail", periods: 30);
        JobReport hours = GetReport(periods: 744, byHour: true);

        Assert.Equal((30, 744), (minutes.Periods.Count, hours.Periods.Count));
        Assert.Equal([(18, 2), (9, 1)], minutes.Periods.Where(static p => p.Attempts > 0).Select(static p => (p.Succeeded, p.Failed)));
        Assert.True(hours.Periods[^1] is { Succeeded: 27, Failed: 3, Attempts: 30, DurationMs: 54_000, MaxDurationMs: 2_000 });
        Assert.Equal(27, List(new() { List = JobList.Succeeded }).Count);
        Assert.Equal(3u, Assert.Single(ListCauses().Causes).Count);
    }

    // Hangfire#2253
    [Fact]
    public void Backlog_IsKnownForQuietMinutes_WithItsAge_AndItsLargestPartitions()
    {
        _world.Start(hosts: 1).Call(0, static c => c.Mails.PauseAsync());
        _world.RunFor(60);
        long added = _world.Loop.Now.ToUnixTimeMilliseconds();
        EnqueueMany(30, static id => new() { UniqueKey = id, Partition = id.EndsWith('7') ? "small" : "large" });
        _world.RunFor(180);
        JobReport waiting = GetReport("job/mail", periods: 5);
        _world.Call(0, static c => c.Mails.ResumeAsync());
        _world.RunFor(120);
        JobReport empty = GetReport("job/mail", periods: 4);

        Assert.Equal([0u, 30, 30, 30, 30], waiting.Periods.Select(static period => period.MaxWaiting));
        Assert.InRange(waiting.Queues[0].OldestMs - added, -1_000, 100);
        Assert.Equal([("large", 27u), ("small", 3u)], waiting.Partitions.Select(static p => (p.Name, p.Waiting)));
        Assert.Equal([30u, 30, 0, 0], empty.Periods.Select(static period => period.MaxWaiting));
        Assert.True(empty is { Partitions: [], Queues: [{ OldestMs: 0, Total.MaxWaitedMs: >= 180_000 }] });
    }

    // Hangfire#1480, #1049
    [Fact]
    public void NightlySchedule_KeepsItsLastRuns_AlsoManualOnes_BesideABusyOne()
    {
        _world.MemoryLimit = SmallMemory;
        _world.OnMail = static run => run.To == "invoices" ? run.WorkAsync(7) : Task.CompletedTask;
        _world.Start(hosts: 1).Call(0, static c => c.Schedules.SetAsync("nightly", "1 0 * * *", new Mail("invoices")));
        _world.RunFor(90);
        string manual = _world.Call(0, static c => c.Node.Client.Schedules.TriggerAsync("nightly")).Id["mail:".Length..];
        _world.Call(0, static c => c.Schedules.SetAsync("busy", "@every 1s", new Mail(new string('x', 1_500))));
        _world.RunFor(TimeSpan.FromMinutes(5));

        var request = new ListSchedulesRequest { Limit = PageSize, WithRuns = true };
        JobSchedule[] schedules = [.. Query(invoker => new Api.Ext.Claims.ClaimsClient(invoker).ListSchedulesAsync(request)).Schedules];

        Assert.Equal(10, schedules[0].LastRuns.Count);
        Assert.Equal(
            [(manual, 7_000), ("nightly@2026-01-01T00:01Z", 7_000)],
            schedules[1].LastRuns.Select(static r => (r.Key, r.DurationMs))
        );
        Assert.DoesNotContain(manual, List(new() { List = JobList.Succeeded }));
        Assert.Equal(7_000, Get(manual).Runs[0].DurationMs);
        _world.Call(0, static c => c.Schedules.RemoveAsync("nightly"));
        Assert.Single(_world.State.ResourcesByKind(HistoryRecords.Kind, "runs/"));
    }

    // Hangfire#1788
    [Fact]
    public void JobsWithTheSameId_StayApart()
    {
        _world.Start(hosts: 1).Enqueue("first", new() { UniqueKey = "a" });
        _world.RunFor(PastRetention);
        long first = Get("a").Job.Job.AddedMs;
        _world.Enqueue("second", new() { UniqueKey = "a" });
        _world.RunFor(1);

        Assert.Contains("second", Get("a").Job.Job.Arguments.ToStringUtf8(), StringComparison.Ordinal);
        Assert.Single(Get("a").Runs);
        Assert.Contains("first", Get("a", first).Job.Job.Arguments.ToStringUtf8(), StringComparison.Ordinal);
    }

    // Hangfire#1727
    [Fact]
    public void AttemptOnAHostThatDies_IsInTheHistory()
    {
        _world.OnMail = static run => run.WorkAsync(5);
        _world.Start().Enqueue("a");
        _world.RunFor(1);
        _world.Kill(_world.Mails[0].Host);
        _world.RunFor(60);

        Assert.Equal(
            [(Outcome.Succeeded, _world.Mails[1].Host.Name), (Outcome.Lost, _world.Mails[0].Host.Name)],
            Get("a").Runs.Select(static run => (run.Outcome, run.Host))
        );
    }

    // Hangfire#702
    [Fact]
    public void WrongClockOfAHost_ChangesNoDuration()
    {
        _world.OnMail = static run => run.WorkAsync(2);
        _world.Start().Machines[1].ClockOffset = TimeSpan.FromSeconds(-40);
        _world.Machines[2].ClockOffset = TimeSpan.FromSeconds(40);
        EnqueueMany(9);
        _world.RunFor(10);

        Assert.Equal(3, _world.Mails.DistinctBy(static run => run.Host).Count());
        Assert.True(GetReport().Queues[0].Total is { DurationMs: 18_000, MaxDurationMs: 2_000, MaxWaitedMs: < 200 });
    }

    [Fact]
    public void History_TakesAtMostATenth_AndNoSpaceOfAWaitingJob()
    {
        using var without = new ClaimWorld { MemoryLimit = SmallMemory };
        _world.MemoryLimit = SmallMemory;
        _world.With(static job => job.Retention = TimeSpan.FromSeconds(1)).Start(hosts: 1);
        long tenth = new MemoryBudget(SmallMemory).Bytes / 10;
        for (int i = 0; i < 40; i++)
        {
            EnqueueMany(50);
            _world.RunFor(5);
            Assert.InRange(HistoryBytes, 1, tenth);
        }

        Assert.InRange(HistoryBytes, tenth * 0.8, tenth);
        Assert.Equal(2_000, GetReport().Queues[0].Total.Succeeded);
        Assert.Equal(Fill(without.Start(hosts: 1)), Fill(_world));

        static int Fill(ClaimWorld world)
        {
            world.Call(0, static c => c.Mails.PauseAsync());
            while (Record.Exception(() => world.Enqueue(new string('x', 20_000), new())) is not SwarmException) { }

            return world.Claims("job/mail").Length;
        }
    }

    [Fact]
    [Level(TestLevel.Long)]
    public void FiveHundredQueues_EachKeepAShorterHistory_AndTheReportSaysWhatIsMissing()
    {
        const long Memory = 2 * SmallMemory;
        string[] names = [.. Enumerable.Range(0, 500).Select(static i => $"q{i}")];
        _world.MemoryLimit = Memory;
        _world.Application = node =>
            Array.ForEach(names, name => node.AddJobQueue(name).AddSchedule<Nothing>(name, "* * * * *", configure: o => o.Queue = name));
        _world.Start(hosts: 1).RunFor(TimeSpan.FromMinutes(12.5));

        JobReport report = GetReport();

        Assert.InRange(HistoryBytes, 1, new MemoryBudget(Memory).Bytes / 10);
        Assert.Equal(500, report.Queues.Count);
        Assert.InRange(report.Periods.Count, 1, 11);
        Assert.All(report.Periods, static period => Assert.Equal(500, period.Succeeded));
        Assert.Equal(report.Periods[0].StartMs, report.KnownSinceMs);
    }

    [Fact]
    public void History_NeedsNoLogEntry_AlsoWhenItIsFull()
    {
        _world.MemoryLimit = SmallMemory;
        _world.With(static job => job.Retention = TimeSpan.FromSeconds(1)).Start(hosts: 1).RunFor(30);

        ulong[] entries = [.. Enumerable.Range(0, 200).Select(_ => CountEntriesOfAJob())];
        ulong index = _world.State.Index;
        _world.RunFor(TimeSpan.FromMinutes(10));

        Assert.InRange(List(new() { List = JobList.Succeeded }).Count, 10, 100);
        Assert.Equal([entries[0]], entries.Distinct());
        Assert.Equal(index, _world.State.Index);

        ulong CountEntriesOfAJob()
        {
            ulong before = _world.State.Index;
            _world.Enqueue(new string('x', 1_500), new());
            _world.RunFor(7);
            return _world.State.Index - before;
        }
    }

    [Fact]
    public void OldRecords_Go_AndSoDoThoseOfARemovedQueue()
    {
        _world.Start(hosts: 1).Enqueue("old");
        _world.RunFor(5);
        _world.Machines[0].ClockOffset = TimeSpan.FromDays(2);
        _world.RunFor(60);
        _world.Enqueue("new");
        _world.RunFor(5);

        Assert.Equal(1, GetReport(periods: 1_440).Queues[0].Total.Succeeded);
        Assert.Equal(2, GetReport(periods: 72, byHour: true).Queues[0].Total.Succeeded);

        _world.Application = static node => node.AddLocks();
        _world.Stop(_world.Machines[0]);
        _world.PowerOnAll();
        _world.RunFor(30);
        _world.Call(0, static c => c.Node.Client.Work.RemoveAsync("mail"));
        _world.RunFor(5);
        Assert.Equal(0, HistoryBytes);
    }

    [Fact]
    public void Search_FindsSchedules_Keys_AndJobsThatHaveEnded()
    {
        _world.Start(hosts: 1).Enqueue("order-acme-1");
        _world.Call(0, static c => c.Keys.AddAsync("ACME"));
        _world.Call(0, static c => c.Schedules.SetAsync("bill-acme", "@daily", new Mail("a")));
        _world.RunFor(PastRetention);

        Assert.Equal(
            [" bill-acme", "job/mail order-acme-1", "key/tenant ACME"],
            Read(static history => history.ListMatchesAsync(new() { Text = "acme" })).Matches.Select(static m => $"{m.Work} {m.Id}").Order()
        );
    }

    [Fact]
    public void BadRequests_GetOneClearError()
    {
        _world.Start(hosts: 1);

        MessageAssert.Mentions(Fails(() => GetReport("job/nope")), "no job kind 'job/nope'");
        MessageAssert.Mentions(Fails(() => GetReport(periods: 1_441)), "periods", "1 and 1440");
        MessageAssert.Mentions(Fails(() => ListCauses(limit: 0)), "limit", "1 and 1000");
        Assert.EndsWith("or is older than the history", Fails(() => Get("a")), StringComparison.Ordinal);
        Assert.EndsWith(
            "Start again from the first page",
            Fails(() => List(new() { List = JobList.Failed, PageToken = "x" })),
            StringComparison.Ordinal
        );

        static string Fails(Action call) => Assert.ThrowsAny<SwarmException>(call).Message;
    }

    private ClaimWorld Start(int retries, int hosts = 1, int delaySeconds = 1) =>
        _world
            .With(
                job =>
                {
                    job.Retry.MaxRetries = retries;
                    job.Retry.Delay = TimeSpan.FromSeconds(delaySeconds);
                },
                queue: static queue => queue.Concurrency = 50
            )
            .Start(hosts);

    private string[] EnqueueMany(int count, Func<string, EnqueueOptions>? options = null)
    {
        string[] ids = [.. Enumerable.Range(0, count).Select(_ => $"{++_number}")];
        _world.Call(0, c =>
            c.Jobs.EnqueueManyAsync(ids.Select(static id => new Mail(id)), m => options?.Invoke(m.To) ?? new() { UniqueKey = m.To })
        );
        return ids;
    }

    private T Query<T>(Func<CallInvoker, AsyncUnaryCall<T>> call) =>
        _world.Call(_world.Machines.FindLastIndex(static m => !m.IsOff), c =>
            JobConnection.Create(c.Node.Client).ReadAsync((invoker, _) => call(invoker), default)
        );

    private T Read<T>(Func<HistoryClient, AsyncUnaryCall<T>> call) => Query(invoker => call(new HistoryClient(invoker)));

    private JobReport GetReport(string work = "", uint periods = 60, bool byHour = false) =>
        Read(history =>
            history.GetReportAsync(
                new()
                {
                    Work = work,
                    Periods = periods,
                    ByHour = byHour,
                }
            )
        );

    private ListJobCausesResponse ListCauses(uint offset = 0, uint limit = PageSize) =>
        Read(history => history.ListCausesAsync(new() { Offset = offset, Limit = limit }));

    private JobDetails Get(string key, long addedMs = 0) =>
        Read(history =>
            history.GetJobAsync(
                new()
                {
                    Work = "job/mail",
                    Key = key,
                    AddedMs = addedMs,
                }
            )
        );

    private List<string> List(ListJobsRequest request)
    {
        List<string> ids = [];
        request.Work = "job/mail";
        request.Limit = request.Limit == 0 ? PageSize : request.Limit;
        do
        {
            ListJobsResponse page = Read(history => history.ListJobsAsync(request));
            ids.AddRange(page.Jobs.Select(static job => job.Key));
            request.PageToken = page.NextPageToken;
        } while (request.PageToken.Length > 0);
        return ids;
    }

    private sealed class Nothing : IJobHandler, IJobHandler<FailedJob<Mail>>
    {
        public Task HandleAsync(FailedJob<Mail> job, JobAttempt attempt, CancellationToken cancellationToken) => Task.CompletedTask;

        public Task HandleAsync(JobAttempt attempt, CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
