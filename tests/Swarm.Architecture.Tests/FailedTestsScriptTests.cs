// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;

namespace Swarm.Architecture.Tests;

/// <summary>Checks what <c>./test.sh</c> prints of the log of a project with failed tests.</summary>
public sealed class FailedTestsScriptTests : IDisposable
{
    private readonly string _log = Path.GetTempFileName();

    public void Dispose() => File.Delete(_log);

    [Fact]
    public async Task Log_WithOutputOfNodes_ShowsOnlyTheFailedTests()
    {
        string noise = string.Concat(Enumerable.Repeat("info: Swarm.Hosting.SwarmNode[4]\n      node 1 is running\n", 300));

        string printed = await PrintAsync(
            $"""
            {noise}    First.Fails(text: "a b") [FAIL]
                  Assert.Equal() Failure: Values differ
            info: Swarm.Hosting.SwarmNode[4]
                  node 1 is running
            web 5/5
                  Expected: 1
                  Stack Trace:
                    tests/First.cs(1,0): at First.Fails()
            {noise}    Second.Fails [FAIL]
                  no response
                Second.Fails [FINISHED] Time: 1s
            {noise}
            """
        );

        Assert.Equal(
            """
                First.Fails(text: "a b") [FAIL]
                  Assert.Equal() Failure: Values differ
                  Expected: 1
                  Stack Trace:
                    tests/First.cs(1,0): at First.Fails()
                Second.Fails [FAIL]
                  no response

            """,
            printed
        );
    }

    [Fact]
    public async Task Details_WithManyLines_ShowTheFirstAndTheLast()
    {
        string[] printed = (await PrintAsync("    Long.Fails [FAIL]\n" + Lines(100, static i => $"      line {i}"))).Split('\n');

        Assert.Equal("      line 25", printed[25]);
        Assert.Equal("      ... 60 more lines", printed[26]);
        Assert.Equal("      line 86", printed[27]);
        Assert.Equal("      line 100", printed[^2]);
    }

    [Fact]
    public async Task Log_WithManyFailedTests_ShowsTen()
    {
        string[] printed = (await PrintAsync(Lines(12, static i => $"    Test{i}.Fails [FAIL]"))).Split('\n');

        Assert.Equal(["    Test10.Fails [FAIL]", "    2 more tests failed", ""], printed[9..]);
    }

    [Fact]
    public async Task Name_WithManyCharacters_IsShortened()
    {
        string name = $"    Long.Fails(text: \"{new string('a', 1000)}\")";

        string printed = await PrintAsync($"{name} [FAIL]\n      no response\n{name} [FINISHED] Time: 1s\n      node 1 is running\n");

        Assert.Equal($"{name[..500]}...\n      no response\n", printed);
    }

    private static string Lines(int count, Func<int, string> line) => string.Concat(Enumerable.Range(1, count).Select(i => line(i) + "\n"));

    // Returns the output before the end of the log.
    private async Task<string> PrintAsync(string log)
    {
        await File.WriteAllTextAsync(_log, log, TestContext.Current.CancellationToken);
        ToolResult result = await Tool.RunProgramAsync(Path.Combine(RepositoryRoot.Path, "eng", "failed-tests.sh"), null, _log);
        int end = result.Output.IndexOf($"The end of {_log}:\n", StringComparison.Ordinal);
        Assert.True(end >= 0, result.Output + result.Error);
        return result.Output[..end];
    }
}
