// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Tests;

/// <summary>Runs the examples in the Swarm.Testing README.</summary>
public sealed class TestingDocumentTests
{
    private const string Readme = "src/Swarm.Testing/README.md";

    [Fact]
    public async Task Leader_IsKilled_AnotherManagerLeads()
    {
        string printed = (await DocumentedCode.RunAsync(Readme, "managers: 3")).Trim();

        Assert.Matches("^node-[123] leads instead of node-[123]$", printed);
        Assert.NotEqual(printed.Split(' ')[0], printed.Split(' ')[^1]);
    }

    [Theory]
    [InlineData("AddReplicated<Mailer>", "5 of 5 copies run")]
    [InlineData("cluster.Isolate(", "8 tasks run")]
    [InlineData("Seed = 7", "100 tasks run")]
    public async Task Example_DoesWhatTheDocumentSays(string words, string expected) =>
        Assert.Equal(expected, (await DocumentedCode.RunAsync(Readme, words)).Trim());

    [Fact]
    public async Task Readme_ItsFirstExample_PrintsEachTask() =>
        Assert.Equal(30, (await DocumentedCode.RunAsync(Readme, "replicas: 30")).Trim().Split('\n').Distinct().Count());
}
