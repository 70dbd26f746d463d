// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;

namespace Swarm.Docker.Tests;

/// <summary>
/// Shuts down a cluster of real processes until all its certificates have expired. The nodes' date is set with Debian's faketime.
/// </summary>
[Needs("faketime")]
public sealed class ExpiredCertificatesTests
{
    private const int DaysOff = 100;
    private int _daysLater;

    [Fact]
    public async Task Cluster_StartedAgain_GetsNewCertificatesAndRunsItsServices()
    {
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(
            workers: 1,
            _ => ["--executor", "process", "--process-user", Environment.UserName],
            _ => CreateClock()
        );
        (await cluster.CreateSleeperAsync("web", 2)).Succeeded();
        await cluster.WaitForReplicasAsync("web", "2/2");
        string[] ids = await ReadIdsAsync(cluster);
        await cluster.StopAndKeepFilesAsync();

        _daysLater = DaysOff;
        NodeProcess manager = cluster.StartManager();
        NodeProcess worker = cluster.Start("node-2");

        await cluster.WaitUntilAsync("both nodes are READY", async () =>
            (await cluster.CtlAsync("node", "ls")) is { ExitCode: 0 } nodes && nodes.Rows.Count(static r => r.Contains("READY")) == 2
        );
        await cluster.WaitForReplicasAsync("web", "2/2");
        Assert.Equal(ids, await ReadIdsAsync(cluster));
        Assert.Contains("SwarmNode[25]", manager.Output, StringComparison.Ordinal);
        Assert.Contains("SwarmNode[80]", worker.Output, StringComparison.Ordinal);
    }

    private static async Task<string[]> ReadIdsAsync(ProcessCluster cluster) =>
        [.. (await cluster.CtlAsync("node", "ls", "--quiet")).Succeeded().Lines.Order()];

    private Dictionary<string, string> CreateClock() =>
        new()
        {
            ["LD_PRELOAD"] = HostClockTests.Library(),
            ["FAKETIME"] = $"+{_daysLater}d",
            ["FAKETIME_DONT_FAKE_MONOTONIC"] = "1",
            ["FAKETIME_FORCE_MONOTONIC_FIX"] = "0",
            ["NO_FAKE_STAT"] = "1",
        };
}
