// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Core;
using Swarm.Testing;

namespace Swarm.Jobs.Tests;

/// <summary>Tests an application whose jobs go to <see cref="FakeJobs"/>.</summary>
public sealed class FakeJobsTests : IDisposable
{
    private readonly TemporaryDirectory _temporary = new();
    private readonly List<string> _ran = [];
    private readonly IHost _host;

    public FakeJobsTests()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder
            .Services.AddSwarmNode(node => node.StateDirectory = _temporary.At("node"))
            .AddJob<Mail, Handler>()
            .AddSchedule<Nightly>("nightly", "@daily")
            .AddJobMiddleware<Signature>()
            .AddLocks();
        builder.Services.AddSingleton(_ran).AddFakeJobs();
        _host = builder.Build();
    }

    private FakeJobs Fake => Get<FakeJobs>();

    public void Dispose()
    {
        _host.Dispose();
        _temporary.Dispose();
    }

    [Fact]
    public async Task StartedApplication_Enqueues_TheTestSeesTheJobs_AndNothingRuns()
    {
        await _host.StartAsync();

        await Get<IJobClient>().EnqueueAsync(new Mail("a"), new() { Delay = TimeSpan.FromDays(1), Partition = "acme" });
        await Get<IJobSchedules>().SetAsync("digest", "@daily", new Mail("b"));

        IReadOnlyList<EnqueuedJob<Mail>> mails = Fake.GetEnqueued<Mail>();
        Assert.True(
            mails is [{ Job.To: "a", Options: { Delay.Days: 1, Partition: "acme" }, Cron: null }, { Id: "digest", Cron: "@daily" }]
        );
        Assert.Equal("yes", mails[0].Options.Headers!["signed"]);
        Assert.Empty(_ran);
        Assert.Empty(Directory.GetFileSystemEntries(_temporary.Root));
        Assert.Contains(
            "use a TestCluster",
            (await Assert.ThrowsAsync<SwarmException>(() => Get<IClusterLocks>().AcquireAsync("a"))).Message,
            StringComparison.Ordinal
        );
        await _host.StopAsync();
    }

    [Fact]
    public async Task Run_CallsTheMiddlewareAndTheHandler_AndHasTheResultOrTheException()
    {
        JobAttempt attempt = await Fake.RunAsync(new Mail("a"));

        Assert.Equal(new Mail("signed yes"), attempt.Result.Read<Mail>());
        await Assert.ThrowsAsync<PermanentJobException>(() => Fake.RunAsync(new Mail("bad")));
        Assert.Empty(Fake.GetEnqueued<Mail>());
    }

    [Fact]
    public async Task RunAll_RunsABatchBeforeItsJob_AndThatBeforeItsContinuation()
    {
        JobBatch batch = await Get<IJobBatches>().StartAsync(new Mail("end"));
        await Get<IJobClient>().EnqueueAsync(new Mail("follower"), new() { After = batch.Id });
        await Get<IJobClient>().EnqueueAsync(new Mail("parent"), new() { Batch = batch });
        Assert.Equal(2, await Fake.RunAllAsync());

        await batch.CloseAsync();
        Assert.Equal(2, await Fake.RunAllAsync());

        Assert.Equal(["parent", "child", "end2", "follower"], _ran);
    }

    [Fact]
    public async Task FailedJob_HoldsBackItsContinuation_AndAnEndedBatchAcceptsNoJob()
    {
        IJobClient jobs = Get<IJobClient>();
        JobBatch batch = await Get<IJobBatches>().StartAsync(new Mail("end"));
        EnqueueResult bad = await jobs.EnqueueAsync(new Mail("bad"), new() { Batch = batch });
        await jobs.EnqueueAsync(new Mail("follower"), new() { After = bad.Id });
        await batch.CloseAsync();

        await Assert.ThrowsAsync<PermanentJobException>(() => Fake.RunAllAsync());
        await Fake.RunAllAsync();

        Assert.Equal(["end0"], _ran);
        await Assert.ThrowsAsync<Core.SwarmException>(() => jobs.EnqueueAsync(new Mail("late"), new() { Batch = batch }));
        await Assert.ThrowsAsync<Core.SwarmException>(() => Get<IJobSchedules>().SetAsync("nightly", "@daily", new Mail("a")));
    }

    [Fact]
    public async Task Schedules_AreTriggered_ReplacedAndRemoved()
    {
        IJobSchedules schedules = Get<IJobSchedules>();
        await schedules.SetAsync("digest", "@daily", new Mail("old"));
        await schedules.SetAsync("digest", "@daily", new Mail("new"));
        await schedules.TriggerAsync("digest");
        await schedules.TriggerAsync("nightly");
        await schedules.RemoveAsync("digest");

        await Fake.RunAllAsync();

        Assert.Equal(["new", "nightly"], _ran);
        Assert.Empty(Fake.GetEnqueued<Mail>());
        Assert.Equal(
            Core.SwarmErrorCode.NotFound,
            (await Assert.ThrowsAsync<Core.SwarmException>(() => schedules.TriggerAsync("digest"))).Code
        );
    }

    [Fact]
    public async Task MemberOfADerivedType_IsAnError_AndNotLost()
    {
        Exception error = await Assert.ThrowsAsync<ArgumentException>(() =>
            Get<IJobClient>().EnqueueAsync(new Mail("a", new Picture(Width: 7)))
        );

        MessageAssert.Mentions(error.Message, "JsonDerivedType", "to Attachment");
    }

    [Fact]
    public async Task CanceledBatch_AndContinuationOfAMissingJob_NeverRun()
    {
        JobBatch batch = await Get<IJobBatches>().StartAsync(new Mail("end"));
        await Get<IJobClient>().EnqueueAsync(new Mail("member"), new() { Batch = batch });
        await Get<IJobClient>().EnqueueAsync(new Mail("orphan"), new() { After = "mail:typo" });
        Assert.True(await batch.GetProgressAsync() is { Pending: 1, Canceled: 0 });

        Assert.Equal(JobChangeOutcome.Changed, await batch.CancelAsync());

        Assert.Equal(0, await Fake.RunAllAsync());
        Assert.True(await batch.GetProgressAsync() is { Pending: 0, Canceled: 1 });
    }

    private T Get<T>()
        where T : notnull => _host.Services.GetRequiredService<T>();

    private record Attachment;

    private sealed record Picture(int Width) : Attachment;

    private sealed record Mail(string To, Attachment? Attachment = null);

    private sealed class Nightly(List<string> ran) : IJobHandler
    {
        public Task HandleAsync(JobAttempt attempt, CancellationToken cancellationToken)
        {
            ran.Add(attempt.ScheduleId!);
            return Task.CompletedTask;
        }
    }

    private sealed class Signature : JobMiddleware
    {
        public override Task<EnqueueResult> EnqueueAsync(
            EnqueueContext context,
            Func<EnqueueContext, CancellationToken, Task<EnqueueResult>> next,
            CancellationToken cancellationToken
        )
        {
            context.Headers["signed"] = "yes";
            return next(context, cancellationToken);
        }
    }

    private sealed class Handler(List<string> ran, IJobClient jobs) : IJobHandler<Mail>
    {
        public async Task HandleAsync(Mail job, JobAttempt attempt, CancellationToken cancellationToken)
        {
            ran.Add(job.To == "bad" ? throw new PermanentJobException() : $"{job.To}{attempt.BatchResult?.Succeeded}");
            attempt.SetResult(new Mail($"signed {attempt.Headers["signed"]}"));
            if (job.To == "parent")
            {
                await jobs.EnqueueAsync(new Mail("child"), new() { Batch = attempt.Batch }, cancellationToken);
            }
        }
    }
}
