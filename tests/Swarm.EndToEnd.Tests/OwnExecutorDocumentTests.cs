// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Tests;

/// <summary>Runs the programs in docs/guides/custom-executor.md.</summary>
public sealed class OwnExecutorDocumentTests : IDisposable
{
    private const string Document = "docs/guides/custom-executor.md";

    private readonly string _home = Directory.CreateTempSubdirectory("own-executor-").FullName;

    public void Dispose() => Directory.Delete(_home, recursive: true);

    [Fact]
    public async Task Executor_OnANode_RunsTheTasksOfAService()
    {
        string source = Directory.CreateDirectory(Path.Combine(_home, "source")).FullName;
        string printed = await DocumentedCode.RunAsync(
            Document,
            "CreateApplicationBuilder",
            ("127.0.0.1:4242", $"127.0.0.1:{ProcessCluster.FreePort()}"),
            DocumentedCode.StateIn(Path.Combine(_home, "node")),
            ("task-folders", Path.Combine(_home, "folders")),
            ("/srv/site", source)
        );

        Assert.Equal("2/2 copies", printed.Trim());
    }

    [Fact]
    public async Task Executor_RunAgainstTheKit_PassesEachRule()
    {
        string printed = await DocumentedCode.RunAsync(Document, "ExecutorConformance");

        string[] lines = printed.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.True(lines.Length > 50, printed);
        Assert.Contains(lines, l => l.StartsWith("Crash_", StringComparison.Ordinal));
    }
}
