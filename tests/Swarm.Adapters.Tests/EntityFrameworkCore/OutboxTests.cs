// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Swarm.Jobs;

namespace Swarm.EntityFrameworkCore.Tests;

/// <summary>Tests that run against every database, with a real host.</summary>
public abstract class OutboxTests : IAsyncLifetime
{
    private readonly ConcurrentQueue<string> _sent = new();
    private IHost _host = null!;

    protected DirectoryInfo Folder { get; } = Directory.CreateTempSubdirectory("outbox");

    public virtual async ValueTask InitializeAsync()
    {
        _host = Build();
        await UseAsync(static (db, _) => db.Database.EnsureCreatedAsync());
    }

    public virtual async ValueTask DisposeAsync()
    {
        await _host.StopAsync();
        _host.Dispose();
        await StopDatabaseAsync();
        Folder.Delete(recursive: true);
        GC.SuppressFinalize(this);
    }

    // CAP#1378 and #171, wolverine#3121, MassTransit#3512 and #4324
    [Fact]
    public async Task OnlyCommittedJobsRun_InTheirOrder_AndLeaveTheTable()
    {
        await _host.StartAsync();
        await UseAsync(
            static async (db, jobs) =>
            {
                await using IDbContextTransaction transaction = await db.Database.BeginTransactionAsync();
                await jobs.EnqueueAsync(new Mail("rolled back"));
                await db.SaveChangesAsync();
                await transaction.RollbackAsync();
            }
        );
        await UseAsync(static (_, jobs) => jobs.EnqueueAsync(new Mail("never saved")));
        string[] names = [.. Enumerable.Range(0, 250).Select(static i => $"{i}")];

        await CommitAsync(jobs => jobs.EnqueueManyAsync(names.Select(static name => new Mail(name)), static _ => new() { Group = "g" }));

        await Eventually.TrueAsync(() => _sent.Count >= names.Length);
        Assert.Equal(names, _sent);
        await WaitForRowsAsync(0);
    }

    [Fact]
    public async Task ProcessEndsRightAfterTheCommit_TheNextOneRunsTheJob_AndItsContinuation()
    {
        await CommitAsync(static async jobs =>
            await jobs.EnqueueAsync(new Mail("second"), new() { After = (await jobs.EnqueueAsync(new Mail("first"))).Id })
        );
        _host.Dispose();

        _host = Build();
        await _host.StartAsync();

        await Eventually.TrueAsync(() => _sent.Count == 2);
        Assert.Equal(["first", "second"], _sent);
    }

    [Fact]
    public async Task RelayEndsBeforeItDeletesARow_TheJobRunsOnce()
    {
        JobOutboxRow row = null!;
        await CommitAsync(static jobs => jobs.EnqueueAsync(new Mail("once")));
        await UseAsync(async (db, _) => row = await db.Set<JobOutboxRow>().SingleAsync());
        await _host.StartAsync();
        await WaitForRowsAsync(0);

        await UseAsync(
            async (db, jobs) =>
            {
                db.Add(JobOutboxRow.From(row.ToJob()));
                await jobs.EnqueueAsync(new Mail("later"));
                await db.SaveChangesAsync();
            }
        );

        await Eventually.TrueAsync(() => _sent.Contains("later"));
        Assert.Equal(["once", "later"], _sent);
    }

    [Fact]
    public async Task DatabaseIsDownWhileTheOutboxHasRows_TheHealthSaysSo_AndTheJobsRunLater()
    {
        await CommitAsync(static jobs => jobs.EnqueueAsync(new Mail("a")));
        await StopDatabaseAsync();
        await _host.StartAsync();
        await WaitForHealthAsync("jobs are waiting in the outbox for Shop");

        await StartDatabaseAsync();

        await Eventually.TrueAsync(() => _sent.Contains("a"));
        await WaitForHealthAsync(null);
    }

    [Theory]
    [InlineData(2, "incompatible version")]
    [InlineData(1, "corrupt")]
    public async Task UnreadableRow_StaysAndIsReported_ButHoldsUpNoOtherJob(int version, string problem)
    {
        await UseAsync(
            async (db, jobs) =>
            {
                db.Add(new JobOutboxRow { FormatVersion = version, Kind = "mail" });
                await jobs.EnqueueAsync(new Mail("other"));
                await db.SaveChangesAsync();
            }
        );

        await _host.StartAsync();

        await WaitForHealthAsync(problem);
        await WaitForRowsAsync(1);
        await Eventually.TrueAsync(() => _sent.Contains("other"));
    }

    // MassTransit#6216 and #5641
    [Fact]
    public async Task RejectedRow_AndAFullQueue_StayAndAreReported_ButHoldUpNoOtherJob()
    {
        await _host.StartAsync();
        await CommitAsync(static jobs => jobs.EnqueueAsync(new Mail("orphan"), new() { After = "mail:typo" }));
        await WaitForHealthAsync("that job does not exist");

        await CommitAsync(static jobs => jobs.EnqueueManyAsync(Enumerable.Repeat(new Parcel(), 300)));
        await CommitAsync(static jobs => jobs.EnqueueAsync(new Mail("other")));

        await Eventually.TrueAsync(() => _sent.Contains("other"));
        await WaitForHealthAsync("the job kind 'parcel' has no room");
        await WaitForRowsAsync(300);
    }

    [Fact]
    public async Task ContinuationOfAMissingJob_FailsAfterTheGracePeriod_UnlessItsPredecessorIsInTheTable()
    {
        await CommitAsync(static async jobs =>
        {
            await jobs.EnqueueAsync(new Parcel());
            await jobs.EnqueueAsync(new Mail("patient"), new() { After = (await jobs.EnqueueAsync(new Parcel())).Id });
            await jobs.EnqueueAsync(new Mail("orphan"), new() { UniqueKey = "orphan", After = "mail:typo" });
        });
        await _host.StartAsync();
        await UseAsync(static (db, _) => Eventually.TrueAsync(() => db.Set<JobOutboxRow>().Count(row => row.Error != null) == 2));
        IJobManager manager = _host.Services.GetRequiredService<IJobManager>();
        var clock = new RelayClock();
        var reader = new OutboxReader(_host.Services.GetRequiredService<JobPipeline>(), clock);

        for (int minutes = 0; minutes <= 10; minutes += 5)
        {
            Assert.Null(await manager.FindAsync("mail:orphan"));
            clock.Seconds = minutes * 60;
            await UseAsync((db, _) => reader.RelayAsync(db, CancellationToken.None));
        }

        Assert.Equal("mail:orphan", Assert.Single(await manager.ListAsync(new() { Kind = "mail", State = JobState.Failed })).Id);
        await WaitForRowsAsync(2);
        Assert.Empty(_sent);
    }

    [Fact]
    public async Task JobThatHasNotLeftTheOutbox_CannotBeOvertaken_ByItsContinuationOrItsBatch()
    {
        await _host.StartAsync();
        string rolledBack = "";
        await UseAsync(async (_, jobs) => rolledBack = (await jobs.EnqueueAsync(new Mail("first"))).Id);

        Task follower = _host.Services.GetRequiredService<IJobClient>().EnqueueAsync(new Mail("second"), new() { After = rolledBack });

        Assert.Equal(Core.SwarmErrorCode.NotFound, (await Assert.ThrowsAsync<Core.SwarmException>(() => follower)).Code);
        await Assert.ThrowsAsync<InvalidOperationException>(() =>
            CommitAsync(jobs =>
                jobs.EnqueueAsync(new Mail("a"), new() { Batch = _host.Services.GetRequiredService<IJobBatches>().Get(rolledBack) })
            )
        );
    }

    [Fact]
    public async Task FakeJobs_GetTheSavedJobs()
    {
        _host.Dispose();
        _host = Build(static services => services.AddFakeJobs());

        await UseAsync(static (_, jobs) => jobs.EnqueueAsync(new Mail("not saved")));
        await CommitAsync(static jobs => jobs.EnqueueAsync(new Mail("saved")));

        Assert.Equal(1, await _host.Services.GetRequiredService<Testing.FakeJobs>().RunAllAsync());
        Assert.Equal(["saved"], _sent);
    }

    [Fact]
    public async Task ContextWithoutAnOutbox_IsAnError()
    {
        await using var other = new DbContext(new DbContextOptionsBuilder().Options);

        Exception error = Assert.Throws<InvalidOperationException>(() => _host.Services.GetRequiredService<JobOutbox>().For(other));

        Assert.Contains("AddJobOutbox<DbContext>()", error.Message, StringComparison.Ordinal);
    }

    protected abstract void UseDatabase(DbContextOptionsBuilder options);

    protected abstract Task StartDatabaseAsync();

    protected abstract Task StopDatabaseAsync();

    private IHost Build(Action<IServiceCollection>? change = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder
            .Services.AddFixedIds()
            .AddSingleton(_sent)
            .AddDbContext<Shop>(UseDatabase)
            .AddSwarmNode(node =>
            {
                node.StateDirectory = Path.Combine(Folder.FullName, "node");
                node.Storage.IsEphemeral = false; // The tests may run in a container.
            })
            .AddJob<Mail, MailHandler>()
            .AddJobQueue(JobQueueOptions.DefaultName, static queue => queue.Concurrency = 1)
            .AddJobSender<Parcel>(configure: static job => job.MaxJobs = 1)
            .AddJobOutbox<Shop>(static outbox => outbox.PollInterval = TimeSpan.FromMilliseconds(50));
        change?.Invoke(builder.Services);
        return builder.Build();
    }

    protected async Task UseAsync(Func<DbContext, IJobClient, Task> use)
    {
        await using AsyncServiceScope scope = _host.Services.CreateAsyncScope();
        Shop db = scope.ServiceProvider.GetRequiredService<Shop>();
        await use(db, scope.ServiceProvider.GetRequiredService<JobOutbox>().For(db));
    }

    private Task CommitAsync(Func<IJobClient, Task> enqueue) =>
        UseAsync(
            async (db, jobs) =>
            {
                await enqueue(jobs);
                await db.SaveChangesAsync();
            }
        );

    private Task WaitForRowsAsync(int count) => UseAsync((db, _) => Eventually.TrueAsync(() => db.Set<JobOutboxRow>().Count() == count));

    protected Task StartHostAsync() => _host.StartAsync();

    protected async Task WaitForHealthAsync(string? words)
    {
        OutboxState state = _host.Services.GetRequiredService<OutboxState>();
        await Eventually.TrueAsync(() =>
            words is null ? state.Problem is null : state.Problem?.Contains(words, StringComparison.Ordinal) == true
        );
        HealthReport report = await _host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        Assert.Equal(words is null ? HealthStatus.Healthy : HealthStatus.Degraded, report.Status);
    }

    protected sealed record Mail(string To);

    private sealed record Parcel;

    private sealed class RelayClock : TimeProvider
    {
        public long Seconds { get; set; }

        public override long TimestampFrequency => 1;

        public override long GetTimestamp() => Seconds;
    }

    private sealed class Shop(DbContextOptions<Shop> options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.HasDefaultSchema("shop").AddJobOutbox();
    }

    private sealed class MailHandler(ConcurrentQueue<string> sent) : IJobHandler<Mail>
    {
        public Task HandleAsync(Mail job, JobAttempt attempt, CancellationToken cancellationToken)
        {
            sent.Enqueue(job.To);
            return Task.CompletedTask;
        }
    }
}
