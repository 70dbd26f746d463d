// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Install.Tests;

/// <summary>Builds the documentation site. The script fails on any warning or broken link.</summary>
public sealed class SiteTests
{
    [Fact]
    public async Task Site_HasThePagesAndTheApi_InItsSearch()
    {
        await ReleaseFiles.BuildAsync(Path.Combine(Tool.Root, "eng", "docs", "site.sh"), "--no-build");

        string search = await File.ReadAllTextAsync(
            Path.Combine(Tool.Root, "artifacts", "site", "index.json"),
            TestContext.Current.CancellationToken
        );
        Assert.Contains("docs/reference/guarantees.html", search, StringComparison.Ordinal);
        Assert.Contains("api/Swarm.Jobs.IJobClient.html", search, StringComparison.Ordinal);
        Assert.DoesNotContain("api/Swarm.Core.Internal", search, StringComparison.Ordinal);
    }
}
