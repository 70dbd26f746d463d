// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;

namespace Swarm.EndToEnd.Tests;

/// <summary>The first manager loses its state directory, and is started with the options that once created the cluster.</summary>
public sealed class SecondClusterTests
{
    [Fact]
    public async Task FirstManager_StartsWithoutItsDirectory_AcceptsNoRequests_AndSaysWhatToDo()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(workers: 0);
        foreach (string name in new[] { "node-2", "node-3" })
        {
            string[] listen =
            [
                "--listen-remote-api",
                $"127.0.0.1:{TestCluster.FreePort()}",
                "--listen-control-api",
                Path.Combine(cluster.Directory, name + ".sock"),
            ];
            cluster.Start(name, [.. listen, "--join-addr", cluster.Address, "--join-token", cluster.ManagerToken]);
        }

        await cluster.WaitUntilAsync("three managers can vote", async () =>
            (await cluster.CtlAsync("node", "ls")).Rows.Count(r => r.Contains("REACHABLE")) == 3
        );
        await cluster.ManagerProcess.KillAsync();
        Directory.Delete(cluster.StateOf("node-1"), recursive: true);

        cluster.StartManager();

        await cluster.WaitUntilAsync("it rejects requests", async () =>
            (await cluster.CtlAsync("service", "ls")).Error.Contains("start it with --join-addr", StringComparison.Ordinal)
        );
    }
}
