// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Ext;

namespace Swarm.Jobs.Tests;

public sealed class SharedQueueHostTests : IDisposable
{
    private readonly ClaimWorld _world = CreateWorld(seed: 1);

    public void Dispose() => _world.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void HandlerThatOutlivesItsClaim_StillCounts_AndTheNextJobMovesToAFreeHost(bool addsHost)
    {
        _world.OnMail = static run => run.HangAsync(run.To == "hangs" ? 120 : 0);
        _world.Start(hosts: 1).Enqueue("hangs");
        _world.Until(() => _world.Mails.Count == 1);
        _world.Send(0, ClaimCommand.ActionOneofCase.Revoke, _world.Claims("job/mail")[0]);

        _world.Call(0, static c => c.Jobs.EnqueueAsync(new Letter()));
        _world.Start(hosts: addsHost ? 3 : 1);
        _world.RunFor(125);

        MailRun letter = Assert.Single(_world.Mails, static run => run.To == "letter");
        Assert.Equal(addsHost, letter.Host != _world.Machines[0]);
        Assert.Equal(addsHost, letter.Started < _world.Mails[0].Started.AddSeconds(120));
        Assert.Equal(1, letter.Attempt.Number);
    }

    [Fact]
    public void Handler_WaitsForAnotherKindOfItsFullQueue_IsReported()
    {
        _world.OnMail = static run => run.Caller.Jobs.EnqueueAndWaitAsync(new Letter(), null, run.Stop);
        _world.Start(hosts: 1).Enqueue("a");

        _world.RunFor(15);

        Assert.Equal(1, _world.Logged("all 1 handlers of the queue 'default' on this host are waiting"));
    }

    [Fact]
    public void Handler_WaitsForItsOwnKindAtItsLimit_IsReported()
    {
        _world.Application = static node => node.AddJob<Mail, MailHandler>(static job => job.MaxConcurrency = 1);
        _world.OnMail = static run => run.Caller.Jobs.EnqueueAndWaitAsync(new Mail("b"), null, run.Stop);
        _world.Start(hosts: 1).Enqueue("a");

        _world.RunFor(15);

        Assert.Single(_world.Mails);
        Assert.Equal(1, _world.Logged("which cannot finish until it does"));
    }

    [Fact]
    public void KindPriority_IsTheDefaultForJobsAndSchedules()
    {
        _world.Application = static node =>
            node.AddJobQueue("default", static queue => queue.Concurrency = 1)
                .AddJob<Mail, MailHandler>(static job => job.Priority = 1)
                .AddSchedule("declared", "@every 24h", new Mail("a"));
        _world.Start(hosts: 1).Send(0, new ClaimCommand { Queue = "default", Pause = new() });
        _world.Call(0, static c => c.Schedules.SetAsync("set", "@every 24h", new Mail("b")));
        _world.Enqueue("normal", new() { Priority = 0 });
        _world.Enqueue("high");

        _world.Send(0, new ClaimCommand { Queue = "default", Resume = new() });
        _world.Until(() => _world.Mails.Count == 2);

        Assert.Equal("high", _world.Mails[0].To);
        IReadOnlyList<JobScheduleInfo> schedules = _world.Call(0, static c => c.Schedules.ListAsync());
        Assert.Equal(2, schedules.Count(static s => s is { Queue: "default", Options.Priority: 1 }));
    }

    [Fact]
    public void QueuePause_IsRestoredBeforeItsJobs()
    {
        _world.Start(hosts: 1).Send(0, new ClaimCommand { Queue = "default", Pause = new() });
        _world.Enqueue("a");
        using ClaimWorld restored = CreateWorld(seed: 2);

        restored.Start(hosts: 1).Restore(_world.SaveBackup());
        restored.RunFor(5);

        Assert.Empty(restored.Mails);
        restored.Send(0, new ClaimCommand { Queue = "default", Resume = new() });
        restored.Until(() => restored.Mails.Count == 1);
    }

    private static ClaimWorld CreateWorld(ulong seed) =>
        new(seed)
        {
            Application = static node =>
                node.AddJobQueue("default", static queue => queue.Concurrency = 1)
                    .AddJob<Mail, MailHandler>()
                    .AddJob<Letter, LetterHandler>(),
        };

    private sealed record Letter;

    private sealed class LetterHandler(IJobHandler<Mail> mails) : IJobHandler<Letter>
    {
        public Task HandleAsync(Letter job, JobAttempt attempt, CancellationToken cancellationToken) =>
            mails.HandleAsync(new Mail("letter"), attempt, cancellationToken);
    }
}
