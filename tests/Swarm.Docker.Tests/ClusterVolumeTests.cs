// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests;

/// <summary>Tests containers with a cluster volume on two engines, with a real storage plugin.</summary>
public sealed class ClusterVolumeTests : IDisposable
{
    private const string Program = """
        echo "$HOSTNAME" >> /data/starts
        trap 'exit 0' TERM
        while :; do sleep 3600 & wait $!; done
        """;

    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-volumes-").FullName;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task Container_MovesToAnotherEngine_FindsItsFiles()
    {
        await using PrivateEngine first = await PrivateEngine.StartAsync(new PrivateEngineOptions { Name = "engine-1" }, Cancel);
        await using PrivateEngine second = await PrivateEngine.StartAsync(new PrivateEngineOptions { Name = "engine-2" }, Cancel);
        await using var plugins = new VolumePluginProcesses(_directory);
        await plugins.StartAsync("node-1", "node-2");
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 1, node =>
            [
                "--executor",
                "docker",
                "--engine-addr",
                (node == "node-1" ? first : second).Endpoint.OriginalString,
                .. plugins.ArgumentsFor(node),
            ]
        );
        (await cluster.CtlAsync("volume", "create", "--driver", "files", "data")).Succeeded();
        (
            await cluster.CtlAsync(
                "service",
                "create",
                "--name",
                "notes",
                "--image",
                PrivateEngine.Image,
                "--mount",
                "type=cluster,source=data,target=/data",
                "--command",
                "sh",
                "--command=-c",
                "--command",
                Program
            )
        ).Succeeded();
        await UntilStartedAsync(cluster, 1);

        string node = Assert.Single(await cluster.RunningAsync("notes")).Node;
        Assert.Single(Directory.GetFileSystemEntries($"{cluster.StateOf(node)}-volumes/published"));
        Assert.False(Directory.Exists($"{cluster.StateOf(node)}/volumes"));
        (await cluster.CtlAsync("node", "update", node, "--availability", "drain")).Succeeded();
        await UntilStartedAsync(cluster, 2);

        Assert.NotEqual(node, Assert.Single(await cluster.RunningAsync("notes")).Node);
    }

    // Each time the container starts, it appends a line to the same file.
    private async Task UntilStartedAsync(ProcessCluster cluster, int starts)
    {
        string file = Path.Combine(_directory, "shared", "volumes", "data", "starts");
        await cluster.WaitUntilAsync($"the service has started {starts} times with the same volume", async () =>
            File.Exists(file)
            && (await File.ReadAllLinesAsync(file, Cancel)).Length == starts
            && (await cluster.RunningAsync("notes")).Count == 1
        );
    }
}
