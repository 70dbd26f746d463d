// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Manager;

namespace Swarm.Jobs.Tests;

/// <summary>Tests limits, rates, partitions and priorities.</summary>
public sealed class JobLimitTests : IDisposable
{
    private readonly ClaimWorld _world = new();

    private IEnumerable<string> Started => _world.Mails.Select(static run => run.To);

    public void Dispose() => _world.Dispose();

    [Fact]
    public void MaxConcurrency_HoldsOnAllHosts_AndAcrossAnElection()
    {
        Start(static limits => limits.MaxConcurrency = 4, seconds: 3);
        EnqueueMany(40, partition: null);
        _world.RunFor(4);
        Assert.Equal(JobWaitReason.Limit, _world.Find("39").WaitReason);

        _world.Leader.Node.Lifecycle.Consensus!.StepDown();
        _world.Until(() => _world.Mails.Count == 40);

        Assert.Equal(4, MaxInAnyWindow(_world.Mails, seconds: 3));
    }

    [Fact]
    public void PerPartition_APartitionAtItsLimit_HoldsUpNoOther()
    {
        Start(static limits => limits.MaxConcurrencyPerPartition = 2, seconds: 100);
        EnqueueMany(50, "a");
        EnqueueMany(50, "b");
        EnqueueMany(50, partition: null);

        _world.RunFor(5);

        Assert.Equal(["0", "1", "a0", "a1", "b0", "b1"], Started.Order(StringComparer.Ordinal));
        Assert.Equal(JobWaitReason.Limit, _world.Find("a2").WaitReason);
    }

    // Hangfire#1971, #2296
    [Fact]
    public void RunningJobsAreCanceledOrLost_TheirPlacesBecomeFree_AndWaitingUsesNoRetry()
    {
        Start(static limits => limits.MaxConcurrency = 1, seconds: 1_000);
        EnqueueMany(2, partition: null);
        _world.RunFor(1);

        _world.Call(0, static c => c.Mails.CancelAsync("0"));
        _world.Until(() => _world.Mails.Count == 2);
        _world.Kill(_world.Mails[1].Host);
        _world.Until(() => _world.Mails.Count == 3);

        Assert.Equal(["0", "1", "1"], Started);
        Assert.All(_world.Mails, static run => Assert.Equal(1, run.Attempt.Number));
    }

    [Theory]
    [InlineData(0.01, 10.5)]
    [InlineData(30, 12.5)]
    public void Rate_HoldsInEachWindow_AndIsAlmostReached(double workSeconds, double maxSeconds)
    {
        Start(static limits => limits.Rate = JobRate.PerSecond(5), workSeconds);

        EnqueueMany(50, partition: null);

        Assert.InRange(_world.Until(() => _world.Mails.Count == 50), 8.9, maxSeconds);
        Assert.Equal(5, MaxInAnyWindow(_world.Mails, seconds: 1));
        _world.RunFor(60);
        Assert.Empty(_world.State.ResourcesByKind(ClaimRecords.RateUseKind));
    }

    [Fact]
    public void Rate_AHostStartsItsJobsLate_TheNextOnesWaitForThat()
    {
        Start(static limits => limits.Rate = JobRate.PerSecond(5), seconds: 0.01);
        _world.Call(0, static c => c.Mails.PauseAsync());
        EnqueueMany(20, partition: null);

        _world.Machines[1].Host.Load.BlockPool(TimeSpan.FromSeconds(1.5));
        _world.Call(0, static c => c.Mails.ResumeAsync());
        _world.Until(() => _world.Mails.Count == 20);

        Assert.Equal(5, MaxInAnyWindow(_world.Mails, seconds: 1));
    }

    // oban#750
    [Theory]
    [InlineData(0)]
    [InlineData(24)]
    public void Rate_HoldsAcrossTheLossOfTheLeader_AlsoIfTheNextClockIsAhead(int hoursAhead)
    {
        Start(static limits => limits.Rate = JobRate.PerMinute(3), seconds: 0.1);
        _world.Machines.Except([_world.Leader]).ToList().ForEach(host => host.ClockOffset = TimeSpan.FromHours(hoursAhead));
        EnqueueMany(6, partition: null);
        _world.RunFor(10);

        _world.Kill(_world.Leader);
        _world.Until(() => _world.Mails.Count == 6);

        Assert.Equal(3, MaxInAnyWindow(_world.Mails, seconds: 60));
    }

    [Fact]
    public void Rate_HoldsIfTheClockOfTheLeaderMakesASmallStep()
    {
        Start(static limits => limits.Rate = new JobRate(3, TimeSpan.FromSeconds(5)), seconds: 0.1);
        EnqueueMany(6, partition: null);
        _world.RunFor(1);

        _world.Machines.ForEach(static host => host.ClockOffset = TimeSpan.FromSeconds(4.5));
        _world.Enqueue("wakes the leader");
        _world.Until(() => _world.Mails.Count == 7);

        Assert.Equal(3, MaxInAnyWindow(_world.Mails, seconds: 5));
    }

    [Theory]
    [InlineData(-4.5, 0)]
    [InlineData(4.5, 4.5)]
    public void Rate_AfterAnEarlierSmallStepOfTheClock_IsNeitherExceededNorLowered(double before, double during)
    {
        Start(static limits => limits.Rate = new JobRate(3, TimeSpan.FromSeconds(5)), seconds: 0.1);
        _world.Machines.ForEach(host => host.ClockOffset = TimeSpan.FromSeconds(before));
        _world.RunFor(60);
        EnqueueMany(6, partition: null);
        _world.RunFor(1);

        _world.Machines.ForEach(host => host.ClockOffset = TimeSpan.FromSeconds(during));
        _world.Enqueue("wakes the leader");
        _world.Until(() => _world.Mails.Count == 7);

        Assert.InRange((_world.Mails[3].Started - _world.Mails[0].Started).TotalSeconds, 5, 6);
    }

    // oban#1477, #792
    [Fact]
    public void RatePerPartition_EachHasItsOwn()
    {
        Start(static limits => limits.RatePerPartition = JobRate.PerMinute(2), seconds: 0.1);
        EnqueueMany(5, "a");
        EnqueueMany(5, partition: null);
        _world.RunFor(10);

        EnqueueMany(5, "b");
        _world.RunFor(10);

        Assert.Equal(["0", "1", "a0", "a1", "b0", "b1"], Started.Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Partitions_TakeTurns_AndANewOneWaitsForOneRound()
    {
        Start(static limits => limits.MaxConcurrency = 1, seconds: 1);
        EnqueueMany(2_000, "a");
        EnqueueMany(2, "b");
        EnqueueMany(3, "c");

        _world.Until(() => _world.Mails.Count == 9);

        Assert.Equal(["a0", "a1", "b0", "c0", "a2", "b1", "c1", "a3", "c2"], Started);
    }

    [Fact]
    public void ManyFreePlaces_AreSharedEqually()
    {
        Start(static limits => limits.MaxConcurrency = 9, seconds: 100);
        _world.Call(0, static c => c.Mails.PauseAsync());
        Array.ForEach(["a", "b", "c"], partition => EnqueueMany(20, partition));

        _world.Call(0, static c => c.Mails.ResumeAsync());
        _world.RunFor(2);

        Assert.Equal([3, 3, 3], _world.Mails.CountBy(static run => run.Attempt.Partition!).Select(static count => count.Value));
    }

    // bullmq#214, #1929
    [Fact]
    public void Priorities_ComeBeforeTurns_ButNeverReorderAGroup()
    {
        Start(static limits => limits.Rate = JobRate.PerSecond(1), seconds: 0.1);
        _world.Call(0, static c => c.Mails.PauseAsync());
        _world.Enqueue("low", new() { Priority = -1, Group = "g" });
        _world.Enqueue("high after low", new() { Priority = 1, Group = "g" });
        _world.Enqueue("normal 1", new() { Partition = "a" });
        _world.Enqueue("normal 2", new() { Partition = "a" });
        _world.Enqueue("high 1", new() { Priority = 1, Partition = "b" });
        _world.Enqueue("high 2", new() { Priority = 1, Partition = "b" });

        _world.Call(0, static c => c.Mails.ResumeAsync());
        _world.RunFor(10);

        Assert.Equal(["high 1", "high 2", "normal 1", "normal 2", "low", "high after low"], Started);
    }

    [Fact]
    public void Priorities_AcrossTheWholeRange_StartHighestFirst()
    {
        int[] priorities = [0, -1_000, 5, 1_000, -2, 2, 4];
        Start(static limits => limits.MaxConcurrency = 1, seconds: 0.1);
        _world.Call(0, static c => c.Mails.PauseAsync());
        foreach (int priority in priorities)
        {
            _world.Enqueue($"{priority}", new() { Priority = priority, Partition = $"p{priority % 2}" });
        }

        _world.Call(0, static c => c.Mails.ResumeAsync());
        _world.RunFor(10);

        Assert.Equal(priorities.OrderDescending().Select(static priority => $"{priority}"), Started);
    }

    [Fact]
    public void LimitChangesInARollout_TheStrictestApplies_UntilItsLastHostHasGone()
    {
        Start(static limits => limits.MaxConcurrency = 2, seconds: 1_000);
        _world.WithQueue(static queue => queue.Limits.MaxConcurrency = 5);
        EnqueueMany(20, partition: null);

        foreach (SimulatedMachine host in _world.Machines)
        {
            _world.RunFor(5);
            Assert.Equal(2, CountRunning());
            _world.Stop(host);
            _world.Start(host);
            _world.Await(host.Started);
        }

        _world.RunFor(5);
        Assert.Equal(5, CountRunning());

        int CountRunning() => _world.Claims("job/mail").Count(static job => job.State == Claim.Types.State.Running);
    }

    [Fact]
    public void ManyPartitions_AllRun_AndLeaveNothing()
    {
        Start(
            static limits =>
            {
                limits.MaxConcurrencyPerPartition = 1;
                limits.RatePerPartition = JobRate.PerSecond(1);
            },
            seconds: 0
        );
        IEnumerable<Mail> mails = Enumerable.Range(0, 3_000).Select(static i => new Mail($"{i}"));

        _world.Call(0, c => c.Jobs.EnqueueManyAsync(mails, static mail => new() { Partition = mail.To }));
        _world.Until(() => _world.Mails.Count == 3_000);
        _world.RunFor(5);

        Assert.Equal(0, ClaimRecords.GetCounters(_world.State).JobBytes);
    }

    private static int MaxInAnyWindow(List<MailRun> runs, double seconds) =>
        runs.Max(first => runs.Count(run => run.Started >= first.Started && run.Started < first.Started.AddSeconds(seconds)));

    private void Start(Action<JobLimitOptions> limits, double seconds)
    {
        _world.OnMail = run => run.WorkAsync(seconds);
        _world
            .WithQueue(queue =>
            {
                queue.Concurrency = 50;
                limits(queue.Limits);
            })
            .Start();
    }

    private void EnqueueMany(int count, string? partition) =>
        _world.Call(0, c =>
            c.Jobs.EnqueueManyAsync(Enumerable.Range(0, count).Select(i => new Mail($"{partition}{i}")), mail =>
                new() { UniqueKey = mail.To, Partition = partition }
            )
        );
}
