// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Runtime;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Work;

/// <summary>Tests jobs of an application in clusters with a fake clock. The test decides how each attempt ends.</summary>
public sealed class AddJobTests : IAsyncDisposable
{
    private const string Name = "invoices";

    private readonly ConcurrentQueue<Attempt> _started = new();
    private readonly HashSet<string> _seen = [];
    private readonly FakeTimeProvider _time = new(new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero));
    private readonly TemporaryDirectory _temporary = new();
    private Testing.TestCluster? _cluster;

    private Testing.TestCluster Cluster => _cluster!;

    public async ValueTask DisposeAsync()
    {
        await (_cluster?.DisposeAsync() ?? ValueTask.CompletedTask);
        _temporary.Dispose();
    }

    [Fact]
    public async Task RunAsync_TwoCallersOnAWorkerAndTheLeaderDies_EachGetsTheResultOfItsOwnRun()
    {
        await StartAsync(managers: 3, workers: 1, static node => node.AddJob<Attempt>(Name, retries: 0, configure: OnWorkers));
        JobOperations jobs = Cluster.Nodes[3].Node!.Client.Jobs;
        Task first = jobs.RunAsync(Name, "march");
        Attempt march = await NextAsync();
        Task<string> requested = jobs.StartAsync(Name, "april");
        await AdvanceUntilAsync(requested);
        Task second = jobs.WaitAsync(Name, await requested);

        await Cluster.KillAsync(Cluster.Leader);
        await Cluster.WaitUntilAsync("another manager leads", static _ => true);
        Assert.Equal((false, false, 0UL), (first.IsCompleted, second.IsCompleted, GetJob().GetRun()));

        await march.EndAsync();
        await AdvanceUntilAsync(first);
        Attempt april = await NextAsync();
        await april.EndAsync(NoPaper);
        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => AdvanceUntilAsync(second));

        Assert.Equal((Name, "march", "april"), (march.Job.Name, march.Job.Argument, april.Job.Argument));
        Assert.NotSame(march.Scope, april.Scope);
        Assert.Same(jobs, march.Jobs);
        Assert.Equal(JobOperations.FailedReason, e.Reason);
        Assert.Equal("run 1 of the job 'invoices' has failed: task: InvalidOperationException: no paper", e.Message);
        Assert.Empty(_started);
    }

    [Fact]
    public async Task Number_PausedAttemptWritesAfterItsReplacement_IsRejectedByTheDatabase()
    {
        string[] sql =
        [
            .. RepositoryFile.Read("docs/background-work.md").Split("```sql").Skip(1).Select(static part => part.Split("```")[0]),
        ];
        using var database = new SqliteConnection($"Data Source={_temporary.At("invoices.db")};Pooling=False");
        await database.OpenAsync();
        Execute(sql[0] + "CREATE TABLE invoices (author TEXT);");
        await StartAsync(managers: 1, workers: 2, static node => node.AddJob<Attempt>(Name, configure: OnWorkers));
        Task run = Cluster.Client.Jobs.RunAsync(Name, "march");
        Attempt paused = await NextAsync();
        Assert.True(Write(paused.Job, "old"));

        Cluster.Isolate(Cluster.Nodes.Single(n => n.Id == paused.NodeId));
        Attempt replacement = await NextAsync();
        bool? isNewAccepted = null,
            isOldAccepted = null;
        await replacement.EndAsync(job => isNewAccepted = Write(job, "new"));
        await paused.EndAsync(job => isOldAccepted = Write(job, "late"));
        await AdvanceUntilAsync(run);

        Assert.Equal((true, false), (isNewAccepted, isOldAccepted));
        Assert.Equal(("march", 0UL), (replacement.Job.Argument, GetJob().GetRun()));
        Assert.Equal((2, 0), (Execute("DELETE FROM invoices WHERE author IN ('old', 'new')"), Execute("DELETE FROM invoices WHERE 1")));

        bool Write(JobContext job, string author)
        {
            using SqliteTransaction transaction = database.BeginTransaction();
            if (Execute(sql[1], ("@term", job.FencingToken)) == 0)
            {
                return false;
            }

            Execute("INSERT INTO invoices VALUES (@author)", ("@author", author));
            transaction.Commit();
            return true;
        }

        int Execute(string text, params (string Name, object Value)[] parameters)
        {
            using SqliteCommand command = database.CreateCommand();
            command.CommandText = text;
            Array.ForEach(parameters, p => command.Parameters.AddWithValue(p.Name, p.Value));
            return command.ExecuteNonQuery();
        }
    }

    [Fact]
    public async Task TimeLimit_AttemptsThatEndOrIgnoreTheirToken_FailUntilNoRetryRemains()
    {
        await StartAsync(managers: 1, workers: 0, static node => node.AddJob<Attempt>(Name, retries: 1, timeout: TimeSpan.FromSeconds(30)));
        Task run = Cluster.Client.Jobs.RunAsync(Name);
        Attempt first = await NextAsync();
        await Cluster.WaitUntilAsync("the token is cancelled", _ => first.Token.IsCancellationRequested);
        await first.EndAsync();
        Attempt second = await NextAsync();

        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => AdvanceUntilAsync(run));
        await second.EndAsync();

        Assert.EndsWith("TimeoutException: the job has exceeded its time limit of 30s", e.Message, StringComparison.Ordinal);
        Assert.True(second.Job.FencingToken > first.Job.FencingToken);
        Assert.Empty(_started);
        Assert.Matches(
            "^run 0 started at .* UTC, and failed after .*, with 1 retry: .* time limit of 30s$",
            Assert.Single((await Cluster.Client.Services.ExplainAsync(Name)).Runs)
        );
    }

    [Fact]
    public async Task Schedule_InATimeZone_StartsARunAtItsTime()
    {
        await StartAsync(managers: 1, workers: 0, static node => node.AddJob<Attempt>(Name, cron: "2 1 * * *", timeZone: "Europe/Vienna"));
        Attempt attempt = await NextAsync();
        await attempt.EndAsync();

        DateTimeOffset started = GetJob().JobStatus.LastExecution.ToDateTimeOffset();
        Assert.Equal((0, 2, ""), (started.Hour, started.Minute, attempt.Job.Argument));
    }

    [Fact]
    public async Task NewVersion_StartsNoRun_AndContinuesTheInterruptedRun()
    {
        string version = "2.0.0";
        await StartAsync(managers: 1, workers: 0, node => node.AddJob<Attempt>(Name, version: version));
        Assert.False(JobRuns.HasStarted(GetJob()));
        await Cluster.Client.Services.EditAsync(GetJob().Id, static spec => spec.Task.ForceUpdate++);
        await (await NextAsync()).EndAsync();
        await Cluster.ConvergeAsync();

        await DeployAsync("3.0.0");
        Assert.Equal(0UL, GetJob().GetRun());

        string id = await Cluster.Client.Jobs.StartAsync(Name, "march");
        Attempt interrupted = await NextAsync();
        using CancellationTokenRegistration stop = interrupted.Token.Register(() => _ = interrupted.EndAsync());
        await DeployAsync("4.0.0");
        Attempt repeated = await NextAsync();
        await repeated.EndAsync();
        await AdvanceUntilAsync(Cluster.Client.Jobs.WaitAsync(Name, id));

        Assert.Equal(("march", 1UL), (repeated.Job.Argument, GetJob().GetRun()));

        async Task DeployAsync(string next)
        {
            version = next;
            await Cluster.StopAsync(Cluster.Nodes[0]);
            await Cluster.StartAsync(Cluster.Nodes[0]);
            await Cluster.WaitUntilAsync("the job has the new version", _ =>
                GetJob().Spec.Annotations.Labels[ServiceDeclaration.Label].StartsWith(next, StringComparison.Ordinal)
            );
        }
    }

    [Fact]
    public void AddJob_InvalidValues_AreRejected()
    {
        ISwarmBuilder node = new ServiceCollection().AddSwarmNode();

        Assert.Throws<ArgumentOutOfRangeException>("retries", () => node.AddJob<Attempt>(Name, retries: -1));
        Assert.Throws<ArgumentOutOfRangeException>("timeout", () => node.AddJob<Attempt>(Name, timeout: TimeSpan.Zero));
        Assert.Throws<ArgumentException>("timeZone", () => node.AddJob<Attempt>(Name, timeZone: "UTC"));
        Assert.Contains(
            "is not a cron expression",
            Assert.Throws<SwarmException>(() => node.AddJob<Attempt>(Name, "nightly")).Message,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "of AddJob is not valid",
            Assert.Throws<SwarmException>(() => node.AddJob<Attempt>("my job")).Message,
            StringComparison.Ordinal
        );
    }

    private static void OnWorkers(ServiceBuilder job) => job.Constraint("node.role == worker");

    private static void NoPaper(JobContext job) => throw new InvalidOperationException("no paper");

    private async Task StartAsync(int managers, int workers, Action<ISwarmBuilder> add) =>
        _cluster = await Testing.TestCluster.StartAsync(
            new TestClusterOptions
            {
                Managers = managers,
                Workers = workers,
                Time = _time,
                ConfigureNode = node =>
                {
                    node.Services.AddSingleton(_started);
                    add(node);
                },
            }
        );

    private Api.Objects.Service GetJob() => Cluster.State.GetByName<Api.Objects.Service>(Name)!;

    // The work runs on the thread pool, so the clock does not wait for it. It must not advance after the task has started.
    private async Task<Attempt> NextAsync()
    {
        await Cluster.WaitUntilAsync("an attempt starts", state =>
            state.All<ClusterTask>().Any(t => t.ObservedState() == Api.TaskState.Running && !_seen.Contains(t.Id))
        );
        Attempt? attempt = null;
        await Eventually.TrueAsync(() => _started.TryDequeue(out attempt));
        _seen.Add(attempt!.TaskId);
        return attempt;
    }

    private async Task AdvanceUntilAsync(Task call)
    {
        await Cluster.WaitUntilAsync("the call ends", _ => call.IsCompleted, TimeSpan.FromHours(1));
        await call;
    }

    /// <summary>Waits until the test ends it, and ignores its token.</summary>
    private sealed class Attempt(
        JobContext job,
        InProcessTaskContext task,
        IServiceProvider scope,
        JobOperations jobs,
        ConcurrentQueue<Attempt> started
    ) : BackgroundService
    {
        private readonly TaskCompletionSource<Action<JobContext>?> _last = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public JobContext Job => job;

        public string TaskId => task.Task.Id;

        public string NodeId => task.Task.NodeId;

        public IServiceProvider Scope => scope;

        public JobOperations Jobs => jobs;

        public CancellationToken Token { get; private set; }

        public Task EndAsync(Action<JobContext>? last = null)
        {
            _last.SetResult(last);
            return _ended.Task.WaitAsync(TestLimits.Hang);
        }

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            Token = stoppingToken;
            started.Enqueue(this);
            try
            {
                (await _last.Task)?.Invoke(job);
            }
            finally
            {
                _ended.SetResult();
            }
        }
    }
}
