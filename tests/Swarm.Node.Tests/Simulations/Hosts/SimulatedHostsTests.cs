// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting.Tests.Hosts;

/// <summary>Runs full applications under faults. <c>eng/checks/simulate.sh hosts</c> runs more seeds, or replays one.</summary>
[Slow]
public sealed class SimulatedHostsTests
{
    private const ulong ThreeHosts = 5;
    private const ulong ThreeHostsWithoutVolumes = 18;

    [Fact]
    public void RandomFaults_DoNoLastingHarm() =>
        SimulatedScenarios.AssertPass<HostFaultKind>(fast: 1, all: 60, static seed => new HostScenario(seed));

    [Fact]
    [Level(TestLevel.Long)]
    public void SameSeed_WithAndWithoutLogs_GivesTheSameRun()
    {
        var scenario = new HostScenario(Seed: 2, Kept: [1, 5]);

        string[] withLogs =
        [
            .. scenario.Run(keepsLogs: true).History.Split('\n').Where(static line => !line.Contains("    ", StringComparison.Ordinal)),
        ];

        Assert.Equal(scenario.Run().History.Split('\n'), withLogs);
    }

    [Fact]
    public void Managers_GetOtherAddressesWhileTheyRun_FindEachOther() =>
        Run(
            ThreeHosts,
            "this machine's address has changed. The node",
            new HostFault(HostFaultKind.ChangeAddress, 0),
            new HostFault(HostFaultKind.ChangeAddress, 1)
        );

    // The others can still call its relay, but it cannot call theirs.
    [Fact]
    public void Manager_DiesWhileItsClockIsYearsAhead_TheSubscribersAreTold() =>
        Assert.Null(new HostScenario(Seed: 3120, Kept: [3, 9, 4]).Run().Error);

    [Fact]
    public void AddressesCannotBeRead_TheNodeWarns_AndNoticesItsNewAddressLater()
    {
        SimulatedResult result = HostScenario.Run(ThreeHosts, keepsLogs: true, static hosts =>
        {
            hosts.Machines[0].HidesAddresses = true;
            hosts.Execute(new HostFault(HostFaultKind.ChangeAddress, 0, Wait: TimeSpan.FromSeconds(15)));
            hosts.Machines[0].HidesAddresses = false;
        });

        Assert.Null(result.Error);
        Assert.Contains(
            "failed to check whether this machine's address has changed. Retrying: no file descriptors",
            result.History,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Manager_StartsWithAnOlderDirectory_RepairsItsLog() =>
        Run(
            ThreeHosts,
            "This manager's log has been repaired",
            new HostFault(HostFaultKind.RestoreOlderDirectory, 2, Length: TimeSpan.FromMinutes(1))
        );

    [Fact]
    public void Manager_ReturnsAfterItWasReplaced_JoinsAgain() =>
        Run(ThreeHosts, "was removed from the cluster while it was offline", new HostFault(HostFaultKind.RestoreReplacedDirectory, 2));

    [Fact]
    public void CopyOfAManager_NeverVotes_AndJoinsAsANewNode()
    {
        string history = Run(ThreeHosts, "this state directory is a copy", new HostFault(HostFaultKind.CopyOtherDirectory, 2, Other: 1));

        Assert.DoesNotContain("received this manager's new address", history, StringComparison.Ordinal);
    }

    [Fact]
    public void HostIsLost_TheLogOfTheLeaderExplainsEachRestart()
    {
        string history = Run(
            ThreeHosts,
            "Node host-3 is DOWN: heartbeat failure",
            new HostFault(HostFaultKind.Heal, 0, Wait: TimeSpan.FromSeconds(20)),
            new HostFault(HostFaultKind.Isolate, 2, Wait: TimeSpan.FromSeconds(40))
        );

        Assert.Contains("on host-3 because its node is DOWN", history, StringComparison.Ordinal);
        Assert.Contains("Node host-3 is back online", history, StringComparison.Ordinal);
        Assert.Contains("This manager cannot reach any other manager", history, StringComparison.Ordinal);
    }

    [Fact]
    public void AllClocksAreAheadForSomeMinutes_TheJobRunsAgain() =>
        Run(
            ThreeHosts,
            "",
            [
                .. Enumerable
                    .Range(0, 3)
                    .Select(static host => new HostFault(HostFaultKind.SetClock, host, ClockOffset: TimeSpan.FromDays(30))),
                new HostFault(HostFaultKind.Pause, 0, Length: TimeSpan.FromMilliseconds(1), Wait: TimeSpan.FromMinutes(3)),
            ]
        );

    [Theory]
    [Level(TestLevel.Long)]
    [InlineData(nameof(HostFaultKind.BlockAllPools), "application code is blocking its threads")]
    [InlineData(nameof(HostFaultKind.KillLeaderOfBlockedPools), "started leading")]
    [InlineData(nameof(HostFaultKind.SlowLeaderDisk), "for the disk")]
    [InlineData(nameof(HostFaultKind.SlowAllDisks), "for the disk")]
    [InlineData(nameof(HostFaultKind.OutageWithLittleCpu), "this process was paused for")]
    public void Overload_KeepsItsRules_AndTheLogNamesTheCause(string kind, string cause) =>
        Run(ThreeHosts, cause, new HostFault(Enum.Parse<HostFaultKind>(kind), 0));

    [Fact]
    public void Flood_IsShed_AndAnotherHostGetsThrough() =>
        Run(ThreeHosts, "the flood ended", new HostFault(HostFaultKind.Flood, 0, Other: 1));

    [Theory]
    [InlineData(nameof(HostFaultKind.OutageBesideLongJob), "long-running jobs are still running")]
    [InlineData(nameof(HostFaultKind.FillQueue), "Adding memory raises the limit")]
    public void Jobs_KeepTheirRules_AndTheLogSaysWhatHappens(string kind, string line) =>
        Run(ThreeHosts, line, new HostFault(Enum.Parse<HostFaultKind>(kind), 0));

    [Fact]
    public void JobEndsItsProcess_OnHostsWithoutVolumes_ItFails_AndTheClusterStays() =>
        Run(ThreeHostsWithoutVolumes, "3 processes died", new HostFault(HostFaultKind.PoisonJob, 0, Length: TimeSpan.FromSeconds(2)));

    [Theory]
    [Level(TestLevel.Long)]
    [InlineData(ThreeHosts, nameof(HostFaultKind.PoisonKey))]
    [InlineData(ThreeHostsWithoutVolumes, nameof(HostFaultKind.PoisonLeader))]
    public void EndlessWorkCrashesItsProcess_ItIsQuarantined_AndTheClusterStays(ulong seed, string kind) =>
        Run(seed, "is quarantined", new HostFault(Enum.Parse<HostFaultKind>(kind), 0, Length: TimeSpan.FromSeconds(4)));

    [Fact]
    public void NewClusterWithoutVolumes_RunsNoJobBeforeItCanLoseAHost()
    {
        using var hosts = new SimulatedHosts(ThreeHostsWithoutVolumes, keepsLogs: false);
        hosts.StartMachines();
        HostMachine first = hosts.FindLeader()!;

        _ = first
            .Host.Create("seed")
            .RunAsync(() => SimulatedShop.EnqueueReportAsync(first.Program.Services, "seed", default, crashes: false));

        Assert.True(hosts.Loop.RunUntil(() => hosts.Shop.Reports > 0, TimeSpan.FromSeconds(15)));
        Assert.Equal(3, first.Node.Lifecycle.Consensus!.Node.Members.Voters.Count);
    }

    [Fact]
    public void HostWithABlockedPoolIsCutOff_ItsTokensAreCanceledInTime() =>
        Run(
            ThreeHosts,
            "of being canceled, so another host may now run it concurrently. The host is overloaded: work has been waiting",
            new HostFault(HostFaultKind.BlockPool, 1, Length: TimeSpan.FromMinutes(1), Wait: TimeSpan.FromSeconds(5)),
            new HostFault(HostFaultKind.Isolate, 1, Wait: TimeSpan.FromMinutes(1))
        );

    [Fact]
    public void PoolStandsStillForMinutes_TheHostGivesItsWorkAway() =>
        Run(
            ThreeHosts,
            "this host gave it up",
            new HostFault(HostFaultKind.BlockPool, 1, Length: TimeSpan.FromMinutes(4), Wait: TimeSpan.FromMinutes(4))
        );

    private static string Run(ulong seed, string expected, params HostFault[] faults)
    {
        SimulatedResult result = HostScenario.Run(seed, keepsLogs: true, hosts =>
        {
            Assert.Equal(3, hosts.Machines.Count);
            hosts.AreRestartsHard = true;
            Array.ForEach(faults, hosts.Execute);
        });
        Assert.True(
            result.Error is null && result.History.Contains(expected, StringComparison.Ordinal),
            $"{result.Error ?? expected}\n{result.History}"
        );
        return result.History;
    }
}
