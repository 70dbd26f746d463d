// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Swarm.Runtime;

namespace Swarm.Jobs.Tests;

public sealed class JobKindTests : IDisposable
{
    private readonly ClaimWorld _world = new();

    public void Dispose() => _world.Dispose();

    // river#880
    [Fact]
    public void JobUnderAFormerName_ReachesTheHandlerAndTheFailureHandler()
    {
        _world.Application = static node => node.AddJobSender<Mail>("post");
        _world.Start(hosts: 1).Enqueue("a");
        _world.OnMail = static _ => throw new PermanentJobException();
        _world.Application = static node =>
            node.AddJob<Mail, MailHandler>(static job => job.FormerNames = ["Post"]).AddJobFailureHandler<Mail, FailureHandler>();

        _world.AddHost();
        _world.Until(() => _world.Logged("handled the failure of post:a") == 1);

        Assert.True(Assert.Single(_world.Mails).Attempt is { JobId: "post:a", UniqueKey: "a", Kind: "post", Queue: "default" });
    }

    [Theory]
    [InlineData("MAIL")]
    [InlineData("parcel")]
    [InlineData("box")]
    public void FormerName_ThatIsInUse_FailsAtStartup(string name)
    {
        var builder = new Builder(new ServiceCollection());
        builder.AddJob<Mail, MailHandler>(job => job.FormerNames = [name]).AddJob<Parcel, ParcelHandler>(job => job.FormerNames = ["box"]);

        Assert.Contains("already uses it", Assert.Throws<InvalidOperationException>(builder.Build).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Queue_MustBeDeclared_InAnyOrderAndCase()
    {
        var builder = new Builder(new ServiceCollection());
        builder.AddJob<Mail, MailHandler>(static job => job.Queue = "Media");
        Assert.Contains("AddJobQueue", Assert.Throws<OptionsValidationException>(builder.Build).Message, StringComparison.Ordinal);

        builder.AddJobQueue("MEDIA", static q => q.Concurrency = 3).AddJobQueue("media", static q => q.Limits.MaxConcurrency = 2);

        Assert.True(Assert.Single(builder.Build()).Offer is { Queue: "media", Concurrency: 3, Limits.Total: 2 });
    }

    [Theory]
    [InlineData(1, null, "handlers of the queue 'default'")]
    [InlineData(5, 1, "which cannot finish until it does")]
    public void HandlerWaitingForAnotherKind_InItsOwnFullQueue_IsReported(int concurrency, int? limit, string problem)
    {
        _world.Application = node =>
            node.AddJob<Mail, MailHandler>()
                .AddJob<Parcel, ParcelHandler>()
                .AddJobQueue("default", queue => queue.Concurrency = concurrency)
                .AddJobQueue("default", queue => queue.Limits.MaxConcurrency = limit);
        _world.OnMail = static run => run.Caller.Jobs.EnqueueAndWaitAsync(new Parcel(), null, run.Stop);
        _world.Start(hosts: 1).Enqueue("a");

        _world.RunFor(15);

        Assert.Contains(problem, _world.Machines[0].Health.Description, StringComparison.Ordinal);
    }

    // oban#635
    [Theory]
    [InlineData(UniqueUntil.Expired)]
    [InlineData(UniqueUntil.Failed)]
    [InlineData(UniqueUntil.Completed)]
    public void Replace_UpdatesAWaitingJob_ButNotARunningOne(UniqueUntil until)
    {
        var options = new EnqueueOptions
        {
            UniqueKey = "k",
            UniqueUntil = until,
            OnConflict = OnConflict.Replace,
        };
        _world.OnMail = static run => run.WorkAsync(5);
        _world.Start(hosts: 1).Enqueue("first", options with { Delay = TimeSpan.FromHours(1) });

        Assert.Equal(EnqueueOutcome.Replaced, _world.Enqueue("second", options).Outcome);
        _world.RunFor(1);
        Assert.Equal(JobState.Running, _world.Enqueue("third", options).ExistingState);
        _world.RunFor(10);

        Assert.Equal("second", Assert.Single(_world.Mails).To);
    }

    private sealed record Builder(IServiceCollection Services) : ISwarmBuilder
    {
        public List<ClaimWork> Build()
        {
            using ServiceProvider provider = Services.BuildServiceProvider();
            return ClaimRegistration.GetAllWork(provider);
        }
    }

    private sealed record Parcel;

    private sealed class ParcelHandler : IJobHandler<Parcel>
    {
        public Task HandleAsync(Parcel job, JobAttempt attempt, CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed class FailureHandler(ClaimWorld world) : IJobHandler<FailedJob<Mail>>
    {
        public Task HandleAsync(FailedJob<Mail> job, JobAttempt attempt, CancellationToken cancellationToken)
        {
            world.Note($"handled the failure of {job.Id}");
            return Task.CompletedTask;
        }
    }
}
