// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.EndToEnd.Tests;

/// <summary>Tests clusters whose nodes are killed and restarted.</summary>
public sealed class KilledNodeTests
{
    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task KilledAgent_ComesBack_ItsTasksGoOnAndAreNotStartedTwice()
    {
        // The node keeps its tasks for three heartbeat periods, which gives the agent time to restart on a busy machine.
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 0);
        NodeProcess worker = cluster.StartWorker("node-2");
        await cluster.WaitForNodesAsync(2);
        (await cluster.CreateSleeperAsync("sleep", 4, "--constraint", "node.hostname==node-2")).Succeeded();
        await cluster.WaitForReplicasAsync("sleep", "4/4");
        List<(string Id, string Name, string Node)> before = await cluster.RunningAsync("sleep");
        int[] pids = Sleepers(cluster);
        Assert.Equal(4, pids.Length);

        await worker.KillAsync();
        await cluster.WaitForNodesAsync(1);
        cluster.StartWorker("node-2");
        await cluster.WaitForNodesAsync(2);
        await cluster.WaitForReplicasAsync("sleep", "4/4");

        Assert.Equal(before, await cluster.RunningAsync("sleep"));
        Assert.Equal(pids, Sleepers(cluster));
    }

    [Fact]
    public async Task KilledWorker_TasksMove_AndItGetsNoneOfThemTwiceWhenItComesBack()
    {
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 1, heartbeatPeriod: SwarmDefaults.HeartbeatPeriod);
        NodeProcess lost = cluster.StartWorker("node-3");
        await cluster.WaitForNodesAsync(3);
        (await cluster.CreateSleeperAsync("sleep", 6, "--restart-delay", "100ms")).Succeeded();
        await cluster.WaitForReplicasAsync("sleep", "6/6");

        await lost.KillAsync();
        await cluster.WaitUntilAsync("six tasks run, none on node-3", async () =>
        {
            List<(string Id, string Name, string Node)> running = await cluster.RunningAsync("sleep");
            return running.Count == 6 && running.All(t => t.Node != "node-3");
        });

        cluster.StartWorker("node-3");
        await cluster.WaitForNodesAsync(3);
        await cluster.WaitUntilAsync("only six processes run, one for each slot", () => Task.FromResult(Sleepers(cluster).Length == 6));
        List<(string Id, string Name, string Node)> after = await cluster.RunningAsync("sleep");
        Assert.Equal(6, after.Select(t => t.Name).Distinct().Count());
        Assert.All(after, t => Assert.NotEqual("node-3", t.Node));
        Assert.Equal(after.Select(t => t.Id).Order(), TaskProcess.AllUnder(cluster.Directory).Select(p => p.TaskId).Order());
    }

    [Fact]
    public async Task ManagerRestarted_InTheMiddleOfARollout_RemembersEverything_AndTasksRunOn()
    {
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 1);
        (
            await cluster.CreateSleeperAsync(
                "sleep",
                4,
                "--constraint",
                "node.hostname==node-2",
                "--update-parallelism",
                "1",
                "--update-delay",
                "10m"
            )
        ).Succeeded();
        await cluster.WaitForReplicasAsync("sleep", "4/4");
        (await cluster.CtlAsync("service", "update", "sleep", "--env", "A=1")).Succeeded();

        await cluster.ManagerProcess.KillAsync();
        int[] before = Sleepers(cluster);
        cluster.StartManager();
        await cluster.WaitForReplicasAsync("sleep", "4/4");
        await cluster.WaitForNodesAsync(2);

        // The update has replaced at most one task, because it waits 10 minutes before replacing the next.
        Assert.True(before.Intersect(Sleepers(cluster)).Count() >= 3, "healthy tasks were restarted");
    }

    private static int[] Sleepers(ProcessCluster cluster) => [.. TaskProcess.AllUnder(cluster.Directory).Select(p => p.Pid).Order()];
}
