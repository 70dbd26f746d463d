// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Client;

namespace Swarm.Managers.Tests;

/// <summary>Performs a rolling upgrade from each released commit while clients read and write.</summary>
[Collection(nameof(ManagerFaultTests))]
[Needs(TestMachine.Root, "ip", "nsenter", "git")]
public sealed class UpgradeTests
{
    private const int Managers = 3;
    private const int Nodes = 4;
    private const int Replicas = 8;
    private const ulong Seed = 1;

    // The number of writes that must succeed between node upgrades, while the managers run different versions.
    private const int WritesMeanwhile = 15;

    public static TheoryData<string> Commits => [.. Baselines.Commits];

    [Theory]
    [MemberData(nameof(Commits))]
    public async Task Cluster_UpgradedOneNodeAfterTheOther_KeepsItsTasksAndWrites(string commit)
    {
        var previous = new NodeProgram(await Baselines.BuildAsync("swarmd", commit));
        await using ManagerProcesses nodes = await ManagerProcesses.StartAsync(Managers, Nodes - Managers, previous);
        await using (var client = new SwarmClient(nodes.Socket(0)))
        {
            await client.SetHeartbeatPeriodAsync(Heartbeats.LongPeriod);
        }

        await WaitUntilReadyAsync(nodes);
        await ControlAsync(
            nodes,
            "service",
            "create",
            "--name",
            "sleep",
            "--replicas",
            $"{Replicas}",
            "--runtime",
            "process",
            "--command",
            "/bin/sleep",
            "--args",
            "100000"
        );
        string[] tasks = await WaitForTasksAsync(nodes, Replicas);
        TaskProcess[] processes = FindProcesses(nodes);
        Assert.Equal(Replicas, processes.Length);
        ManagerLoad load = await ManagerLoad.StartAsync(nodes, "upgrade", Seed);

        // The second round restarts nodes that already run the current version.
        for (int i = 0; i < 2 * Nodes; i++)
        {
            await nodes.ReplaceProgramAsync(i % Nodes, NodeProgram.Current);
            await WaitUntilReadyAsync(nodes);
            await load.WritesAsync(WritesMeanwhile);
            Assert.Equal(processes, FindProcesses(nodes));
            Assert.Equal(tasks, await ListTasksAsync(nodes));
        }

        TestContext.Current.TestOutputHelper?.WriteLine(await load.StopAndCheckAsync());

        // The upgraded managers control the existing tasks.
        await ControlAsync(nodes, "service", "scale", $"sleep={Replicas + 1}");
        Assert.Superset(tasks.ToHashSet(), (await WaitForTasksAsync(nodes, Replicas + 1)).ToHashSet());
        await ControlAsync(nodes, "service", "rm", "sleep");
        await nodes.WaitUntilAsync("all tasks have stopped", async () =>
            (await ListTasksAsync(nodes)).Length == 0 && FindProcesses(nodes).Length == 0
        );
        await ManagerLoad.AssertOnAllDisksAsync(nodes, [load]);
    }

    private static async Task ControlAsync(ManagerProcesses nodes, params string[] command) =>
        (await Swarmctl.RunAsync(nodes.Socket(0), command)).Succeeded();

    private static TaskProcess[] FindProcesses(ManagerProcesses nodes) =>
        [.. TaskProcess.AllUnder(nodes.Root).OrderBy(static process => process.Pid)];

    private static async Task WaitUntilReadyAsync(ManagerProcesses nodes)
    {
        await nodes.WaitUntilReachableAsync();
        await nodes.WaitUntilAsync("all nodes are READY", async () =>
        {
            ListNodesResponse response = await nodes.Control(0).ListNodesAsync(new ListNodesRequest(), deadline: ManagerProcesses.Soon());
            return response.Nodes.Count(static node => node.Status.State == NodeStatus.Types.State.Ready) == Nodes;
        });
    }

    private static async Task<string[]> WaitForTasksAsync(ManagerProcesses nodes, int count)
    {
        string[] tasks = [];
        await nodes.WaitUntilAsync($"{count} tasks run", async () =>
        {
            tasks = await ListTasksAsync(nodes);
            return tasks.Length == count && tasks.All(static task => task.EndsWith(" Running Running", StringComparison.Ordinal));
        });
        return tasks;
    }

    // A replaced task stays in this list with a different state, so the list also reveals restarts.
    private static async Task<string[]> ListTasksAsync(ManagerProcesses nodes)
    {
        ListTasksResponse response = await nodes.Control(0).ListTasksAsync(new ListTasksRequest(), deadline: ManagerProcesses.Soon());
        return
        [
            .. response.Tasks.Select(static task => $"{task.Id} {task.DesiredState} {task.Status.State}").Order(StringComparer.Ordinal),
        ];
    }
}
