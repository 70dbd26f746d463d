// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Tests;

/// <summary>Runs the example in docs/guides/placement.md.</summary>
public sealed class PlacementDocumentTests
{
    private const string Document = "docs/guides/placement.md";

    [Fact]
    public async Task Plugins_InTheDocument_PrintWhatItShows()
    {
        string printed = await DocumentedCode.RunAsync(Document, "class LicenseSeats");

        string document = await File.ReadAllTextAsync(Path.Combine(Tool.Root, Document));
        Assert.Contains($"```\n{printed.Trim()}\n```", document, StringComparison.Ordinal);
        Assert.Equal(4, printed.Trim().Split('\n').Length);
    }
}
