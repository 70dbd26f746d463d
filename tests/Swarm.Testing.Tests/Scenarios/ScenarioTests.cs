// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Globalization;
using Swarm.Api.Objects;

namespace Swarm.Testing.Tests;

/// <summary>Tests simulated clusters with faults.</summary>
public sealed class ScenarioTests
{
    private const int SeedCount = 50;

    [Fact]
    [Level(TestLevel.Long)]
    public void ThreeNodes_300Tasks_WithFaults_ConvergeAndBecomeIdle()
    {
        var results = new List<ClusterScenarioResult>();
        TestSeeds
            .Of(fast: 3, all: SeedCount)
            .ForEach(seed =>
            {
                ClusterScenarioResult result = new ClusterScenario(new ClusterScenarioOptions { Seed = seed }).Run();

                Assert.True(result.TasksStarted >= 300);
                Assert.True(result.SecretsRead >= 300, "Fewer than 300 tasks read their secrets, so the scenario tests too little.");
                Assert.True(result.MessagesLost > 0, "The network lost no messages, so the scenario tests too little.");
                results.Add(result);
            });

        if (!TestSeeds.AreExplicit)
        {
            AssertFaultsThatMatter(new ClusterScenarioStatistics(results));
        }
    }

    [Fact]
    [Level(TestLevel.Long)]
    public void SameSeed_InTwoProcesses_SameTrace()
    {
        string here = new ClusterScenario(new ClusterScenarioOptions { Seed = 7 })
            .Run()
            .TraceHash.ToString("x16", CultureInfo.InvariantCulture);

        Assert.Contains($"seed 7: trace {here},", RunProcess(7), StringComparison.Ordinal);
    }

    [Fact]
    [Level(TestLevel.Long)]
    [Needs(TestMachine.Root, "ip")]
    public void AddressesOfTheMachineChange_SimulationDoesNotNoticeIt()
    {
        const string Script = """
            "$0" 7 1 &
            while kill -0 $! 2>/dev/null; do ip address add 192.0.2.1/32 dev lo && ip address del 192.0.2.1/32 dev lo || exit 1; done
            wait $!
            """;

        Assert.Equal(0, RunInNetworkNamespace(Script));
    }

    [Fact]
    [Level(TestLevel.Long)]
    [Needs(TestMachine.Root, "ip")]
    public void MachineHasTheAddressOfTheSimulatedManager_SameTrace()
    {
        const string Script = """
            set -e
            ip link set lo up
            without=$("$0" 7 1)
            ip address add 10.0.0.1/32 dev lo
            with=$("$0" 7 1)
            diff <(echo "$without") <(echo "$with")
            """;

        Assert.Equal(0, RunInNetworkNamespace(Script));
    }

    [Fact]
    public void SimulatedTasks_DoNotReportTheIdOfThisProcess()
    {
        var cluster = new SimulatedCluster();
        cluster.Start();
        cluster.Call(() => cluster.Client.Services.CreateAsync(TestWorkload.Service("web", replicas: 1)));
        cluster.Converge(TimeSpan.FromMinutes(1));

        Assert.Equal(0, Assert.Single(cluster.State.All<ClusterTask>()).Status.Container.Pid);
    }

    [Fact]
    public void OtherSeed_OtherTrace() =>
        Assert.NotEqual(
            new ClusterScenario(new ClusterScenarioOptions { Seed = 1, Tasks = 30 }).Run().TraceHash,
            new ClusterScenario(new ClusterScenarioOptions { Seed = 2, Tasks = 30 }).Run().TraceHash
        );

    private static void AssertFaultsThatMatter(ClusterScenarioStatistics statistics)
    {
        Assert.True(statistics.Median("messages sent") >= 1000, statistics.ToString());
        Assert.True(statistics.Median("messages lost") >= 20, statistics.ToString());
        foreach (
            string fault in (string[])
                ["agent crashes", "agent restarts", "leadership lost", "task failed", "link cut one way", "service scaled"]
        )
        {
            Assert.True(statistics.Median(fault) >= 1, $"{fault}: fewer than half of the seeds have it\n{statistics}");
        }

        if (statistics.Runs >= SeedCount)
        {
            foreach (
                string fault in (string[])
                    ["manager crashes", "writes interrupted", "agent crashes while joining", "network slow", "calls repeated"]
            )
            {
                Assert.True(statistics.Names.Contains(fault), $"{fault}: no seed has it\n{statistics}");
            }
        }
    }

    // In the script, $0 is the simulator.
    private static int RunInNetworkNamespace(string script)
    {
        using Process process = Process.Start("unshare", ["--net", "bash", "-c", script, TestMachine.BuiltProgram("Swarm.Simulator")]);
        process.WaitForExit();
        return process.ExitCode;
    }

    private static string RunProcess(ulong seed)
    {
        string tool = TestMachine.BuiltProgram("Swarm.Simulator");
        using Process process = Process.Start(
            new ProcessStartInfo(tool, [seed.ToString(CultureInfo.InvariantCulture), "1"]) { RedirectStandardOutput = true }
        )!;
        string output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return output;
    }
}
