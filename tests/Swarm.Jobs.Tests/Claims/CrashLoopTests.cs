// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Api.Ext;
using Swarm.Hosting;

namespace Swarm.Jobs.Tests;

/// <summary>Tests that user code cannot crash-loop the cluster, and that other work is not blamed for it.</summary>
public sealed class CrashLoopTests
{
    private const string Key = "key/3";
    private const string Leader = "leader";
    private const string Replica = "replica/web.1";

    public static MatrixTheoryData<string, bool, int> Scenarios =>
        new([Key, Leader, Replica], [true, false], Enumerable.Range(1, TestSeeds.Size(fast: 1, all: 2)));

    public static MatrixTheoryData<bool, int> VolumesAndSeeds => new([true, false], Enumerable.Range(1, TestSeeds.Size(fast: 2, all: 6)));

    [Theory]
    [Slow]
    [MemberData(nameof(Scenarios))]
    public void PoisonWork_IsQuarantinedAfterThreeCrashes_AndAllOtherWorkRuns(string poison, bool hasVolumes, int seed)
    {
        using var world = new CrashWorld((ulong)seed, hasVolumes);
        world.Start(hosts: 3, endlessJobs: 6);
        string[] all = world.Running;
        string cluster = world.Machines[0].Node.ClusterId;

        world.IsPoison = name => name == poison;
        world.RunWithJobs(40);
        world.RunFor(170);

        AssertOnlyStopped(world, poison, all, crashes: 3);
        Assert.True(world.IsHealthy);
        Assert.DoesNotContain(world.Claims, static job =>
            job is { Work: "job/mail", State: Claim.Types.State.Waiting or Claim.Types.State.Failed }
        );
        string culprit = poison switch
        {
            Key => "'tenant'.* quarantined.*'3'|'3'.*'tenant' is quarantined",
            Leader => "'billing' is quarantined",
            _ => @"web\.1\S* is quarantined",
        };
        Assert.Matches(culprit, world.History);
        Assert.All(world.Machines, host => Assert.Matches(culprit, host.Health.Description));
        Assert.All(world.Machines, static host => Assert.Contains(SwarmNodeHealthCheck.HeldWorkKey, host.Health.Data));
        Store.StoreView state = world.FindLeader()!.Node.Manager!.Writer.Committed;
        IEnumerable<string> reasons = state
            .All<Api.Objects.Service>()
            .Select(service =>
                Client.ServiceProgress.Of(service, [.. state.All<Api.Objects.ClusterTask>().Where(t => t.ServiceId == service.Id)]).Reason
            );
        Assert.Equal(poison == Replica, reasons.Any(static reason => reason.Contains("is quarantined", StringComparison.Ordinal)));
        Assert.All(world.Machines, host => Assert.Equal(cluster, host.Node.ClusterId));
    }

    [Fact]
    public void Keys_AfterAHostLossAndTheirProbation_UseNoMoreOfTheirQuota()
    {
        using var world = new ClaimWorld();
        world.Start();
        for (int i = 0; i < 30; i++)
        {
            world.Call(0, c => c.Keys.AddAsync($"{i}"));
        }

        world.RunFor(5);
        long before = ClaimRecords.GetCounters(world.State).OtherBytes;

        world.Kill(world.Machines[2]);
        world.RunFor(60);

        Assert.Contains(world.Claims("key/tenant"), static key => key.Crashes is { LastCrashMs: > 0 });
        Assert.Equal(before, ClaimRecords.GetCounters(world.State).OtherBytes);
    }

    [Theory]
    [InlineData(Key, "command")]
    [InlineData(Key, "deployment")]
    [InlineData(Leader, "command")]
    [InlineData(Replica, "command")]
    [InlineData(Replica, "deployment")]
    public void CrashInTheFirstInstruction_QuarantineSurvivesARestart_UntilItIsReleased(string poison, string release)
    {
        using var world = new CrashWorld(1) { CrashAfter = 0 };
        string[] all = Quarantine(world, poison);
        Restart();
        AssertOnlyStopped(world, poison, all, crashes: 3);

        world.IsPoison = static _ => false;
        if (release == "deployment")
        {
            world.Build = "second";
            Restart();
        }
        else if (poison == Replica)
        {
            world.Call(static c => c.Node.Client.Services.EditAsync("web", static spec => spec.Task.ForceUpdate++));
        }
        else
        {
            world.Call(c => poison == Key ? c.Node.Client.Work.RetryAsync("tenant", "3") : c.Node.Client.Work.RetryAsync("billing", ""));
        }

        world.RunFor(10);
        Assert.Equal(all, world.Running);
        Assert.DoesNotContain("quarantined", world.Machines[0].Health.Description, StringComparison.Ordinal);

        void Restart()
        {
            world.Await(world.BeginStop(world.Machines[0]));
            world.Kill(world.Machines[0]);
            world.PowerOnAll();
            world.RunFor(20);
        }
    }

    [Theory]
    [Slow]
    [InlineData(Key)]
    [InlineData(Replica)]
    public void Quarantine_ExpiresForOneAttempt_AndThenLastsLonger(string poison)
    {
        using var world = new CrashWorld(1);
        string[] all = Quarantine(world, poison);

        world.RunFor(TimeSpan.FromMinutes(32));

        AssertOnlyStopped(world, poison, all, crashes: 4);
    }

    [Fact]
    public void QuarantinedKey_CanBeRemoved()
    {
        using var world = new CrashWorld(1);
        Quarantine(world, Key);

        world.Call(static c => c.Node.Client.Work.RemoveKeyAsync("tenant", "3"));

        Assert.DoesNotContain(world.Claims, static claim => claim.Key == "3");
    }

    [Theory]
    [Level(TestLevel.Long)]
    [InlineData(Key, 3, 2_000, 10, 5)]
    [InlineData(Key, 1, 4, 40, 6)]
    [InlineData(Replica, 1, 1, 40, 6)]
    public void ManySuspectsOrASlowCrash_CostAFewMoreCrashes(string poison, int hosts, int keys, int crashAfter, int crashes)
    {
        using var world = new CrashWorld(1) { CrashAfter = crashAfter };
        world.Start(hosts, keys);
        string[] all = world.Running;

        world.IsPoison = name => name == poison;
        world.RunFor(hosts == 1 ? 900 : 300);

        AssertOnlyStopped(world, poison, all, crashes);
    }

    [Fact]
    public void AllKeysArePoison_TheirTrialsPause()
    {
        using var world = new CrashWorld(1);
        world.Start(hosts: 1, keys: 40);

        world.IsPoison = static name => name.StartsWith("key/", StringComparison.Ordinal);
        world.RunFor(600);

        Assert.Equal((6, 3), (world.Crashes, world.Claims.Count(static key => key.State == Claim.Types.State.Failed)));
        Assert.Equal(5, world.Running.Length);
    }

    [Fact]
    public void UnrelatedCrashes_NeverAddUp_OrDelayARestart()
    {
        using var world = new CrashWorld(1);
        world.Start(hosts: 1);
        string[] all = world.Running;

        for (int round = 0; round < 4; round++)
        {
            world.Crash(world.Machines[0]);
            world.RunFor(14);
            Assert.Equal(all, world.Running);
            world.RunFor(610);
            Assert.All(world.Claims, static claim =>
                Assert.True(claim.Crashes is null or { CrashCount: 0, IsOnProbation: false, ProbationDoublings: 0 })
            );
        }
    }

    [Theory]
    [Level(TestLevel.Long)]
    [MemberData(nameof(VolumesAndSeeds))]
    public void OneMachineKeepsCrashing_ItsWorkMovesAway_AndIsNotQuarantined(bool hasVolumes, int seed)
    {
        using var world = new CrashWorld((ulong)seed, hasVolumes) { RestartAfter = 0.1 };
        world.Start(hosts: 3);
        string[] all = world.Running;
        SimulatedMachine faulty = world.HostOf(Replica);

        for (int round = 0; round < 5; round++)
        {
            world.Crash(faulty);
            world.RunFor(8);
            world.Until(() => world.IsHealthy);
        }

        world.RunFor(120);
        Assert.False(world.History.Contains("quarantined", StringComparison.Ordinal), world.History);
        Assert.Equal(all, world.Running);
    }

    [Fact]
    [Slow]
    public void HostIsKilledEveryMinute_BlamedWorkRunsAgainWithinMinutes()
    {
        using var world = new CrashWorld(1);
        world.Start(hosts: 1, keys: 1);
        string[] all = world.Running;

        for (int round = 0; round < 8; round++)
        {
            world.Crash(world.Machines[0]);
            world.RunFor(60);
        }

        Assert.Contains("quarantined", world.History, StringComparison.Ordinal);
        world.RunFor(480);
        Assert.Equal(all, world.Running);
    }

    [Theory]
    [Level(TestLevel.Long)]
    [InlineData(1)]
    [InlineData(2)]
    public void LongJobs_AfterTwoCrashesWithoutVolumes_DoNotWaitForEachOther(int seed)
    {
        using var world = new CrashWorld((ulong)seed, hasVolumes: false);
        world.Start(hosts: 3, keys: 0, endlessJobs: 9);
        string[] all = world.Running;

        for (int round = 0; round < 2; round++)
        {
            world.Crash(world.HostOf("job/long-0"));
            world.RunFor(150);
        }

        Assert.InRange(world.Claims.Count(static job => job.Job is not null && job.CountLostHosts() == 2), 2, 9);
        Assert.Equal(all, world.Running);
    }

    [Theory]
    [Level(TestLevel.Long)]
    [InlineData(5)]
    [InlineData(20)]
    [InlineData(200)]
    public void PoisonJob_BesideLongJobsWithoutVolumes_CostsAtMostFiveCrashes_AndFailsNoOtherJob(int crashAfter)
    {
        using var world = new CrashWorld(1, hasVolumes: false) { CrashAfter = crashAfter };
        world.Start(hosts: 3, keys: 0, endlessJobs: 9);

        world.IsPoison = static name => name == "job/long-4";
        world.RunFor(300 + (6 * crashAfter));

        Assert.InRange(world.Crashes, 3, 5);
        Assert.All(world.Machines, static host => Assert.NotEqual(HealthStatus.Unhealthy, host.Health.Status));
        Assert.All(world.Claims.Where(static job => job is { Job: not null, State: Claim.Types.State.Failed }), static job =>
            Assert.Contains("long-4", job.Job.Arguments.ToStringUtf8(), StringComparison.Ordinal)
        );
    }

    [Fact]
    public void Partitions_AreNotCrashes()
    {
        using var world = new CrashWorld(1);
        world.Start(hosts: 3);
        string[] all = world.Running;

        for (int round = 0; round < 5; round++)
        {
            world.Isolate(world.HostOf(Key));
            world.RunFor(10);
            world.StopFaults();
            world.Until(() => world.IsHealthy && world.Running.Contains(Key));
            Assert.All(world.Claims, static claim => Assert.Equal(0u, claim.Crashes?.CrashCount ?? 0));
        }

        world.RunFor(10);
        Assert.Equal(all, world.Running);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void JobCrashesInItsFirstInstruction_ItFailsAlone_EvenIfOtherWorkIsOnProbation(int earlierCrashes)
    {
        using var world = new CrashWorld(1) { CrashAfter = 0, IsPoison = static name => name == "job/bad" };
        world.Start(hosts: 1, keys: 4);
        string[] all = world.Running;
        for (int i = 0; i < earlierCrashes; i++)
        {
            world.Crash(world.Machines[0]);
            world.RunFor(14);
        }

        world.Call(static c => c.Jobs.EnqueueAsync(new Mail("bad"), new() { Delay = TimeSpan.FromSeconds(1) }));
        world.RunFor(200);

        AssertOnlyStopped(world, "job/bad", all, crashes: 3 + earlierCrashes);
        Assert.Equal("job/mail", Assert.Single(world.Claims, static claim => claim.State == Claim.Types.State.Failed).Work);
    }

    [Fact]
    public void JobIsAssignedToDeadProcesses_ItIsNotCharged_AndRuns()
    {
        using var world = new ClaimWorld();
        world.WithQueue(static queue => queue.Concurrency = 0).Start();
        world.With(static _ => { }).Start(hosts: 4);
        SimulatedMachine worker = world.Machines[3];
        world.Call(0, static c => c.Manager.PauseKindAsync("mail"));
        world.Enqueue("a");

        for (int round = 0; round < 4; round++)
        {
            world.Kill(worker, silently: true);
            world.Call(0, static c => c.Manager.ResumeKindAsync("mail"));
            world.Until(() => world.Claims("job/mail")[0].State == Claim.Types.State.Running);
            world.Call(0, static c => c.Manager.PauseKindAsync("mail"));
            world.Start(worker);
            world.RunFor(15);
            Claim job = world.Claims("job/mail")[0];
            Assert.Equal((0u, 1), (job.Crashes.CrashCount, job.CountLostHosts()));
        }

        world.Call(0, static c => c.Manager.ResumeKindAsync("mail"));
        world.RunFor(1);
        Assert.Equal((JobState.Succeeded, 1), (world.Find("a").State, world.Starts("a")));
    }

    private static string[] Quarantine(CrashWorld world, string poison)
    {
        world.Start(hosts: 1, keys: 4);
        string[] all = world.Running;
        world.IsPoison = name => name == poison;
        world.RunFor(200);
        AssertOnlyStopped(world, poison, all, crashes: 3);
        return all;
    }

    private static void AssertOnlyStopped(CrashWorld world, string poison, string[] all, int crashes) =>
        Assert.True(
            world.Crashes == crashes && all.Except([poison]).SequenceEqual(world.Running),
            $"{world.Crashes} crashes. Not running: {string.Join(", ", all.Except(world.Running))}\n{world.History}"
        );
}
