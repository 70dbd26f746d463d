// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Tests;

/// <summary>Runs the sandbox guide's example for testing without Docker.</summary>
public sealed class FakeImageDocumentTests
{
    private const string Document = "docs/guides/runs.md";

    [Theory]
    [InlineData("node.UseFakeImage")]
    [InlineData("node.UseDockerExecutor().Services.AddSwarmNode().UseFakeImage")]
    public async Task FakeImage_RunsInPlaceOfDocker(string registration) =>
        Assert.Equal("42", (await DocumentedCode.RunAsync(Document, "UseFakeImage", ("node.UseFakeImage", registration))).Trim());
}
