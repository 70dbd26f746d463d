// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Swarm.EndToEnd.Testing;

namespace Swarm.EndToEnd.Tests;

/// <summary>Tests what happens when the first of three managers loses its state directory or stops responding.</summary>
public sealed class LostManagerTests
{
    [Fact]
    public async Task FirstManager_StartsWithoutItsDirectory_KeepsServing_AndLogsWhatToDo()
    {
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 0);
        await AddManagersAsync(cluster);
        await cluster.ManagerProcess.KillAsync();
        Directory.Delete(cluster.StateOf("node-1"), recursive: true);

        NodeProcess restarted = cluster.StartManager();

        await cluster.WaitUntilAsync("it warns about the other cluster", () =>
            Task.FromResult(restarted.Output.Contains("claims to be a node of another cluster", StringComparison.Ordinal))
        );
        await cluster.WaitUntilAsync("it serves requests", async () => (await cluster.CtlAsync("service", "ls")).ExitCode == 0);
    }

    // A busy machine can go silent for a second or two. A slow test machine only delays this election.
    [Fact]
    public async Task Leader_IsSilent_TheOthersWaitAtLeastThreeSeconds()
    {
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 0);
        NodeProcess[] others = await AddManagersAsync(cluster);
        var silence = Stopwatch.StartNew();

        cluster.ManagerProcess.Pause();

        await cluster.WaitUntilAsync("another manager leads", () =>
            Task.FromResult(others.Any(static n => n.Output.Contains("started leading", StringComparison.Ordinal)))
        );
        cluster.ManagerProcess.Resume();

        // The last heartbeat may have been sent one tick before the pause.
        Assert.True(silence.Elapsed > TimeSpan.FromSeconds(2.4), $"The election began after {silence.Elapsed}.");
    }

    private static async Task<NodeProcess[]> AddManagersAsync(ProcessCluster cluster)
    {
        NodeProcess[] started = [Start("node-2"), Start("node-3")];
        await cluster.WaitUntilAsync("three managers can vote", async () =>
            (await cluster.CtlAsync("node", "ls")).Rows.Count(r => r.Contains("REACHABLE")) == 3
        );
        return started;

        NodeProcess Start(string name)
        {
            string[] listen =
            [
                "--listen-remote-api",
                $"127.0.0.1:{ProcessCluster.FreePort()}",
                "--listen-control-api",
                Path.Combine(cluster.Directory, name + ".sock"),
            ];
            return cluster.Start(name, [.. listen, "--join-addr", cluster.Address, "--join-token", cluster.ManagerToken]);
        }
    }
}
