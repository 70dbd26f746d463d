// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Api.Objects;

namespace Swarm.Hosting.Tests.Rollouts;

/// <summary>
/// Tests what a platform does to an application's hosts, in simulated time and with default options. <see cref="RolloutRules"/> defines the
/// invariants.
/// </summary>
[Slow]
public sealed class RolloutTests : IDisposable
{
    private readonly RolloutRules _world = new(seed: 1);

    private SimulatedPlatform Platform => _world.Platform;

    public void Dispose() => Platform.Dispose();

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(0.25, 0)]
    [InlineData(0.25, 30)]
    [InlineData(1, 0)]
    [InlineData(1, 30)]
    public void Deployment_RolloutAndRollback_NobodyWaitsForAnElectionOrALease(double maxSurge, int dnsSeconds)
    {
        Platform.MaxSurge = maxSurge;
        Platform.DnsCacheTime = TimeSpan.FromSeconds(dnsSeconds);
        Start(replicas: 3);
        PodTemplate first = Platform.Template;

        Change(() => Platform.Template = new PodTemplate(Revision: 2, Version: 2));
        Change(() => Platform.Template = first);
    }

    [Fact]
    public void HostsWithVolumes_AreRolledBack_RunTheOlderVersion()
    {
        Platform.HasVolumes = true;
        Start(replicas: 3);
        PodTemplate first = Platform.Template;

        Change(() => Platform.Template = new PodTemplate(Revision: 2, Version: 2));
        Change(() => Platform.Template = first);
    }

    [Theory]
    [Level(TestLevel.Long)]
    [InlineData(5, 3, 1, 3)]
    [InlineData(3, 7, 1, 3)]
    [InlineData(3, 2, 4, 2)]
    public void Deployment_ChangesItsSize_WithoutACommand(params int[] sizes)
    {
        Start(sizes[0]);

        foreach (int size in sizes[1..])
        {
            Change(() => Platform.Replicas = size);
            Assert.Equal(size, _world.State.All<Node>().Count());
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Deployment_PodsAreDeletedAtOnce_TheyWaitForTheirSuccessors(int count)
    {
        Start(replicas: 3);

        Change(() => Platform.Pods.Take(count).ToList().ForEach(Platform.Delete));

        Assert.Equal(0, Platform.Overdue);
    }

    [Fact]
    public void Deployment_OfOnePod_PassesItsStateOn()
    {
        Start(replicas: 3);
        Change(() => Platform.Replicas = 1);

        Change(() => Platform.Template = new PodTemplate(Revision: 2, Version: 1));
        Change(() => Platform.Delete(Platform.Pods[0]));

        Assert.Equal(0, Platform.Overdue);
    }

    [Theory]
    [InlineData(30, 18.5)]
    [InlineData(30, 19.5)]
    [InlineData(2, 0.5)]
    public void LastPod_ItsSuccessorJoinsShortlyBeforeTheTimeout_CompletesTheHandover(int shutdownSeconds, double startSeconds)
    {
        Platform.ShutdownTimeout = TimeSpan.FromSeconds(shutdownSeconds);
        Platform.DnsCacheTime = TimeSpan.Zero;
        Platform.MinPeers = 1;
        Start(replicas: 1);

        Change(() =>
        {
            Platform.Delete(Platform.Pods[0]);
            Platform.Reconcile();
            Platform.Pods[^1].StartsAt = _world.Loop.Now + TimeSpan.FromSeconds(startSeconds);
        });
    }

    [Fact]
    public void LastPod_IsHiddenByACacheOfDns_TheTimesOfTheTemplateKeepTheState()
    {
        Platform.ShutdownTimeout = TimeSpan.FromSeconds(60);
        Platform.Grace = TimeSpan.FromSeconds(72);
        Platform.DnsCacheTime = TimeSpan.Zero;
        Start(replicas: 3);
        Change(() => Platform.Replicas = 1);
        SimulatedPod first = Platform.Pods[0];

        Platform.DnsCacheTime = TimeSpan.FromSeconds(30);
        Platform.Resolve();
        Platform.Delete(first);
        _world.Until(() => Platform.IsRolledOut, "the second pod is ready");

        Assert.Equal([first.Address], Platform.Resolve());
        Change(() => Platform.Delete(Platform.Pods[0]));
    }

    [Fact]
    public void Rollout_WhoseVersionCrashes_ChangesNothing()
    {
        Start(replicas: 3);
        PodTemplate good = Platform.Template;
        SimulatedPod[] before = [.. Platform.Pods];

        Platform.Template = new PodTemplate(Revision: 2, Version: 2, CrashesAtStart: true);
        _world.RunFor(TimeSpan.FromMinutes(1));

        Assert.All(before, static pod => Assert.Equal(HealthStatus.Healthy, pod.Health.Status));
        Change(() => Platform.Template = good);
        Assert.Equal(before, Platform.Pods);
    }

    [Fact]
    public void Rollout_IsUndoneHalfway_TheFormerVersionRunsAgain()
    {
        Start(replicas: 3);
        PodTemplate first = Platform.Template;
        Platform.Template = new PodTemplate(Revision: 2, Version: 2);
        _world.Until(() => Platform.Pods.Count(pod => pod.IsReady && pod.Template != first) == 2, "two pods are new");

        Change(() => Platform.Template = first);
    }

    // A former leader can apply a rollback just before the platform rolls forward again.
    [Fact]
    public void Service_HasAnOlderVersionThanAllPods_GetsTheirVersionAgain()
    {
        Start(replicas: 3);
        string older = GetVersion();
        Change(() => Platform.Template = new PodTemplate(Revision: 2, Version: 2));
        SimulatedPod leader = _world.Leader!;

        _world.Loop.Run(
            leader.Host.Create("caller"),
            () => leader.Node.Client.Services.EditAsync("web", spec => spec.Annotations.Labels[ServiceDeclaration.Label] = older),
            Platform.Grace
        );

        _world.Until(() => GetVersion() != older, "the service has the version of the pods");

        string GetVersion() => _world.State.GetByName<Service>("web")!.Spec.Annotations.Labels[ServiceDeclaration.Label];
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Manager_IsKilled_IsReplacedWithinHalfAMinute_AndItsNodeDisappears(bool isLeader)
    {
        Start(replicas: 3);

        Kill(Platform.Pods.First(pod => (pod == _world.Leader) == isLeader));
        TimeSpan time = _world.Until(() => Platform.IsRolledOut && _world.Voters.Length == 3, "three managers vote");

        Assert.InRange(time.TotalSeconds, 0, 30);
        Change(static () => { });
        Assert.Equal(3, _world.State.All<Node>().Count());
    }

    [Theory]
    [Level(TestLevel.Long)]
    [InlineData(1)]
    [InlineData(10)]
    [InlineData(30)]
    [InlineData(100)]
    [InlineData(300)]
    public void Leader_IsKilledWhileItLeaves_TheOthersContinue(int milliseconds)
    {
        Start(replicas: 4);
        SimulatedPod leader = _world.Leader!;

        Platform.Delete(leader);
        _world.Loop.RunFor(TimeSpan.FromMilliseconds(milliseconds));

        Change(() => Kill(leader));
    }

    [Fact]
    public void TwoOfThreePods_AreKilled_TheSurvivorStaysReady_AndRecoversWithoutARestart()
    {
        Start(replicas: 3);
        SimulatedPod survivor = Platform.Pods[0];
        Swarm.Testing.SimulatedHost program = survivor.Host;

        Platform.Pods.Skip(1).ToList().ForEach(Kill);
        _world.RunFor(TimeSpan.FromMinutes(1));

        Assert.Equal(HealthStatus.Unhealthy, survivor.Health.Status);
        Assert.Contains("run 'swarmctl cluster recover'", survivor.Health.Description, StringComparison.Ordinal);
        Assert.Equal("", _world.Loop.Run(program.Create("probe"), () => survivor.Probes.FindReadinessProblemAsync(default), TimeSpan.Zero));
        Assert.All(Platform.Pods, static pod => Assert.Equal("", pod.Probes.FindLivenessProblem()));
        Assert.DoesNotContain(Platform.Pods.Skip(1), static pod => pod.IsReady);
        Settle();
        Assert.True(_world.WasRecovered);
        Assert.Same(program, survivor.Host);
        Assert.DoesNotContain(
            $"{survivor.Name}: no session with a manager",
            Platform.History.Split("an operator recovers")[1],
            StringComparison.Ordinal
        );
        Assert.Null(_world.Shop.FindProblem(_world.State));
    }

    [Fact]
    public void Deployment_LosesAllPods_TheLogSaysWhatWasLost()
    {
        Start(replicas: 3);

        Platform.Pods.ToList().ForEach(Kill);
        Settle();

        Assert.True(_world.WasRecovered);
        Assert.Equal(3, Platform.History.Split("its stored objects are lost and must be recreated").Length);
    }

    [Fact]
    public void AllManagers_AreKilled_NoSecondClusterStartsBesideTheWorkers()
    {
        Start(replicas: 5);

        Array.ForEach(_world.Voters, Kill);
        _world.RunFor(TimeSpan.FromMinutes(3));

        Assert.Null(_world.Leader);
        Assert.All(Platform.Pods, static pod => Assert.Contains("restart all hosts", pod.Health.Description, StringComparison.Ordinal));
        Settle();
    }

    [Fact]
    [Level(TestLevel.Long)]
    public void StatefulSet_ShrinksFromFiveToThree_WhereverItsManagersAre()
    {
        Platform.HasVolumes = true;
        Start(replicas: 5);
        while (
            _world.Voters.FirstOrDefault(static pod => pod.Name is "pod-1" or "pod-2") is { } voter && _world.Voters.Count(IsRemoved) < 2
        )
        {
            Change(() => Platform.Delete(voter));
        }

        Change(() => Platform.Replicas = 3);

        _world.Loop.RunFor(TimeSpan.FromMinutes(6));
        Assert.All(Platform.Pods, static pod => Assert.Equal(HealthStatus.Healthy, pod.Health.Status));

        static bool IsRemoved(SimulatedPod pod) => pod.Name is "pod-3" or "pod-4";
    }

    [Theory]
    [Level(TestLevel.Long)]
    [InlineData(3, true)]
    [InlineData(3, false)]
    [InlineData(5, true)]
    [InlineData(5, false)]
    public void StatefulSet_LosesAllPods_KeepsItsState(int replicas, bool withSignal)
    {
        Platform.HasVolumes = true;
        Platform.DnsCacheTime = TimeSpan.FromSeconds(30);
        Start(replicas);

        Change(() => Platform.Pods.ToList().ForEach(withSignal ? Platform.Delete : Kill));
    }

    [Fact]
    public void StatefulSet_Rollout_NobodyWaitsForAnElectionOrALease()
    {
        Platform.HasVolumes = true;
        Start(replicas: 3);

        Change(() => Platform.Template = new PodTemplate(Revision: 2, Version: 2));
    }

    [Fact]
    public void StatefulSet_APodLosesItsDirectory_IsReadyOnlyWhenItVotesAgain()
    {
        Platform.HasVolumes = true;
        Start(replicas: 3);
        SimulatedPod pod = Platform.Pods.First(pod => pod != Platform.FindLeader());

        Platform.Crash(pod, keepsDirectory: false);
        pod.Directory = MachineDirectory.Create();
        _world.Until(() => pod.IsReady, "the pod is ready");

        Assert.Equal(Api.NodeRole.Manager, pod.Node.Role);
    }

    [Fact]
    public void StatefulSet_StartsItsPodsInOrder_TheFirstPodNamesTheSetting()
    {
        Platform.HasVolumes = true;
        Platform.IsOrdered = true;

        _world.RunFor(TimeSpan.FromSeconds(10));

        Assert.Contains("podManagementPolicy: Parallel", Assert.Single(Platform.Pods).Health.Description, StringComparison.Ordinal);
    }

    [Fact]
    public void MinPeers_IsOne_TheFirstPodCreatesTheCluster()
    {
        Platform.HasVolumes = true;
        Platform.IsOrdered = true;
        Platform.MinPeers = 1;

        Start(replicas: 3);

        Assert.Equal(3, _world.Voters.Length);
    }

    [Fact]
    public void Bootstrap_PodsBecomeReady_OnlyWhenThreeManagersVote_AndReplicasAreSpread()
    {
        _world.Until(() => Platform.Pods.Exists(static pod => pod.IsReady), "a pod is ready");

        Assert.Equal(3, _world.Voters.Length);
        Assert.Equal(2, _world.State.All<ClusterTask>().Select(static task => task.NodeId).Distinct().Count());
    }

    [Fact]
    public void Bootstrap_APodIsReplacedBeforeTheClusterExists_TheOthersDoNotWaitForever()
    {
        _world.Until(() => Platform.History.Contains("all peers have responded", StringComparison.Ordinal), "the pods agree");

        Kill(Platform.Pods.MinBy(static pod => $"{pod.Address}:", StringComparer.Ordinal)!);

        _world.Until(() => Platform.IsRolledOut, "the others forget this pod");
        Settle();
    }

    [Fact]
    public void Bootstrap_DnsIsOld_TheLogGivesNoAdviceToChangeThePeers()
    {
        Platform.DnsCacheTime = TimeSpan.FromSeconds(30);
        Platform.Replicas = 2;
        _world.RunFor(TimeSpan.FromSeconds(5));

        Start(replicas: 3);

        Assert.DoesNotContain("SwarmNodeOptions.Peers", Platform.History, StringComparison.Ordinal);
    }

    [Fact]
    [Level(TestLevel.Long)]
    public void Rollout_WithANewSecret_NeedsThePreviousOne()
    {
        Platform.DnsCacheTime = TimeSpan.FromSeconds(30);
        Start(replicas: 3);
        var next = new PodTemplate(Revision: 2, Version: 1) { Secret = "fedcba9876543210fedcba9876543210" };

        Platform.Template = next;
        _world.RunFor(TimeSpan.FromSeconds(10));
        Assert.Contains("set Cluster.PreviousSecret", Platform.Pods[^1].Health.Description, StringComparison.Ordinal);
        _world.RunFor(TimeSpan.FromMinutes(1));
        Assert.DoesNotContain("empty state directories", Platform.History, StringComparison.Ordinal);

        Change(() => Platform.Template = next with { PreviousSecret = PeersTests.Secret });
        Change(() => Platform.Template = next);
    }

    [Fact]
    public void Workers_CanUseTheClientLikeManagers()
    {
        Start(replicas: 5);
        SimulatedPod worker = Platform.Pods.Except(_world.Voters).First();

        IReadOnlyList<Node> nodes = _world.Loop.Run(
            worker.Host.Create("caller"),
            () => worker.Node.Client.Nodes.ListAsync(),
            Platform.Grace
        );

        Assert.Equal(5, nodes.Count);
    }

    [Fact]
    public void Pod_ReturnsFromAPartitionAfterItsRemoval_JoinsAgain()
    {
        Start(replicas: 4);
        SimulatedPod pod = _world.Leader!;
        string first = pod.Node.NodeId;

        Platform.Isolate(pod);
        _world.OnFault();
        _world.Until(() => _world.Leader is { IsIsolated: false } && _world.State.Get<Node>(first) is null, "the node is removed");
        Change(Platform.StopFaults);

        Assert.NotEqual(first, pod.Node.NodeId);
    }

    [Fact]
    public void Manager_StartsAgainWhileDnsFails_KeepsItsAddress()
    {
        Start(replicas: 3);
        SimulatedPod pod = _world.Leader!;

        Platform.Isolate(pod);
        Platform.Crash(pod, keepsDirectory: true);
        _world.OnFault();
        _world.RunFor(TimeSpan.FromSeconds(8));
        Change(Platform.StopFaults);

        Assert.Contains(pod, _world.Voters);
    }

    [Theory]
    [InlineData(0, "", "MinPeers must be from 1 to 64")]
    [InlineData(1, "a,b,c", "MinPeers applies only when Peers is a single DNS name")]
    public void Options_ThatCannotWork_SayWhatToDo(int minPeers, string peers, string expected)
    {
        var options = new SwarmNodeOptions
        {
            Cluster = { MinPeers = minPeers },
            Storage = { IsEphemeral = true },
            Peers = peers.Split(',', StringSplitOptions.RemoveEmptyEntries),
            Secret = peers.Length > 0 ? PeersTests.Secret : null,
        };

        Assert.Contains(expected, Assert.Throws<Core.SwarmException>(options.Validate).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void PreviousSecret_IsTooShort_IsRejected()
    {
        var options = new SwarmNodeOptions
        {
            Peers = ["shop"],
            Secret = PeersTests.Secret,
            Cluster = { PreviousSecret = "short" },
        };

        Assert.Contains("PreviousSecret has fewer", Assert.Throws<Core.SwarmException>(options.Validate).Message, StringComparison.Ordinal);
    }

    private void Start(int replicas)
    {
        Platform.Replicas = replicas;
        Settle();
        _world.Shop.Open();
        _world.RunFor(TimeSpan.FromSeconds(5));
    }

    private void Change(Action change)
    {
        _world.Shop.Open();
        change();
        _world.Until(() => Platform.IsRolledOut, "the platform has ended");
        Settle();
        Assert.False(_world.WasRecovered, Platform.History);
    }

    private void Kill(SimulatedPod pod)
    {
        Platform.Destroy(pod, silently: true);
        _world.OnFault();
    }

    private void Settle()
    {
        try
        {
            _world.Settle();
        }
        catch (InvariantViolationException e)
        {
            Assert.Fail($"{e.Message}\n{Platform.History}");
        }
    }
}
