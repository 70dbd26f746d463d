// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Tests;

/// <summary>Runs two examples from the embedding guides: the program that joins with a token, and the controller.</summary>
public sealed class EmbeddingDocumentTests : IDisposable
{
    private readonly string _home = Directory.CreateTempSubdirectory("embedding-").FullName;

    public void Dispose() => Directory.Delete(_home, recursive: true);

    [Fact]
    public async Task FirstNode_StartedTwice_RunsItsServiceEachTimeAndEnds()
    {
        string[] first = await RunAsync();
        string[] again = await RunAsync();

        Assert.All([first, again], lines =>
            Assert.Equal(
                ["report 1 of report.1", "report 2 of report.1", "report 3 of report.1"],
                lines.Select(l => l[..l.LastIndexOf('.')])
            )
        );
        Assert.NotEqual(first[0], again[0]);
    }

    [Theory]
    [InlineData(">= 0", "1 running")]
    [InlineData(">= 24", "4 running")]
    public async Task Controller_AtNight_ReducesTheReplicas(string night, string expected)
    {
        string printed = await DocumentedCode.RunAsync(
            "docs/guides/extend-managers.md",
            "class FewerReplicasAtNight",
            (">= 22 or < 6", night),
            ("127.0.0.1:4242", $"127.0.0.1:{ProcessCluster.FreePort()}"),
            DocumentedCode.StateIn(Path.Combine(_home, "night"))
        );

        Assert.Equal(expected, printed.Trim());
    }

    [Fact]
    public async Task Reconciler_AfterAnUpdate_ReportsTheNewStatus()
    {
        string printed = await DocumentedCode.RunAsync(
            "docs/guides/custom-resources.md",
            "class PagePublisher",
            ("/mnt/www", _home),
            DocumentedCode.StateIn(Path.Combine(_home, "pages"))
        );

        Assert.Equal("Published 7 characters", printed.Trim());
    }

    [Fact]
    public async Task Feature_HoldsASeatOnce()
    {
        string printed = await DocumentedCode.RunAsync(
            "docs/guides/custom-features.md",
            "class SeatFeature",
            DocumentedCode.StateIn(Path.Combine(_home, "seats"))
        );

        Assert.Equal("held taken", printed.Trim().ReplaceLineEndings(" "));
    }

    [Fact]
    public async Task HostFeature_AsTheOnlyWork_StartsTheNodeAndSavesItsState()
    {
        string directory = Path.Combine(_home, "crashes");

        string printed = await DocumentedCode.RunAsync(
            "docs/guides/custom-features.md",
            "class CrashDetector",
            DocumentedCode.StateIn(directory)
        );

        Assert.Equal("False", printed.Trim());
        Assert.Equal("stopped\n", await File.ReadAllTextAsync(Path.Combine(directory, "feature-crash-detector")));
    }

    private async Task<string[]> RunAsync()
    {
        string printed = await DocumentedCode.RunAsync(
            "docs/guides/embedding.md",
            "AddReplicated<Report>",
            ("10.0.0.5:4242", $"127.0.0.1:{ProcessCluster.FreePort()}"),
            DocumentedCode.StateIn(Path.Combine(_home, "node"))
        );
        return printed.Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }
}
