// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Hosting;

namespace Swarm.Jobs.Tests;

/// <summary>Tests queue limits in simulated time, on hosts with only 1 MiB of memory left for claims.</summary>
public sealed class FullQueueTests : IDisposable
{
    private const long Memory = 56L * 1024 * 1024;

    private static readonly ClaimSpace Space = new(new MemoryBudget(Memory));

    private readonly ClaimWorld _world = new() { MemoryLimit = Memory };
    private int _number;

    private long Used => ClaimRecords.GetCounters(_world.State).JobBytes;

    public void Dispose() => _world.Dispose();

    [Fact]
    public void SmallestManager_SetsTheLimit_HealthWarnsFirst_AndTheErrorSaysWhatUsesTheSpace()
    {
        _world.MemoryLimit = null;
        Start(hosts: 2);
        _world.MemoryLimit = Memory;
        _world.Start().Call(0, static c => c.Mails.PauseAsync());
        while (_world.Machines[1].Health.Status == HealthStatus.Healthy)
        {
            Assert.Null(TryEnqueue(count: 1, bytes: 20_000));
            _world.RunFor(2);
        }

        Assert.Contains("the job kind 'mail' is almost full", _world.Machines[1].Health.Description, StringComparison.Ordinal);
        Assert.Contains(
            ClusterProblems.Find(
                _world.State,
                _world.Leader.Node.Manager!.ManagerStatuses.Members,
                _world.Loop.Now,
                _world.Leader.Node.Manager!.FindFeatureProblems()
            ),
            static problem => problem.Key == new ClusterProblem("queue-full", "", "mail")
        );
        MessageAssert.Mentions(
            Fill(bytes: 20_000).Message,
            "'mail' is full",
            "33 waiting",
            "0 running",
            "0 failed",
            "0.6 MiB of 0.6 MiB",
            "56 MiB"
        );
        RequireOtherWork();
    }

    [Fact]
    public void PlentyOfMemory_TheStorageLimitAppliesToAllKindsTogether_AndErrorsNameTheOption()
    {
        _world.MemoryLimit = null;
        Start(storageBytes: Space.Bytes).Call(0, static c => c.Manager.PauseKindAsync("other"));
        _world.Call(0, static c => c.Mails.PauseAsync());
        IEnumerable<Other> others = Enumerable.Repeat(new Other(new string('x', 20_000)), 100);
        IEnumerable<string> keys = Enumerable.Range(0, 1_000).Select(static i => $"{i}".PadRight(200, 'x'));

        SwarmException[] errors =
        [
            Fill(bytes: 20_000),
            _world.Fails(0, c => c.Jobs.EnqueueManyAsync(others)),
            _world.Fails(0, c => c.Keys.SetAsync(keys)),
        ];

        Assert.All(errors, static error => Assert.Contains("LeaseOptions.MaxStorageBytes", error.Message, StringComparison.Ordinal));
        Assert.InRange(Used + ClaimRecords.GetCounters(_world.State).OtherBytes, Space.Bytes * 0.8, Space.Bytes * 1.1);
    }

    [Fact]
    public void SmallKeysAndLocks_AreLimitedByCount_BecauseRunningThemCostsMoreThanStoringThem()
    {
        _world.MemoryLimit = null;
        Start(storageBytes: Space.Bytes).Call(0, static c => c.Locks.AcquireAsync("import"));

        SwarmException error = _world.Fails(0, static c => c.Keys.SetAsync(Enumerable.Range(0, 500).Select(static i => $"{i}")));
        Task[] calls = [.. Enumerable.Range(0, 500).Select(_ => _world.Begin(0, static c => c.Locks.AcquireAsync("import")))];
        _world.RunFor(5);

        Assert.Equal((234, 281), (_world.Tenants.Count, _world.Claims(ClaimIds.Locks).Length));
        Assert.Equal(SwarmErrorCode.ResourceExhausted, error.Code);
        Assert.Contains("LeaseOptions.MaxStorageBytes", error.Message, StringComparison.Ordinal);
        Task rejected = calls.First(static call => call.IsFaulted);
        Assert.Contains("LeaseOptions.MaxStorageBytes", rejected.Exception!.Message, StringComparison.Ordinal);
        Assert.Contains("'tenant' is full", _world.Machines[0].Health.Description, StringComparison.Ordinal);
    }

    [Fact]
    public void PlentyOfMemory_TheDefaultLimitsAreAsDocumented_AndLeaveRoomForMoreKeyedWork()
    {
        var space = new ClaimSpace(new MemoryBudget(memory: null));

        Assert.Equal(80 * ClaimSpace.Mebibyte, space.GetLimit(WorkKind.Job, own: 0, used: 0));
        Assert.Equal(32 * ClaimSpace.Mebibyte, space.GetPool(WorkKind.Keyed));
        Assert.Equal(30_000, space.GetKeyLimit(own: 10, used: 10));
        Assert.Equal(5_000, space.GetKeyLimit(own: 10, used: 30_010));
    }

    [Theory]
    [InlineData(0.5, false, 64)]
    [InlineData(0.2, false, 32)]
    [InlineData(2, false, 128)]
    [InlineData(0.5, true, 128)]
    public void StorageLimit_ShrinksWithTheCpuLimit_UnlessItIsSet(double cpus, bool isSet, long mebibytes)
    {
        _world.Cpus = cpus;

        _ = isSet ? Start() : _world.Start(hosts: 1);
        _world.RunFor(2);

        long stored = ClaimRecords.GetCounters(_world.State).MaxStorageBytes;
        Assert.Equal(mebibytes * ClaimSpace.Mebibyte, ClaimRecords.FromStoredLimit(stored));
    }

    [Fact]
    public void StorageLimit_IsTheHighestOfTheRunningHosts_AndOutlastsAnElection()
    {
        _world.MemoryLimit = null;
        Start(hosts: 3, storageBytes: Space.Bytes).Call(0, static c => c.Mails.PauseAsync());
        Fill(bytes: 20_000);

        Start(hosts: 4);
        Assert.Null(TryEnqueue(count: 1, bytes: 20_000));
        _world.Leader.Node.Lifecycle.Consensus!.StepDown();
        _world.RunFor(3);
        Assert.Equal(LeaseOptions.DefaultStorageBytes, ClaimRecords.GetSpace(_world.State, []).Bytes);

        _world.Stop(_world.Machines[3]);
        Assert.Equal(SwarmErrorCode.ResourceExhausted, TryEnqueue(count: 1, bytes: 20_000)?.Code);
    }

    [Fact]
    public void Results_CountForTheirQueue_WhichContinuesAfterTheirRetention()
    {
        _world.OnMail = static run => run.ReturnAsync(new string('x', 4_000));
        Start(static job => job.Retention = TimeSpan.FromMinutes(1)).Call(0, static c => c.Mails.PauseAsync());
        Assert.Null(TryEnqueue(count: 400, bytes: 1));

        _world.Call(0, static c => c.Mails.ResumeAsync());
        _world.RunFor(30);

        Assert.InRange(Used, 1, Space.GetPool(WorkKind.Job) * 1.1);
        Assert.Equal(JobWaitReason.NoSpace, _world.Find("400").WaitReason);
        Assert.Contains("retained", Fill(bytes: 1).Message, StringComparison.Ordinal);
        RequireOtherWork();
        _world.Until(() => _world.Mails.Count == 400);
    }

    [Fact]
    public void AMillionPartitions_WithALongRate_FillOnlyTheirQueue_WhichContinuesAfterThePeriod()
    {
        Start(queue: static queue => queue.Limits.RatePerPartition = new JobRate(1, TimeSpan.FromMinutes(10)));
        SwarmException? error = null;
        for (int first = 0; first < 1_000_000 && error is null; first += 500)
        {
            IEnumerable<Mail> mails = Enumerable.Range(first, 500).Select(static i => new Mail($"{i}"));
            Task call = _world.Begin(0, c => c.Jobs.EnqueueManyAsync(mails, static mail => new() { Partition = mail.To }));
            _world.Until(() => call.IsCompleted);
            error = (SwarmException?)call.Exception?.InnerException;
        }

        Assert.Equal(SwarmErrorCode.ResourceExhausted, error?.Code);
        Assert.InRange(Used, 1, Space.GetPool(WorkKind.Job) * 1.1);
        RequireOtherWork();

        _world.RunFor(25 * 60);
        Assert.InRange(Used, 0, 1_000);
        Assert.Null(TryEnqueue(count: 1, bytes: 1));
    }

    [Fact]
    public void BesideAFullQueue_AJobWithoutResultsRunsAllThatItHasAccepted()
    {
        Start().Call(0, static c => c.Manager.PauseKindAsync("other"));
        _world.Call(0, static c => c.Jobs.EnqueueAndWaitAsync(new Mail("retained"), new() { UniqueKey = "retained" }));
        while (_world.Begin(0, static c => c.Jobs.EnqueueAsync(new Other(new string('x', 20_000)))) is var call && IsStored(call)) { }

        _world.Call(0, static c => c.Mails.PauseAsync());
        Fill(bytes: 1);
        int stored = _world.Claims("job/mail").Length;
        _world.Call(0, static c => c.Mails.ResumeAsync());
        _world.RunFor(20);

        Assert.Equal(stored, _world.Mails.Count);

        bool IsStored(Task call)
        {
            _world.Until(() => call.IsCompleted);
            return call.Exception is null;
        }
    }

    [Fact]
    public void Errors_CountForTheirQueue_AndOneCallDeletesAllFailedJobs()
    {
        _world.OnMail = static _ => throw new IOException(new string('x', 1_000));
        Start(static job => job.Retry.MaxRetries = 0).Call(0, static c => c.Mails.PauseAsync());
        Fill(bytes: 1);
        int stored = _world.Claims("job/mail").Length;

        _world.Call(0, static c => c.Mails.ResumeAsync());
        _world.Until(() => _world.Mails.Count == stored);
        _world.RunFor(3);

        Assert.InRange(Used, 1, Space.GetPool(WorkKind.Job) * 1.15);
        Assert.StartsWith(
            "the queue was full",
            _world.Find(_world.Claims("job/mail").MaxBy(static c => c.Position)!.Key).Error?.Message,
            StringComparison.Ordinal
        );
        Assert.Contains("swarmctl work delete job/mail --failed", _world.Machines[0].Health.Description, StringComparison.Ordinal);
        RequireOtherWork();
        Assert.Equal(stored, _world.Call(0, static c => c.Mails.DeleteFailedAsync()));
        _world.Until(() => _world.Machines[0].Health.Status == HealthStatus.Healthy);
        Assert.Empty(_world.Claims("job/mail"));
    }

    [Theory]
    [InlineData(null, 1)]
    [InlineData(60, 0)]
    public void FailedJobs_StayForTheirRetention_AndByDefaultForEver(int? seconds, int left)
    {
        _world.OnMail = static _ => throw new IOException();
        Start(job =>
            {
                job.Retry.MaxRetries = 0;
                job.FailedRetention = seconds is null ? null : TimeSpan.FromSeconds(seconds.Value);
            })
            .Enqueue("a");
        _world.RunFor(59);
        Assert.Equal(JobState.Failed, _world.Find("a").State);

        _world.RunFor(seconds is null ? 7_200 : 4);

        Assert.Equal(left, _world.Claims("job/mail").Length);
    }

    [Fact]
    public void DeletionOfFailedJobs_KeepsOneThatWasRetriedMeanwhile()
    {
        Start().Call(0, static c => c.Mails.PauseAsync());
        _world.Enqueue("a");

        _world.Send(0, ClaimCommand.ActionOneofCase.DeleteIfFailed, _world.Claims("job/mail")[0]);

        Assert.Single(_world.Claims("job/mail"));
    }

    [Fact]
    public void CallerWithoutALimit_SuchAsSwarmctl_GetsTheLimitOfTheApplication()
    {
        Start(static job => job.MaxJobs = 2).Call(0, static c => c.Mails.PauseAsync());
        Assert.Null(TryEnqueue(count: 2, bytes: 1));

        SwarmException error = Assert.Throws<SwarmException>(() =>
            _world.Send(
                0,
                new ClaimCommand
                {
                    Work = "job/mail",
                    Key = "manual",
                    Enqueue = new() { Job = new() },
                }
            )
        );

        Assert.Contains("The limit is 2.", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void QueueNearBothLimits_HealthNamesTheOneThatIsReached()
    {
        Start(static job => job.MaxJobs = 40).Call(0, static c => c.Mails.PauseAsync());

        Assert.NotNull(TryEnqueue(count: 35, bytes: 20_000));
        _world.RunFor(3);

        Assert.Contains("0 failed use 0.6 MiB of 0.6 MiB", _world.Machines[0].Health.Description, StringComparison.Ordinal);
    }

    // These figures match the limits table in the documentation. .NET uses three quarters of a container's memory limit.
    [Theory]
    [InlineData(256, 11, 4)]
    [InlineData(1024, 56, 22)]
    [InlineData(2048, 160, 64)]
    [InlineData(4096, 480, 64)]
    [InlineData(8192, 1013, 64)]
    public void Space_FollowsTheMemory_AndItsLargestBackupNeedsNoMore(long container, long queue, long keys)
    {
        const long Mebibyte = 1024 * 1024;
        var budget = new MemoryBudget(container * Mebibyte / 4 * 3);
        var space = new ClaimSpace(budget, LeaseOptions.HighestStorageBytes);

        Assert.Equal(queue, space.GetLimit(WorkKind.Job, own: 0, used: 0) / Mebibyte);
        Assert.Equal(keys, space.GetPool(WorkKind.Keyed) / Mebibyte);
        Assert.InRange(MemoryBudget.GetMemoryForRestore(budget.MaxRestoreBytes) - budget.Memory!.Value, 0, 16);
    }

    [Fact]
    public void WaitersOfLocks_AreLimitedByTheMemory()
    {
        Start().Call(0, static c => c.Locks.AcquireAsync("import"));

        Task[] calls = [.. Enumerable.Range(0, 500).Select(_ => _world.Begin(0, static c => c.Locks.AcquireAsync("import")))];
        _world.RunFor(5);

        Assert.Equal(436, _world.Claims(ClaimIds.Locks).Length);
        Assert.Equal(
            65,
            calls.Count(static call => call.Exception?.InnerException is SwarmException { Code: SwarmErrorCode.ResourceExhausted })
        );
    }

    [Theory]
    [InlineData(56, null)]
    [InlineData(200, "Give the managers more memory")]
    public void BackupOfAFullQueue_FitsIntoAClusterWithTheSameMemory_AndASmallerOneSaysWhatToDo(int mebibytes, string? advice)
    {
        _world.MemoryLimit = mebibytes * 1024L * 1024;
        Start().Call(0, static c => c.Mails.PauseAsync());
        while (TryEnqueue(count: 100, bytes: 20_000) is null) { }

        List<BackupPart> parts = _world.SaveBackup();
        using ClaimWorld other = new ClaimWorld(seed: 2) { MemoryLimit = Memory }.Start(hosts: 1);

        Exception? error = Record.Exception(() => other.Restore(parts));

        Assert.Equal(advice is null ? _world.Claims("job/mail").Length : 0, other.Claims("job/mail").Length);
        Assert.Contains(advice ?? "none", error?.Message ?? "none", StringComparison.Ordinal);
    }

    [Fact]
    public void BackupOfAQueueThatIsFullOfResults_FitsIntoAClusterWithTheSameMemory()
    {
        // Together, the results would exceed the maximum backup size.
        const int Count = 500;
        string result = new('x', 4_000);
        _world.OnMail = run => run.ReturnAsync(result);
        Start().Call(0, static c => c.Mails.PauseAsync());
        Assert.Null(TryEnqueue(Count, bytes: 1));
        _world.Call(0, static c => c.Mails.ResumeAsync());
        _world.RunFor(30);
        using ClaimWorld other = new ClaimWorld(seed: 2) { MemoryLimit = Memory }.Start(hosts: 1);

        other.Restore(_world.SaveBackup());

        Assert.Equal(JobWaitReason.NoSpace, _world.Find($"{Count}").WaitReason);
        Assert.Equal(Count, other.Claims("job/mail").Length);
        Assert.Equal(_world.Mails.Count, other.Claims("job/mail").Count(claim => claim.Job.Result.ToStringUtf8() == result));
        RequireOtherWork();
    }

    [Fact]
    public void NewManagerWithTooLittleMemory_SaysSo_AndDoesNotVote()
    {
        _world.MemoryLimit = 80L * 1024 * 1024;
        Start().Call(0, static c => c.Mails.PauseAsync());
        Fill(bytes: 20_000);
        _world.MemoryLimit = Memory;

        SimulatedMachine small = _world.AddHost(waits: false);

        SwarmException error = Assert.Throws<SwarmException>(() => _world.Await(small.Started));
        Assert.Contains("this host has too little memory to become a manager", error.Message, StringComparison.Ordinal);
        Assert.Single(_world.Machines[0].Node.Lifecycle.Consensus!.Members.All);
    }

    [Fact]
    public void WorkerWithTooLittleMemoryIsPromoted_ItSaysSo_AndLowersNoLimit()
    {
        _world.MemoryLimit = 80L * 1024 * 1024;
        Start(hosts: 3).Call(0, static c => c.Mails.PauseAsync());
        Fill(bytes: 20_000);
        _world.MemoryLimit = Memory;
        SimulatedMachine small = _world.AddHost();
        _world.RunFor(2);

        _world.Call(0, c => NodeWorld.SetRoleAsync(c.Node, small.Node, Api.NodeRole.Manager));
        _world.RunFor(20);

        Assert.Contains("too little memory to become a manager", small.Health.Description, StringComparison.Ordinal);
        Assert.Equal(3, _world.Leader.Node.Lifecycle.Consensus!.Members.All.Count);
        RequireOtherWork();
    }

    private ClaimWorld Start(
        Action<JobOptions>? job = null,
        Action<JobQueueOptions>? queue = null,
        int hosts = 1,
        long storageBytes = LeaseOptions.DefaultStorageBytes
    )
    {
        _world.Application = node =>
            node.AddJob<Mail, MailHandler>(job)
                .AddJobQueue(JobQueueOptions.DefaultName, queue)
                .AddJob<Other, OtherHandler>(static other => other.Queue = "other")
                .AddJobQueue("other")
                .AddKeyedWork<Tenant>("tenant")
                .AddLocks()
                .Services.Configure<LeaseOptions>(leases => leases.MaxStorageBytes = storageBytes);
        return _world.Start(hosts);
    }

    private SwarmException? TryEnqueue(int count, int bytes)
    {
        Task[] calls = new Task[count];
        for (int i = 0; i < count; i++)
        {
            var options = new EnqueueOptions { UniqueKey = $"{++_number}" };
            calls[i] = _world.Begin(0, c => c.Jobs.EnqueueAsync(new Mail(new string('x', bytes)), options));
        }

        _world.Until(() => calls.All(static call => call.IsCompleted));
        return (SwarmException?)calls.LastOrDefault(static call => call.IsFaulted)?.Exception!.InnerException;
    }

    private SwarmException Fill(int bytes)
    {
        SwarmException? error = null;
        while (error is null)
        {
            Assert.True(Used < 4 * Space.Bytes);
            error = TryEnqueue(count: 100, bytes);
        }

        Assert.Equal(SwarmErrorCode.ResourceExhausted, error.Code);
        return error;
    }

    private void RequireOtherWork()
    {
        _world.Call(0, static c => c.Jobs.EnqueueAndWaitAsync(new Other()));
        _world.Call(0, static c => c.Keys.AddAsync("key"));
        _world.Until(() => _world.Tenants.Count == 1);
        _world.Call(0, _ => _world.Tenants[0].Context.SaveCheckpointAsync(new string('x', 4_000)));
        Assert.NotNull(_world.Call(0, static c => c.Locks.TryAcquireAsync("lock")));
    }

    private sealed record Other(string Text = "");

    private sealed class OtherHandler : IJobHandler<Other>
    {
        public Task HandleAsync(Other job, JobAttempt attempt, CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
