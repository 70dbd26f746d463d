// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Tests;

/// <summary>Runs the examples in the READMEs of packages that need no other program. They print nothing, but must not fail.</summary>
public sealed class PackageReadmeTests : IDisposable
{
    private readonly string _home = Directory.CreateTempSubdirectory("readme-").FullName;

    public void Dispose() => Directory.Delete(_home, recursive: true);

    [Theory]
    [InlineData("Swarm.Core", "new ThreadPoolMailboxFactory()")]
    [InlineData("Swarm.Manager/Orchestration", "new TaskReaper()")]
    [InlineData("Swarm.Runtime", "controller.StartAsync()")]
    public async Task Example_EndsWithoutAnError(string package, string words) =>
        Assert.Empty(await DocumentedCode.RunAsync($"src/{package}/README.md", words));

    [Fact]
    public async Task Security_SavesTheCertificateOfANode()
    {
        string certificates = Path.Combine(_home, "certificates");

        await DocumentedCode.RunAsync(
            "src/Swarm.Rpc/Security/README.md", "JoinToken.Parse(", ("/var/lib/my-cluster/certificates", certificates));

        Assert.NotEmpty(Directory.GetFiles(certificates));
    }
}
