// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Tests;

/// <summary>Runs the examples in docs/guides/containers.md that don't need a Docker Engine. Swarm.Docker.Tests runs the rest.</summary>
public sealed class ExecutorsDocumentTests
{
    private const string Document = "docs/guides/containers.md";

    [Fact]
    public async Task RegistryCredentials_AreJsonInBase64() =>
        Assert.Equal(
            """{"username":"me","password":"secret","serveraddress":"registry.example"}""",
            (await DocumentedCode.RunAsync(Document, "RegistryAuth")).Trim()
        );
}
