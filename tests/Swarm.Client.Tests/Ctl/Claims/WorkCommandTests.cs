// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Grpc.Core.Interceptors;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Jobs;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Ctl.Tests;

/// <summary>Tests <c>swarmctl work</c> and <see cref="IWorkManager"/>. No controller runs, so only the commands change claims.</summary>
public sealed class WorkCommandTests
{
    [Fact]
    public async Task Delete_ResponseIsLost_Succeeds()
    {
        await using TestManager manager = await StartAsync();
        var client = new SwarmClient(manager.Invoker.Intercept(new FirstAttempt(static send => send())), manager.Time);

        Assert.Equal(JobChangeOutcome.Changed, await client.Jobs.DeleteAsync("mail:b", TestContext.Current.CancellationToken));

        Assert.DoesNotContain("b", (await manager.CtlAsync("work", "ps", "mail", "-q")).Succeeded().Output.Split('\n'));
    }

    [Fact]
    public async Task WorkLs_AllKinds_ShowsHostsAndNumbers()
    {
        await using TestManager manager = await StartAsync();
        (await manager.CtlAsync("work", "pause", "Mail")).Succeeded();

        Assert.Equal(
            """
            Type    Name     Hosts  Waiting  Running  Failed  Paused
            ----    ----     -----  -------  -------  ------  ------
            job     mail     0      1        0        2       yes
            key     billing  0      0        0        0       no
            leader  billing  1      0        1        0       no
            lock    locks    0      1        1        0       no

            """,
            (await manager.CtlAsync("work", "ls")).Succeeded().Output
        );

        (await manager.CtlAsync("work", "resume", "job/mail")).Succeeded();
        Assert.False((await manager.Client.Work.ResolveAsync("mail", TestContext.Current.CancellationToken)).IsPaused);
    }

    [Fact]
    public async Task WorkPs_StateAndLimit_SelectTheRows()
    {
        await using TestManager manager = await StartAsync();

        CtlResult cut = await manager.CtlAsync("work", "ps", "mail", "--limit", "2", "-q");
        CtlResult failed = await manager.CtlAsync("work", "ps", "mail", "--limit", "2", "--state", "failed");

        Assert.Equal("b\nc\n", cut.Output);
        Assert.Contains("only showing the first 2 rows", cut.Error, StringComparison.Ordinal);
        Assert.Matches("\nb +FAILED +node-1 .* 4 +no server\n", failed.Succeeded().Output);
    }

    [Theory]
    [InlineData("100", 100)]
    [InlineData("0", 124)]
    public async Task WorkPs_ManySucceededJobs_ShowsTheOthersFirst(string limit, int rows)
    {
        await using TestManager manager = await StartAsync();
        await manager.WriteAsync(static tx =>
        {
            ClaimRecords.Write(tx, OfHost("job/mail", "d", State.Running));
            for (int i = 0; i < 120; i++)
            {
                ClaimRecords.Write(tx, OfHost("job/mail", $"{i}", State.Succeeded));
            }
        });

        CtlResult result = await manager.CtlAsync("work", "ps", "mail", "-q", "--limit", limit);

        Assert.StartsWith("b\nc\nd\na\n0\n", result.Output, StringComparison.Ordinal);
        Assert.Equal(rows, result.Output.Count(static c => c == '\n'));
    }

    [Fact]
    public async Task WorkPs_DelayedJob_ShowsItsTime()
    {
        await using TestManager manager = await StartAsync();
        await manager.WriteAsync(static tx =>
            ClaimRecords.Write(
                tx,
                new Claim
                {
                    Work = "job/mail",
                    Key = "d",
                    Job = new(),
                    DelayMs = TimeSpan.MillisecondsPerDay,
                }
            )
        );

        Assert.Matches("\nd +WAITING .* 1970-01-02", (await manager.CtlAsync("work", "ps", "mail")).Succeeded().Output);
    }

    [Fact]
    public async Task WorkLsAndInspect_JobWithASchedule_ShowIt()
    {
        await using TestManager manager = await StartWithScheduleAsync();

        string list = (await manager.CtlAsync("work", "ls")).Succeeded().Output;
        string details = (await manager.CtlAsync("work", "inspect", "report")).Succeeded().Output;

        Assert.Matches("report .* @daily +1970-01-02.* unknown time zone\n", list);
        Assert.Matches("Scheduled *: 1970-01-01 00:00 UTC: missed\n", details);
    }

    [Fact]
    public async Task WorkRun_Twice_AddsTwoJobsToTheGroupOfTheSchedule()
    {
        await using TestManager manager = await StartWithScheduleAsync();
        var report = new JobSchedule
        {
            Id = "report",
            IsDeclared = true,
            Rule = new() { Expression = "0 0 29 2 *", TimeZone = "UTC" },
            Work = "job/report",
            Job = new() { KeepMs = 3_600_000 },
            Status = new(),
            ChangedMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
        };
        await manager.WriteAsync(tx => ClaimRecords.Write(tx, report));

        string first = (await manager.CtlAsync("work", "run", "report")).Succeeded().Output.Trim();
        string second = (await manager.CtlAsync("work", "run", "report")).Succeeded().Output.Trim();

        Assert.NotEqual(first, second);
        Assert.True(JobId.TryParse(second, out _, out string? key));
        Claim request = await manager.Client.Work.GetClaimAsync("report", key, TestContext.Current.CancellationToken);
        Assert.Equal(("schedule/report", 3_600_000L, 0), (request.Job.Group, request.Job.KeepMs, request.Job.Arguments.Length));
    }

    [Theory]
    [InlineData("work ps other", "the work 'other' does not exist")]
    [InlineData("work ps billing", "Use key/billing or leader/billing")]
    [InlineData("work retry mail x", "job 'mail:x' does not exist")]
    [InlineData("work retry mail b --failed", "not both")]
    [InlineData("work delete mail b --failed", "not both")]
    [InlineData("work cancel key/billing x", "has no key 'x'")]
    [InlineData("work cancel mail b", "has already completed")]
    [InlineData("work delete post:b", "job 'post:b' does not exist")]
    [InlineData("work retry mail:a", "waiting without a delay")]
    [InlineData("work delete mail x", "job 'mail:x' does not exist")]
    [InlineData("work delete locks import", "You can revoke")]
    [InlineData("work revoke mail", "a key is required")]
    [InlineData("work revoke mail a", "has no holder")]
    [InlineData("work revoke locks x", "nobody holds the lock 'x'")]
    [InlineData("work run mail", "schedule 'mail' does not exist")]
    [InlineData("work rm leader/billing", "a host still registers")]
    [InlineData("work rm mail", "--force")]
    [InlineData("work rm leader/billing --force", "a host still registers")]
    public async Task Work_WrongCommand_SaysWhy(string command, string error)
    {
        await using TestManager manager = await StartAsync();

        (await manager.CtlAsync(command.Split(' '))).FailedWith(error);
    }

    [Theory]
    [InlineData("retry mail b", "mail", "c:FAILED\na:WAITING\nb:WAITING\n")]
    [InlineData("cancel mail a", "mail", "b:FAILED\nc:FAILED\na:CANCELED\n")]
    [InlineData("delete mail:b mail:c", "mail", "a:WAITING\n")]
    [InlineData("delete mail b c", "mail", "a:WAITING\n")]
    [InlineData("revoke locks import", "lock/", "import:WAITING\n")]
    [InlineData("revoke leader/billing", "leader/billing", ":WAITING\n")]
    public async Task Work_Command_ChangesTheClaims(string command, string work, string expected)
    {
        await using TestManager manager = await StartAsync();

        (await manager.CtlAsync($"work {command}".Split(' '))).Succeeded();

        Assert.Equal(expected, (await manager.CtlAsync("work", "ps", work, "--format", "{{.Key}}:{{.State}}")).Succeeded().Output);
    }

    [Theory]
    [InlineData("retry", "Retried")]
    [InlineData("delete", "Deleted")]
    public async Task WorkRetryAndDelete_MoreFailedJobsThanOneTransaction_ChangeAll(string command, string done)
    {
        await using TestManager manager = await StartAsync();
        ByteString data = ByteString.CopyFrom(new byte[30_000]);
        for (int i = 0; i < 20; i++)
        {
            var claim = new Claim
            {
                Work = "job/mail",
                Key = $"large-{i}",
                State = State.Failed,
                Job = new() { Arguments = data },
            };
            await manager.WriteAsync(tx => ClaimRecords.Write(tx, claim));
        }

        Assert.Equal($"{done} 22 jobs.\n", (await manager.CtlAsync("work", command, "mail", "--failed")).Succeeded().Output);
        Assert.Equal("", (await manager.CtlAsync("work", "ps", "mail", "--state", "failed", "-q")).Succeeded().Output);
    }

    [Fact]
    public async Task WorkRm_EmptyOrForced_RemovesTheWork()
    {
        await using TestManager manager = await StartAsync();

        (await manager.CtlAsync("work", "rm", "key/billing")).Succeeded();
        (await manager.CtlAsync("work", "rm", "mail", "--force")).Succeeded();

        Assert.Equal("leader/billing\nlock/\n", (await manager.CtlAsync("work", "ls", "-q")).Succeeded().Output);
    }

    private static async Task<TestManager> StartAsync()
    {
        TestManager manager = await TestManager.StartAsync();
        await manager.PutAsync(TestObjects.Node("n1", "node-1"));
        await manager.WriteAsync(static tx =>
        {
            ClaimRecords.Write(
                tx,
                new HostLease
                {
                    Id = "l1",
                    NodeId = "n1",
                    Offers = { new WorkOffer { Work = "leader/billing" } },
                }
            );
            ClaimRecords.Write(
                tx,
                new WorkStatus
                {
                    Work = "job/mail",
                    Waiting = 1,
                    Failed = 2,
                }
            );
            ClaimRecords.Write(tx, new WorkStatus { Work = "key/billing" });
            ClaimRecords.Write(tx, new WorkStatus { Work = "leader/billing", Running = 1 });
            ClaimRecords.Write(
                tx,
                new WorkStatus
                {
                    Work = "lock/",
                    Waiting = 1,
                    Running = 1,
                }
            );
            ClaimRecords.Write(
                tx,
                new Claim
                {
                    Work = "job/mail",
                    Key = "a",
                    Job = new(),
                }
            );
            ClaimRecords.Write(tx, Failed("b"));
            ClaimRecords.Write(tx, Failed("c"));
            ClaimRecords.Write(tx, OfHost("leader/billing", "0", State.Running));
            ClaimRecords.Write(tx, OfHost("lock/", "l1/1", State.Waiting, "import"));
            ClaimRecords.Write(tx, OfHost("lock/", "l1/2", State.Running, "import"));
        });
        return manager;
    }

    private static async Task<TestManager> StartWithScheduleAsync()
    {
        TestManager manager = await StartAsync();
        var missed = new ScheduleOccurrence
        {
            Outcome = ScheduleOccurrence.Types.Outcome.Missed,
            Times = new() { First = new Timestamp() },
        };
        var schedule = new ScheduleStatus
        {
            Rule = "@daily",
            Next = new Timestamp { Seconds = TimeSpan.SecondsPerDay },
            Problem = "unknown time zone",
            History = { missed },
        };
        await manager.WriteAsync(tx => ClaimRecords.Write(tx, new WorkStatus { Work = "job/report", Schedule = schedule }));
        return manager;
    }

    private static Claim Failed(string id) =>
        new()
        {
            Work = "job/mail",
            Key = id,
            Job = new(),
            State = State.Failed,
            FailedNodeId = "n1",
            Failures = 4,
            Error = "no\nserver",
        };

    private static Claim OfHost(string work, string key, State state, string lockName = "")
    {
        var claim = new Claim
        {
            Work = work,
            Key = key,
            State = state,
            LeaseId = "l1",
            NodeId = "n1",
        };
        return work.Split('/')[0] switch
        {
            "job" => claim.WithJob(new()),
            "lock" => claim.WithLock(new() { Name = lockName }),
            _ => claim.WithKeyed(new()),
        };
    }
}
