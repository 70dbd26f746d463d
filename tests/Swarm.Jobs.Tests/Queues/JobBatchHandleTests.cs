// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Core;

namespace Swarm.Jobs.Tests;

public sealed class JobBatchHandleTests : IDisposable
{
    private readonly ClaimWorld _world = new();

    public void Dispose() => _world.Dispose();

    // good_job#919, sidekiq#3321
    [Fact]
    public void Cancel_StopsRunningWaitingAndNestedJobs_AndTheFinalJobNeverRuns()
    {
        _world.OnMail = static run => run.WorkAsync(100);
        _world.Start(hosts: 1);
        JobBatch batch = Start(new() { UniqueKey = "all" });
        JobBatch nested = Start(new() { Batch = batch });
        IEnumerable<Mail> mails = Enumerable.Repeat(new Mail(new string('x', 4_000)), 300);
        _world.Call(0, c => c.Jobs.EnqueueManyAsync(mails, _ => new() { Batch = batch }));
        _world.Enqueue("nested", new EnqueueOptions { Batch = nested });
        _world.RunFor(1);
        Assert.Equal(301, GetProgress(batch)!.Pending);

        Assert.Equal(JobChangeOutcome.Changed, Cancel(_world.Mails[0].Attempt.Batch!));
        _world.RunFor(10);

        Assert.Equal(10, _world.Mails.Count);
        Assert.All(_world.Mails, static run => Assert.Equal(JobCancellationReason.Canceled, run.Attempt.CancellationReason));
        Assert.True(GetProgress(batch) is { Pending: 0, Canceled: 301, IsClosed: true });
        Assert.Equal(1, GetProgress(nested)!.Canceled);
        Assert.Equal(JobChangeOutcome.Unchanged, Cancel(batch));
    }

    [Fact]
    public void CanceledBatch_WhileAJobIsStopping_CannotGrowOrRestart()
    {
        _world.OnMail = static run => run.HangAsync(5);
        _world.Start(hosts: 1);
        var options = new EnqueueOptions { UniqueKey = "all", UniqueUntil = UniqueUntil.Failed };
        JobBatch batch = Start(options);
        _world.Enqueue("slow", new EnqueueOptions { Batch = batch });
        _world.RunFor(1);
        Cancel(batch);

        Assert.ThrowsAny<SwarmException>(() => _world.Enqueue("late", new EnqueueOptions { Batch = batch }));
        Assert.ThrowsAny<SwarmException>(() => Start(options));

        _world.RunFor(10);
        Assert.True(GetProgress(Start(options)) is { Total: 0, IsClosed: false });
    }

    // plines#30
    [Fact]
    public void Cancel_OfACompletedBatchOrAPlainJob_ChangesNothing()
    {
        _world.Start(hosts: 1);
        JobBatch batch = Start(new() { UniqueKey = "a/b:c" });
        _world.Enqueue("member", new EnqueueOptions { Batch = batch });
        _world.Call(0, _ => batch.CloseAsync());
        string id = _world.Enqueue("plain", new EnqueueOptions { Delay = TimeSpan.FromSeconds(2) }).Id;
        JobBatch plain = _world.Machines[0].Program.Services.GetRequiredService<IJobBatches>().Get(id);

        Assert.Equal(JobChangeOutcome.NotFound, Cancel(plain));
        Assert.Null(GetProgress(plain));
        _world.RunFor(5);

        Assert.Equal(JobChangeOutcome.Unchanged, Cancel(batch));
        Assert.True(GetProgress(batch) is { Total: 1, Succeeded: 1 });
        Assert.Equal("mail:a/b:c", _world.Mails[0].Attempt.Batch!.Id);
        Assert.Equal(1, _world.Starts("plain"));
    }

    private JobBatch Start(EnqueueOptions options) => _world.Call(0, c => c.Batches.StartAsync(new Mail("final"), options));

    private JobChangeOutcome Cancel(JobBatch batch) => _world.Call(0, _ => batch.CancelAsync());

    private JobBatchProgress? GetProgress(JobBatch batch) => _world.Call(0, _ => batch.GetProgressAsync());
}
