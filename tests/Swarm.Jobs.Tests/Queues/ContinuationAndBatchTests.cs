// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Manager;

namespace Swarm.Jobs.Tests;

/// <summary>Tests jobs that wait for other jobs.</summary>
public sealed class ContinuationAndBatchTests : IDisposable
{
    private readonly ClaimWorld _world = new();

    private IEnumerable<string> Started => _world.Mails.Select(static run => run.To);

    private (long Succeeded, long Failed, long Canceled) Result =>
        Assert.Single(_world.Mails, static run => run.To == "end").Attempt.BatchResult is { } result
            ? (result.Succeeded, result.Failed, result.Canceled)
            : (-1, -1, -1);

    public void Dispose() => _world.Dispose();

    // bullmq#1163
    [Fact]
    public void Continuations_OfAnyKind_StartAfterTheSuccess_AndTheirDelayCountsFromIt()
    {
        _world.Application = static node => node.AddJob<Mail, MailHandler>().AddJob<Parcel, ParcelHandler>();
        _world.OnMail = static run => run.WorkAsync(5);
        EnqueueResult first = _world.Start().Enqueue("first", new EnqueueOptions());
        _world.Enqueue("mail", new() { UniqueKey = "mail", After = first.Id });
        _world.Call(1, c => c.Jobs.EnqueueAsync(new Parcel("parcel"), new() { After = first.Id, Delay = TimeSpan.FromSeconds(3) }));
        Assert.Equal(JobWaitReason.Predecessor, _world.Find("mail").WaitReason);

        _world.RunFor(20);

        Assert.Equal(["first", "mail", "parcel"], Started);
        Assert.Equal([0, 5, 8], _world.Mails.Select(run => (int)(run.Started - _world.Mails[0].Started).TotalSeconds));
        Assert.Equal("mail", Assert.Single(_world.Claims("job/mail")).Key);
    }

    // Hangfire#1830
    [Fact]
    public void Continuations_OfJobsThatAreJustEnding_AllRun()
    {
        _world.OnMail = static run => run.WorkAsync(run.Attempt.FencingToken % 30 / 1_000.0);
        _world.Start();

        for (int i = 0; i < 100; i++)
        {
            _world.Enqueue("follower", new() { After = _world.Enqueue("first", new EnqueueOptions()).Id });
        }

        _world.RunFor(5);
        Assert.Equal(100, _world.Starts("follower"));
        Assert.Empty(_world.Claims("job/mail"));
    }

    [Fact]
    public void Predecessor_FailsAndIsRetried_TheContinuationWaitsForItsSuccess_WithoutHoldingUpItsGroup()
    {
        _world.OnMail = static run => run.To == "first" ? throw new PermanentJobException() : Task.CompletedTask;
        _world.Start(hosts: 1).Enqueue("first");
        _world.Enqueue("follower", new() { After = "Mail:first", Group = "g" });
        _world.Enqueue("neighbour", group: "g");
        _world.RunFor(10);

        _world.OnMail = static _ => Task.CompletedTask;
        _world.Call(0, static c => c.Mails.RetryAsync("first"));
        _world.RunFor(1);

        Assert.Equal(["first", "neighbour", "first", "follower"], Started);
    }

    [Theory]
    [InlineData("cancel")]
    [InlineData("delete")]
    [InlineData("expire")]
    public void Predecessor_NeverSucceeds_ALongChainIsCanceled(string end)
    {
        _world.OnMail = static _ => throw new PermanentJobException();
        _world.With(static job => job.FailedRetention = TimeSpan.FromSeconds(30)).Start(hosts: 1);
        _world.Enqueue("0", new() { UniqueKey = "0", Delay = TimeSpan.FromSeconds(20) });
        IEnumerable<Mail> chain = Enumerable.Range(1, 300).Select(static i => new Mail($"{i}"));
        int last = 0;
        _world.Call(0, c => c.Jobs.EnqueueManyAsync(chain, mail => new() { UniqueKey = mail.To, After = $"mail:{last++}" }));

        _world.Call(0, c => end switch
            {
                "cancel" => c.Mails.CancelAsync("0"),
                "delete" => c.Mails.DeleteAsync("0"),
                _ => Task.CompletedTask,
            });
        _world.RunFor(60);

        Assert.Equal(300, _world.Claims("job/mail").Count(static job => job is { State: Claim.Types.State.Canceled, Key: not "0" }));
        Assert.Equal(end == "cancel", _world.Find("0") is not null);
    }

    [Fact]
    public void Predecessor_NeverExistedOrWasCanceled_IsAnError()
    {
        EnqueueResult canceled = _world.Start(hosts: 1).Enqueue("a", new() { Delay = TimeSpan.FromDays(1) });
        _world.Call(0, c => c.Manager.CancelAsync(canceled.Id));

        Assert.Equal(SwarmErrorCode.NotFound, Follow("mail:typo"));
        Assert.Equal(SwarmErrorCode.FailedPrecondition, Follow(canceled.Id));
        Assert.Equal(SwarmErrorCode.InvalidArgument, Follow("mail:follower"));

        SwarmErrorCode Follow(string id) =>
            _world.Fails(0, c => c.Jobs.EnqueueAsync(new Mail("b"), new() { UniqueKey = "follower", After = id })).Code;
    }

    [Fact]
    public void Predecessor_WithAnId_WasDeleted_IsAnError()
    {
        EnqueueResult first = _world.Start(hosts: 1).Enqueue("a", new() { UniqueKey = "a", Delay = TimeSpan.FromDays(1) });
        _world.Call(0, static c => c.Mails.DeleteAsync("a"));
        _world.RunFor(1);

        Assert.Equal(SwarmErrorCode.NotFound, _world.Fails(0, c => c.Jobs.EnqueueAsync(new Mail("b"), new() { After = first.Id })).Code);
    }

    [Fact]
    public void CanceledContinuation_IsRetried_AndWaitsAgain()
    {
        _world.OnMail = static run => run.WorkAsync(5);
        EnqueueResult first = _world.Start(hosts: 1).Enqueue("a", new() { UniqueKey = "a", Delay = TimeSpan.FromDays(1) });
        _world.Enqueue("b", new() { UniqueKey = "b", After = first.Id });
        _world.Call(0, static c => c.Mails.CancelAsync("a"));
        _world.RunFor(1);

        Assert.Contains("Retry it first", _world.Fails(0, static c => c.Mails.RetryAsync("b")).Message, StringComparison.Ordinal);
        _world.Call(0, static c => c.Mails.RetryAsync("a"));
        _world.Call(0, static c => c.Mails.RetryAsync("b"));
        _world.RunFor(2);
        Assert.Equal(["a"], Started);

        _world.RunFor(10);
        Assert.Equal(["a", "b"], Started);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(10)]
    public void CanceledJobOfABatch_IsRetried_AndRunsAfterTheBatch(int retryAfterSeconds)
    {
        _world.OnMail = static run => run.WorkAsync(5);
        JobBatch batch = StartBatch();
        _world.Enqueue("a", new() { Batch = batch });
        _world.Call(0, _ => batch.CloseAsync());
        _world.Call(0, static c => c.Mails.CancelAsync("end"));
        _world.RunFor(retryAfterSeconds);
        Assert.DoesNotContain("end", Started);

        _world.Call(0, static c => c.Mails.RetryAsync("end"));
        _world.RunFor(10);

        Assert.Equal((1, 0, 0), Result);
    }

    [Fact]
    public void Member_ExistsOrReplacesAFailedOne_CountsOnce()
    {
        _world.OnMail = static run => run.To == "fails" ? throw new PermanentJobException() : run.WorkAsync(5);
        JobBatch batch = StartBatch();
        _world.Enqueue("a");
        _world.Enqueue("fails", new() { UniqueKey = "b", Batch = batch });
        _world.RunFor(1);

        _world.Enqueue("a", new() { UniqueKey = "a", Batch = batch });
        _world.Enqueue(
            "b",
            new()
            {
                UniqueKey = "b",
                Batch = batch,
                UniqueUntil = UniqueUntil.Failed,
            }
        );
        _world.Call(0, _ => batch.CloseAsync());
        _world.RunFor(10);

        Assert.Equal((2, 0, 0), Result);
    }

    [Fact]
    public void Batch_ThatCouldNeverEnd_OrThatWouldNotExist_IsAnError()
    {
        JobBatch batch = StartBatch();
        EnqueueResult follower = _world.Enqueue("a", new() { UniqueKey = "a", After = batch.Id });

        Assert.Equal(SwarmErrorCode.InvalidArgument, Fail(new() { Batch = batch, After = follower.Id }));
        Assert.Equal(SwarmErrorCode.InvalidArgument, Fail(new() { Batch = batch, UniqueKey = "a" }));
        Assert.Equal(
            SwarmErrorCode.FailedPrecondition,
            _world.Fails(0, static c => c.Batches.StartAsync(new Mail("b"), new() { UniqueKey = "a" })).Code
        );

        SwarmErrorCode Fail(EnqueueOptions options) => _world.Fails(0, c => c.Jobs.EnqueueAsync(new Mail("b"), options)).Code;
    }

    // bullmq#800, Hangfire#2536
    [Fact]
    public void Batch_CountsEachEnd_AndRunsItsJobOnceAfterTheClose()
    {
        _world.OnMail = static run => run.To == "fails" ? throw new PermanentJobException() : Task.CompletedTask;
        JobBatch batch = StartBatch();
        Array.ForEach(["a", "b", "fails"], to => _world.Enqueue(to, new() { Batch = batch }));
        Array.ForEach(["canceled", "deleted"], id => _world.Enqueue(
                id,
                new()
                {
                    UniqueKey = id,
                    Batch = batch,
                    Delay = TimeSpan.FromDays(1),
                }
            ));
        _world.Call(0, static c => c.Mails.CancelAsync("canceled"));
        _world.Call(0, static c => c.Mails.DeleteAsync("deleted"));
        _world.RunFor(10);
        Assert.Equal(JobWaitReason.Batch, _world.Find("end").WaitReason);

        _world.Call(0, _ => batch.CloseAsync());
        _world.Call(0, _ => batch.CloseAsync());
        _world.RunFor(10);

        Assert.Equal((2, 1, 2), Result);
        Assert.Empty(_world.State.ResourcesByKind(ClaimRecords.BatchKind));
    }

    // sidekiq#3050
    [Fact]
    public void EmptyBatch_RunsItsJob_AndThenAcceptsNoMore()
    {
        JobBatch batch = StartBatch();

        _world.Call(0, _ => batch.CloseAsync());
        _world.RunFor(1);

        Assert.Equal((0, 0, 0), Result);
        Assert.Equal(
            SwarmErrorCode.FailedPrecondition,
            _world.Fails(0, c => c.Jobs.EnqueueAsync(new Mail("a"), new() { Batch = batch })).Code
        );
    }

    // sidekiq-batch#69
    [Fact]
    public void JobsOfABatch_AddMoreJobs_TheBatchWaitsForAllOfThem()
    {
        _world.OnMail = static async run =>
        {
            await run.WorkAsync(1);
            if (run.Attempt.Batch is { } own && run.To.Length < 3)
            {
                await run.Caller.Jobs.EnqueueManyAsync([new Mail(run.To + "a"), new Mail(run.To + "b")], _ => new() { Batch = own });
            }

            await run.WorkAsync(3);
        };
        JobBatch batch = StartBatch();
        _world.Enqueue("x", new() { Batch = batch });

        _world.Call(0, _ => batch.CloseAsync());
        _world.RunFor(30);

        Assert.Equal((7, 0, 0), Result);
        Assert.Equal("end", Started.Last());
    }

    [Fact]
    public void FailedJobOfAnOpenBatch_IsRetried_AndCountsOnce()
    {
        _world.OnMail = static _ => throw new PermanentJobException();
        JobBatch batch = StartBatch();
        _world.Enqueue("a", new() { UniqueKey = "a", Batch = batch });
        _world.RunFor(1);

        _world.OnMail = static run => run.WorkAsync(3);
        _world.Call(0, static c => c.Mails.RetryAsync("a"));
        _world.Call(0, _ => batch.CloseAsync());
        _world.RunFor(10);

        Assert.Equal((1, 0, 0), Result);
    }

    // bullmq#1793
    [Fact]
    public void CreatorRunsAgain_WithTheSameIds_ContinuesTheBatch()
    {
        _world.Enqueue("a", new() { UniqueKey = "a", Batch = StartBatch() });

        JobBatch again = StartBatch();
        Assert.Equal(1, _world.Call(0, _ => again.GetProgressAsync())!.Total);
        Array.ForEach(["a", "b"], id => _world.Enqueue(id, new() { UniqueKey = id, Batch = again }));
        _world.Call(0, _ => again.CloseAsync());
        _world.RunFor(1);

        Assert.Equal((2, 0, 0), Result);
    }

    // Hangfire#870
    [Fact]
    public void BatchIsNeverClosed_ItsJobFailsWithTheReason_AndRunsAfterARetry()
    {
        _world.Enqueue("a", new() { Batch = StartBatch() });
        _world.RunFor(1);
        _world.Stop(_world.Machines[0]);
        _world.RunFor(TimeSpan.FromDays(7));
        _world.Start(_world.Machines[0]);
        _world.RunFor(TimeSpan.FromMinutes(11));

        Assert.Contains("was never closed", _world.Find("end").Error!.Message, StringComparison.Ordinal);
        _world.Call(0, static c => c.Mails.RetryAsync("end"));
        _world.RunFor(1);

        Assert.Equal((1, 0, 0), Result);
    }

    [Fact]
    public void OpenBatch_TheNextLeaderHasALaterClock_CanStillBeClosed()
    {
        JobBatch batch = _world.Start().Call(0, static c => c.Batches.StartAsync(new Mail("end")));
        _world.Machines.Except([_world.Leader]).ToList().ForEach(static host => host.ClockOffset = TimeSpan.FromHours(5));
        _world.Kill(_world.Leader);
        _world.RunFor(60);

        _world.Call(_world.Machines.IndexOf(_world.Leader), c => c.Batches.Get(batch.Id).CloseAsync());
        _world.RunFor(10);

        Assert.Equal((0, 0, 0), Result);
    }

    [Fact]
    public void Backup_KeepsBatchesContinuationsAndSuccessors()
    {
        _world.OnMail = static run => run.HangAsync(1_000);
        JobBatch batch = StartBatch();
        Array.ForEach(["a", "canceled"], id => _world.Enqueue(id, new() { UniqueKey = id, Batch = batch }));
        _world.Enqueue("follower", new() { After = "mail:end" });
        _world.Enqueue("old", new() { UniqueKey = "unique" });
        _world.Call(0, _ => batch.CloseAsync());
        _world.RunFor(1);
        _world.Call(0, static c => c.Mails.CancelAsync("canceled"));
        _world.Enqueue(
            "new",
            new()
            {
                UniqueKey = "unique",
                UniqueUntil = UniqueUntil.Started,
                OnConflict = OnConflict.Replace,
            }
        );
        using ClaimWorld other = new ClaimWorld(seed: 2).Start(hosts: 1);

        other.Restore(_world.SaveBackup());
        other.RunFor(10);

        Assert.Equal(["a", "end", "follower", "new", "old"], other.Mails.Select(static run => run.To).Order(StringComparer.Ordinal));
        Assert.True(other.Mails.Single(static run => run.To == "end").Attempt.BatchResult is { Succeeded: 1, Canceled: 1 });
    }

    [Fact]
    public void JobOfAnotherBatch_IsAnError()
    {
        _world.Enqueue(
            "a",
            new()
            {
                UniqueKey = "a",
                Batch = StartBatch(),
                Delay = TimeSpan.FromHours(1),
            }
        );
        JobBatch other = _world.Call(0, static c => c.Batches.StartAsync(new Mail("other")));

        SwarmException error = _world.Fails(0, c => c.Jobs.EnqueueAsync(new Mail("a"), new() { UniqueKey = "a", Batch = other }));

        Assert.Equal(SwarmErrorCode.FailedPrecondition, error.Code);
        Assert.Contains("is in another batch", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void CanceledContinuation_ItsPredecessorIsGone_CannotBeRetried()
    {
        EnqueueResult first = _world.Start(hosts: 1).Enqueue("first", new() { UniqueKey = "first", Delay = TimeSpan.FromHours(1) });
        _world.Enqueue("follower", new() { UniqueKey = "follower", After = first.Id });
        _world.Call(0, static c => c.Mails.DeleteAsync("first"));
        _world.RunFor(5);

        SwarmException error = _world.Fails(0, static c => c.Mails.RetryAsync("follower"));

        Assert.Contains("continuation of a job that no longer exists", error.Message, StringComparison.Ordinal);
        Assert.Empty(Started);
    }

    [Fact]
    public void DeletedJob_WithAContinuation_FreesItsIdAtOnce()
    {
        EnqueueResult first = _world.Start(hosts: 1).Enqueue("old", new() { UniqueKey = "first", Delay = TimeSpan.FromHours(1) });
        _world.Enqueue("follower", new() { After = first.Id });
        _world.Call(0, static c => c.Mails.DeleteAsync("first"));

        Assert.Equal(EnqueueOutcome.Added, _world.Enqueue("new", new() { UniqueKey = "first" }).Outcome);
        _world.RunFor(5);
        Assert.Equal(["new"], Started);
    }

    [Fact]
    public void JobOfABatch_FollowsItsEndThroughALongChain_IsAnError()
    {
        JobBatch batch = StartBatch();
        string last = batch.Id;
        for (int i = 0; i < 50; i++)
        {
            last = _world.Enqueue("link", new() { After = last }).Id;
        }

        SwarmException error = _world.Fails(0, c => c.Jobs.EnqueueAsync(new Mail("a"), new() { After = last, Batch = batch }));

        Assert.Contains("would wait for itself", error.Message, StringComparison.Ordinal);
    }

    private JobBatch StartBatch() =>
        _world.Start(hosts: 1).Call(0, static c => c.Batches.StartAsync(new Mail("end"), new() { UniqueKey = "end" }));
}
