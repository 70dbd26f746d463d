// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Jobs.Tests;

/// <summary>Tests enqueuing a job whose unique key already exists for its kind.</summary>
public sealed class UniqueJobTests : IDisposable
{
    private readonly ClaimWorld _world = new();

    private IEnumerable<string> Started => _world.Mails.Select(static run => run.To);

    public void Dispose() => _world.Dispose();

    [Theory]
    [InlineData(UniqueUntil.Expired, OnConflict.Keep, "kept kept Replaced kept Replaced")]
    [InlineData(UniqueUntil.Failed, OnConflict.Keep, "kept kept Replaced kept Replaced")]
    [InlineData(UniqueUntil.Completed, OnConflict.Keep, "kept kept Replaced Replaced Replaced")]
    [InlineData(UniqueUntil.Started, OnConflict.Keep, "kept Added Replaced Replaced Replaced")]
    [InlineData(UniqueUntil.Expired, OnConflict.Replace, "Replaced kept Replaced kept Replaced")]
    [InlineData(UniqueUntil.Failed, OnConflict.Replace, "Replaced kept Replaced kept Replaced")]
    [InlineData(UniqueUntil.Completed, OnConflict.Replace, "Replaced kept Replaced Replaced Replaced")]
    [InlineData(UniqueUntil.Started, OnConflict.Replace, "Replaced Added Replaced Replaced Replaced")]
    public void Enqueue_ForEachStateOfTheExistingJob_SaysWhatItDid_AndOnlyThenTheNewJobRuns(
        UniqueUntil until,
        OnConflict onConflict,
        string expected
    )
    {
        JobState[] states = Enum.GetValues<JobState>();
        _world.OnMail = static run => run.To == "Failed" ? throw new PermanentJobException() : run.WorkAsync(run.To == "Running" ? 5 : 0);
        _world.Start(hosts: 1);
        foreach (JobState state in states)
        {
            _world.Enqueue(
                $"{state}",
                new() { UniqueKey = $"{state}", Delay = TimeSpan.FromSeconds(state is JobState.Waiting or JobState.Canceled ? 5 : 0) }
            );
        }

        _world.Call(0, static c => c.Manager.CancelAsync("mail:Canceled"));
        _world.RunFor(1);

        var rule = new EnqueueOptions { UniqueUntil = until, OnConflict = onConflict };
        EnqueueResult[] results = [.. states.Select(state => _world.Enqueue($"new {state}", rule with { UniqueKey = $"{state}" }))];
        _world.RunFor(10);

        Assert.Equal(
            expected,
            string.Join(' ', results.Select(static r => r.Outcome == EnqueueOutcome.AlreadyExists ? "kept" : $"{r.Outcome}"))
        );
        Assert.All(results, (result, i) =>
        {
            bool isKept = result.Outcome == EnqueueOutcome.AlreadyExists;
            Assert.Equal(isKept ? $"{states[i]}" : "", $"{result.ExistingState}");
            Assert.Equal(isKept ? 0 : 1, _world.Starts($"new {states[i]}"));
        });
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void FailedJob_BlocksAnIdenticalOne_ButNotACorrectedOne(bool usesOutbox)
    {
        _world.OnMail = static run => run.To == "typo" ? throw new PermanentJobException() : Task.CompletedTask;
        _world.Start(hosts: 1);

        foreach (string to in new[] { "typo", "typo", "corrected", "corrected", "other" })
        {
            _world.Call(0, c =>
            {
                JobPipeline pipeline = c.Services.GetRequiredService<JobPipeline>();
                IJobClient jobs = usesOutbox ? pipeline.CreateOutboxClient(pipeline.RelayAsync) : c.Jobs;
                return jobs.EnqueueAsync(new Mail(to), new() { UniqueKey = "order-7" });
            });
            _world.RunFor(1);
        }

        Assert.Equal(["typo", "corrected"], Started);
    }

    // bullmq#3250
    [Fact]
    public void Replace_WithADelay_RunsOnceAfterTheBurst_WithTheLastArguments()
    {
        _world.Start(hosts: 1);
        for (int i = 0; i < 10; i++)
        {
            _world.Enqueue(
                $"{i}",
                new()
                {
                    UniqueKey = "index",
                    UniqueUntil = UniqueUntil.Started,
                    OnConflict = OnConflict.Replace,
                    Delay = TimeSpan.FromSeconds(3),
                }
            );
            _world.RunFor(2);
        }

        _world.RunFor(60);

        Assert.Equal(["9"], Started);
    }

    // bullmq#4030
    [Fact]
    public void UniqueUntilStarted_ManyCallsDuringARun_AddOneJob_ThatStartsAfterIt()
    {
        _world.OnMail = static run => run.WorkAsync(5);
        _world.Start();
        var options = new EnqueueOptions { UniqueKey = "scan", UniqueUntil = UniqueUntil.Started };
        _world.Enqueue("first", options);
        _world.RunFor(1);

        EnqueueResult[] results = [_world.Enqueue("second", options), _world.Enqueue("third", options)];
        _world.Call(0, static c => c.Manager.WaitAsync("mail:scan"));

        Assert.Equal([null, JobState.Waiting], results.Select(static result => result.ExistingState));
        Assert.Equal(["first", "second"], Started);
        Assert.True(_world.Mails[1].Started >= _world.Mails[0].Started.AddSeconds(5));
        Assert.True(_world.Mails[1].Attempt.FencingToken > _world.Mails[0].Attempt.FencingToken);
    }

    // oban#1416, river#619
    [Fact]
    public void AttemptFails_WhileItsSuccessorWaits_OnlyTheSuccessorRunsAgain()
    {
        _world.OnMail = static async run =>
        {
            await run.WorkAsync(2);
            _ = run.To == "second" ? 0 : throw new IOException();
        };
        _world.Start(hosts: 1).Enqueue("first", new() { UniqueKey = "a" });
        _world.RunFor(1);

        _world.Enqueue(
            "second",
            new()
            {
                UniqueKey = "a",
                UniqueUntil = UniqueUntil.Started,
                OnConflict = OnConflict.Replace,
            }
        );
        _world.RunFor(60);

        Assert.Equal(["first", "second"], Started);
        Assert.Equal(1, _world.Mails[1].Attempt.Number);
    }

    [Fact]
    public void Cancel_AlsoCancelsTheSuccessor_ButALaterEnqueueRuns()
    {
        _world.OnMail = static run => run.HangAsync(5);
        _world.Start(hosts: 1).Enqueue("first", new() { UniqueKey = "a" });
        _world.RunFor(1);
        _world.Enqueue(
            "second",
            new()
            {
                UniqueKey = "a",
                UniqueUntil = UniqueUntil.Started,
                OnConflict = OnConflict.Replace,
            }
        );

        _world.Call(0, static c => c.Manager.CancelAsync("mail:a"));
        EnqueueResult third = _world.Enqueue("third", new() { UniqueKey = "a", UniqueUntil = UniqueUntil.Failed });
        _world.RunFor(20);

        Assert.Equal(EnqueueOutcome.Replaced, third.Outcome);
        Assert.Equal(["first", "third"], Started);
    }

    [Fact]
    public void OutboxRow_IsRelayedTwice_HasTheSameResult_AndAddsNoSuccessor()
    {
        _world.OnMail = static run => run.WorkAsync(5);
        _world.Start(hosts: 1);
        var command = new ClaimCommand
        {
            Work = "job/mail",
            Key = "a",
            Enqueue = new()
            {
                UniqueUntil = ClaimCommand.Types.Uniqueness.Started,
                ReplacesWaiting = true,
                Job = new() { AddId = 7, Arguments = ByteString.CopyFromUtf8("""{"To":"a"}""") },
            },
        };

        ClaimResult first = _world.Call(0, c => c.Runner.SendAsync(command, default));
        _world.RunFor(1);
        ClaimResult second = _world.Call(0, c => c.Runner.SendAsync(command, default));
        _world.RunFor(20);

        Assert.Equal(first, second);
        Assert.Equal(["a"], Started);
    }

    // bullmq#458
    [Fact]
    public void EnqueueMany_KeepsTheOrder_SaysWhichExisted_AndSharesEntriesOfTheLog()
    {
        _world.Start().Enqueue("1500", new() { UniqueKey = "1500", Delay = TimeSpan.FromDays(1) });
        _world.Call(0, static c => c.Manager.PauseKindAsync("mail"));
        ulong before = _world.State.Index;
        Mail[] mails = [.. Enumerable.Range(0, 3_000).Select(static i => new Mail($"{i}"))];

        IReadOnlyList<EnqueueResult> results = _world.Call(1, c =>
            c.Jobs.EnqueueManyAsync(mails, static mail => new() { UniqueKey = mail.To })
        );

        Assert.Equal(mails.Select(static mail => $"mail:{mail.To}"), results.Select(static result => result.Id));
        Assert.Equal("mail:1500", Assert.Single(results, static result => result.Outcome == EnqueueOutcome.AlreadyExists).Id);
        Assert.Equal(
            mails.Select(static mail => mail.To).Except(["1500"]),
            _world.Claims("job/mail").OrderBy(static job => job.Position).Select(static job => job.Key).Skip(1)
        );
        Assert.InRange(_world.State.Index - before, 1UL, 30UL);
    }

    [Theory]
    [InlineData("я", 120_000)]
    [InlineData("😀", 60_000)]
    [InlineData("<&'+", 60_000)]
    [InlineData("\"\\u0041\n\u0001", 10_000)]
    public void LargeText_IsNotInflated_AndArrivesUnchanged(string part, int count)
    {
        string text = string.Concat(Enumerable.Repeat(part, count));
        _world.Start();

        _world.Call(1, c => c.Jobs.EnqueueAndWaitAsync(new Mail(text)));

        Assert.Equal([text], Started);
    }

    [Fact]
    public void Result_HasItsType_AndTheJobOfOneCallIsDeletedAfterIt()
    {
        _world.OnMail = static run =>
        {
            run.Attempt.SetResult(new Mail("Grüße"));
            return Task.CompletedTask;
        };

        JobResult result = _world.Start(hosts: 1).Call(0, static c => c.Jobs.EnqueueAndWaitAsync(new Mail("a")));
        _world.RunFor(1);

        Assert.Equal(new Mail("Grüße"), result.Read<Mail>());
        Assert.Empty(_world.Claims("job/mail"));
        Assert.Throws<InvalidOperationException>(new JobResult().Read<Mail>);
    }

    [Fact]
    public void Wait_ForAJobWithoutAUniqueKey_LastsUntilItIsCanceled()
    {
        string id = _world.Start(hosts: 1).Enqueue("a", new() { Delay = TimeSpan.FromDays(1) }).Id;
        Task wait = _world.Begin(0, c => c.Manager.WaitAsync(id));
        _world.RunFor(60);
        Assert.False(wait.IsCompleted);

        _world.Call(0, c => c.Manager.CancelAsync(id));

        Assert.Equal(SwarmErrorCode.Aborted, Assert.Throws<SwarmException>(() => _world.Await(wait)).Code);
    }

    [Fact]
    public void EnqueueAndWait_TheQuorumIsLost_SaysThatTheJobIsStored()
    {
        _world.Start();
        Task call = _world.Begin(0, static c => c.Jobs.EnqueueAndWaitAsync(new Mail("a"), new() { Delay = TimeSpan.FromDays(1) }));
        _world.RunFor(1);

        _world.Kill(_world.Machines[1]);
        _world.Kill(_world.Machines[2]);

        Assert.Equal("job-stored", Assert.Throws<SwarmException>(() => _world.Await(call)).Reason);
    }

    [Fact]
    public void RunAt_YearsAhead_SurvivesARestart_AndAPastTimeRunsNow()
    {
        _world.Start(hosts: 1);
        _world.Enqueue("past", new() { RunAt = _world.Loop.Now.AddYears(-100) });
        _world.Enqueue("later", new() { UniqueKey = "later", RunAt = _world.Loop.Now.AddYears(5) });
        _world.RunFor(1);
        _world.Stop(_world.Machines[0]);

        _world.Machines[0].ClockOffset = _world.Loop.Now.AddYears(5).AddSeconds(-60) - _world.Loop.Now;
        _world.Start(_world.Machines[0]);
        _world.RunFor(45);
        Assert.Equal(JobWaitReason.Delay, _world.Find("later").WaitReason);
        _world.RunFor(20);

        Assert.Equal(["past", "later"], Started);
    }

    [Fact]
    public void InvalidOptions_AreRejectedBeforeTheCall()
    {
        EnqueueOptions[] invalid =
        [
            new() { OnConflict = OnConflict.Replace },
            new() { UniqueUntil = UniqueUntil.Started },
            new() { RunAt = DateTimeOffset.MaxValue },
            new() { RunAt = DateTimeOffset.UnixEpoch, Delay = TimeSpan.FromSeconds(1) },
            new() { Priority = 1_001 },
            new() { Priority = -1_001 },
            new() { Partition = "" },
            new() { After = "b" },
            new()
            {
                UniqueKey = "a",
                OnConflict = OnConflict.Replace,
                After = "mail:b",
            },
            new() { Headers = new Dictionary<string, string> { ["large"] = new('x', 5_000) } },
        ];
        _world.Start(hosts: 1);

        Assert.All(invalid, options => Assert.ThrowsAny<ArgumentException>(() => _world.Enqueue("a", options)));
    }
}
