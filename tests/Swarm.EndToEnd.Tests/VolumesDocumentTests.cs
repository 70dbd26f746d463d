// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Tests;

/// <summary>Runs the commands in docs/guides/volumes.md on three nodes with a real storage plugin.</summary>
public sealed class VolumesDocumentTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-volumes-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task Commands_InOrder_MoveDataBetweenNodes()
    {
        await using var plugins = new VolumePluginProcesses(_directory);
        await plugins.StartAsync("node-1", "node-2", "node-3");
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 2, node =>
            ["--executor", "process", "--process-user", Environment.UserName, .. plugins.ArgumentsFor(node)]
        );
        string file = Path.Combine(_directory, "commands.sh");
        await File.WriteAllTextAsync(
            file,
            DocumentedPage.CreateScript("docs/guides/volumes.md", _directory),
            TestContext.Current.CancellationToken
        );

        ToolResult result = await Tool.RunLongProgramAsync(
            "bash",
            new Dictionary<string, string> { ["SWARM_SOCKET"] = cluster.Socket },
            file
        );

        Assert.True(result.ExitCode == 0, $"exit code {result.ExitCode}\n{result.Output}\n{result.Error}");
    }
}
