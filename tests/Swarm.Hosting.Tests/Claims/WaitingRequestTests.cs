// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Api.Ext;
using Swarm.Core.Internal;

namespace Swarm.Hosting.Tests.Claims;

/// <summary>Tests the reasons of requests that wait, and the reports of those that would wait for ever. All times are simulated.</summary>
public sealed class WaitingRequestTests : IDisposable
{
    private readonly ClaimWorld _world = new() { OnMail = static run => run.WorkAsync(3_600) };

    public void Dispose() => _world.Dispose();

    [Fact]
    public void EachReason_HasItsPublicName_AndItsWords()
    {
        Assert.Equal(Enum.GetNames<WaitReason>(), Enum.GetNames<JobWaitReason>());
        Assert.All(Enum.GetValues<WaitReason>().Skip(1), static reason => Assert.NotEmpty(WaitReasons.Describe(reason)));
    }

    [Fact]
    public void EachRequestThatWaits_SaysWhy()
    {
        _world.With(static job => job.Concurrency = 2).Start(hosts: 1).Enqueue("first", group: "g");
        _world.Enqueue("second", group: "g");
        _world.Call(0, static c => c.Jobs.EnqueueAsync(new Mail("later"), new() { Id = "later", Delay = TimeSpan.FromHours(1) }));
        Assert.Equal([JobWaitReason.Group, JobWaitReason.Delay], ListReasons().Reverse());

        _world.Enqueue("other");
        _world.Enqueue("third");
        Assert.Equal((JobWaitReason.None, JobWaitReason.NoFreePlace), (_world.Find("other").WaitReason, _world.Find("third").WaitReason));

        Assert.Equal(JobWaitReason.Group, _world.Find("second").WaitReason);
        Assert.Contains(JobWaitReason.Group, ListReasons());

        _world.Call(0, static c => c.Jobs.PauseAsync<Mail>());
        Assert.Equal([JobWaitReason.Paused], ListReasons().Distinct());
    }

    [Fact]
    public void NoHostHasTheHandler_AfterMinutes_AllHostsSaySoOnce()
    {
        _world.With(static job => job.Concurrency = 0).Start();
        _world.With(static _ => { }).Stop(_world.AddHost());
        _world.Enqueue("a");
        _world.RunFor(240);
        Assert.Equal((JobWaitReason.NoHost, HealthStatus.Healthy), (_world.Find("a").WaitReason, _world.Hosts[1].Health.Status));

        _world.RunFor(1_200);
        Assert.Contains(
            "cannot continue: a request has waited for minutes for a host",
            _world.Hosts[1].Health.Description,
            StringComparison.Ordinal
        );
        Assert.Equal(3, _world.Logged("cannot continue"));

        _world.Start(_world.Hosts[3]);
        _world.Until(() => _world.Hosts[1].Health.Status == HealthStatus.Healthy);
    }

    [Theory]
    [InlineData("child", 2, "all 2 handlers of the job 'mail' on this host wait for requests that need their places")]
    [InlineData("child", 3, null)]
    [InlineData("group", 9, "waits for the request 'child-a' of the job 'mail', which cannot end before it does")]
    [InlineData("itself", 9, "waits for the request 'a' of the job 'mail', which cannot end before it does")]
    [InlineData("lock", 9, "waits for the lock 'a', which it holds itself")]
    public void HandlersThatWaitForThemselves_AreReported(string kind, int concurrency, string? problem)
    {
        _world.OnMail = run => run.To.Length > 1 ? run.WorkAsync(3_600) : WaitAsync(run);
        _world.With(job => job.Concurrency = concurrency).Start(hosts: 1).Enqueue("a", group: "a");
        _world.Enqueue("b", group: "b");

        _world.RunFor(15);

        HealthCheckResult health = _world.Hosts[0].Health;
        Assert.Equal(problem is null ? HealthStatus.Healthy : HealthStatus.Degraded, health.Status);
        Assert.True(
            problem is null || (health.Description!.Contains(problem, StringComparison.Ordinal) && _world.Logged(problem) == 1),
            health.Description
        );
        _world.Call(0, static c => c.Jobs.CancelAsync<Mail>("a"));
        _world.Call(0, static c => c.Jobs.CancelAsync<Mail>("b"));
        _world.Until(() => _world.Hosts[0].Health.Status == HealthStatus.Healthy);

        async Task WaitAsync(MailRun run)
        {
            await run.WorkAsync(1);
            await using IClusterLock held = await run.Caller.Locks.AcquireAsync(run.To);
            var child = new EnqueueOptions { Id = kind == "itself" ? run.To : $"child-{run.To}", Group = kind == "group" ? run.To : null };
            await (
                kind == "lock"
                    ? (Task)run.Caller.Locks.AcquireAsync(run.To, run.Stop)
                    : run.Caller.Jobs.RunAsync(new Mail("child"), child, run.Stop)
            );
        }
    }

    [Fact]
    public void TwoJobsThatWaitForEachOther_AreReported()
    {
        _world.Application = static node =>
            node.AddJob<Mail, MailHandler>(static job => job.Concurrency = 1).AddJob<Letter, LetterHandler>();
        _world.OnMail = static run => run.Caller.Jobs.RunAsync(new Letter(), null, run.Stop);
        _world.Start(hosts: 1).Enqueue("a");

        _world.RunFor(15);

        Assert.Equal(1, _world.Logged("all 1 handlers of the job 'mail' on this host wait"));
    }

    [Fact]
    public void TwoHandlersTakeTwoLocksInOppositeOrders_TheyAreReported()
    {
        _world.OnMail = static async run =>
        {
            await using IClusterLock first = await run.Caller.Locks.AcquireAsync(run.To);
            await run.WorkAsync(1);
            await using IClusterLock second = await run.Caller.Locks.AcquireAsync(run.To == "a" ? "b" : "a");
        };
        _world.Start(hosts: 1).Enqueue("a");
        _world.Enqueue("b");

        _world.RunFor(15);

        Assert.Equal(1, _world.Logged("whose holder waits for one of its locks"));
    }

    private IEnumerable<JobWaitReason> ListReasons() =>
        _world.Call(0, static c => c.Jobs.ListAsync<Mail>(JobRequestState.Waiting)).Select(static request => request.WaitReason);

    private sealed record Letter;

    private sealed class LetterHandler(IJobQueue jobs) : IJobHandler<Letter>
    {
        public Task HandleAsync(Letter request, JobAttempt attempt, CancellationToken cancellationToken) =>
            jobs.RunAsync(new Mail("b"), null, cancellationToken);
    }
}
