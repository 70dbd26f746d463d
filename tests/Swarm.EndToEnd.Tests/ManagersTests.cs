// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;

namespace Swarm.EndToEnd.Tests;

/// <summary>Tests several managers as real processes. They must all have the same state, and tolerate the failure of any one.</summary>
public sealed class ManagersTests
{
    [Fact]
    public async Task ManagerKilled_StartedAgain_KnowsNodesServicesAndTokens()
    {
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 1);
        (await cluster.CreateSleeperAsync("sleep", 3)).Succeeded();
        await cluster.WaitForReplicasAsync("sleep", "3/3");
        string token = cluster.WorkerToken;
        string[] tasks = [.. (await cluster.RunningAsync("sleep")).Where(t => t.Node == "node-2").Select(t => t.Id).Order()];

        await cluster.ManagerProcess.KillAsync();
        cluster.StartManager();

        await cluster.WaitForNodesAsync(2);
        await cluster.WaitForReplicasAsync("sleep", "3/3");
        await cluster.ReadTokenAsync();
        Assert.Equal(token, cluster.WorkerToken);
        Assert.Equal(tasks, (await cluster.RunningAsync("sleep")).Where(t => t.Node == "node-2").Select(t => t.Id).Order());
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task ThreeManagers_LeaderKilled_TheOthersGoOn_NoHealthyTaskIsRestarted()
    {
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 1);
        string second = await JoinAsync(cluster, "node-3");
        string third = await JoinAsync(cluster, "node-4");
        await cluster.WaitForNodesAsync(4);
        (await cluster.CreateSleeperAsync("sleep", 3, "--constraint", "node.hostname==node-2")).Succeeded();
        await cluster.WaitForReplicasAsync("sleep", "3/3");
        string[] tasks = [.. (await cluster.RunningAsync("sleep")).Select(t => t.Id).Order()];

        await cluster.ManagerProcess.KillAsync();

        await cluster.WaitUntilAsync("the second manager accepts an update", async () =>
            (await Swarmctl.RunAsync(second, "service", "update", "sleep", "--replicas", "5")).ExitCode == 0
        );
        await cluster.WaitUntilAsync("the third manager shows five tasks of the workers", async () =>
            (await Swarmctl.RunAsync(third, "service", "ls")).Rows.Any(r => r[1] == "sleep" && r[3] == "5/5")
        );
        ToolResult after = (await Swarmctl.RunAsync(third, "task", "ls")).Succeeded();
        Assert.All(tasks, id => Assert.Contains(after.Rows, r => r[0] == id && r[2] == "RUNNING" && r[3] == "RUNNING"));

        cluster.StartManager();
        await cluster.WaitForReplicasAsync("sleep", "5/5");
        await cluster.WaitForNodesAsync(4);
    }

    [Fact]
    public async Task LogLost_ManagerDoesNotStart_AndSaysWhatToDo()
    {
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 0);
        await cluster.ManagerProcess.KillAsync();
        Directory.Delete(Path.Combine(cluster.StateOf("node-1"), "raft"), recursive: true);
        File.Delete(Path.Combine(cluster.StateOf("node-1"), "raft-members"));

        NodeProcess again = cluster.StartManager();

        await cluster.WaitUntilAsync("the manager prints what is missing", () =>
            Task.FromResult(again.Output.Contains("missing from", StringComparison.Ordinal))
        );
        Assert.Contains("swarmctl node demote", again.Output, StringComparison.Ordinal);
    }

    private static async Task<string> JoinAsync(ProcessCluster cluster, string name)
    {
        string socket = Path.Combine(cluster.Directory, name, "swarm.sock");
        cluster.Start(
            name,
            "--join-addr",
            cluster.Address,
            "--join-token",
            cluster.ManagerToken,
            "--listen-control-api",
            socket,
            "--listen-remote-api",
            $"127.0.0.1:{ProcessCluster.FreePort()}"
        );
        await cluster.WaitUntilAsync($"{name} answers", async () => (await Swarmctl.RunAsync(socket, "node", "ls")).ExitCode == 0);
        return socket;
    }
}
