// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;

namespace Swarm.EndToEnd.Tests;

/// <summary>
/// Runs the commands in the guides that need a cluster that runs processes. <see cref="DocumentedPage"/> explains how to add a guide.
/// </summary>
[Collection(OneWorkerCluster.Name)]
public sealed class PageCommandTests(OneWorkerCluster shared) : IAsyncLifetime
{
    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-page-").FullName;

    public static TheoryData<string> Pages => [.. DocumentedPage.Find("processes")];

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await using (var client = new SwarmClient(shared.Cluster.Socket))
        {
            await ClusterCleanup.RemoveAllAsync(client);
        }

        Directory.Delete(_directory, recursive: true);
    }

    [Theory]
    [MemberData(nameof(Pages))]
    public async Task Commands_OfAPage_DoWhatThePageSays(string page)
    {
        string script = DocumentedPage.CreateScript(page, _directory);
        string file = Path.Combine(_directory, "commands.sh");
        await File.WriteAllTextAsync(file, script, TestContext.Current.CancellationToken);
        var environment = new Dictionary<string, string> { ["SWARM_SOCKET"] = shared.Cluster.Socket };

        ToolResult result = await Tool.RunLongProgramAsync("bash", environment, file);

        Assert.True(result.ExitCode == 0, $"{page} ended with exit code {result.ExitCode}\n{result.Output}\n{result.Error}");
    }
}
