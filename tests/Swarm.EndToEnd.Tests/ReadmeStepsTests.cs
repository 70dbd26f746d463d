// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Tests;

/// <summary>Runs the shell commands from the README.</summary>
[Level(TestLevel.Smoke)]
public sealed class ReadmeStepsTests
{
    [Fact]
    public async Task QuickStart_AsPasted_EndsWithFiveReplicasOnTwoNodes_AndNothingIsLeft()
    {
        using var shell = new DocumentedShell();

        ToolResult done = (await shell.RunAsync(DocumentedShell.QuickStart())).Succeeded();

        string[] tasks =
        [
            .. done.Lines.Where(l => l.Contains(" demo.", StringComparison.Ordinal) && l.Contains(" RUNNING ", StringComparison.Ordinal)),
        ];
        Assert.Equal(5, tasks.Length);
        Assert.All(["node-1", "node-2"], node => Assert.Contains(tasks, l => l.Contains(node, StringComparison.Ordinal)));
        Assert.Contains("demo: 5/5 running", done.Output, StringComparison.Ordinal);
        Assert.Equal(["bin", "commands.sh"], Directory.GetFileSystemEntries(shell.Directory).Select(Path.GetFileName).Order());
        Assert.Empty(TaskProcess.AllUnder(shell.Directory));
    }
}
