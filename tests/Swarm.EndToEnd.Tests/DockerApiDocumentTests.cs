// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Tests;

/// <summary>Runs the program in docs/guides/docker-cli.md.</summary>
public sealed class DockerApiDocumentTests : IDisposable
{
    private readonly string _home = Directory.CreateTempSubdirectory("docker-api-").FullName;

    public void Dispose() => Directory.Delete(_home, recursive: true);

    [Fact]
    public async Task Program_HasNoCluster_UntilAClientCreatesOne()
    {
        string printed = await DocumentedCode.RunAsync(
            "docs/guides/docker-cli.md",
            "AddDockerEngineApi(",
            DocumentedCode.StateIn($"{_home}/node"),
            ("api => api.SocketGroup = \"docker\"", ""),
            (
                "await app.RunAsync(\"http://unix:/run/swarm/docker.sock\");",
                $"Console.WriteLine(await Swarm.EndToEnd.Tests.{nameof(DockerSocket)}.StartAndInitAsync(app, \"{_home}/docker.sock\"));"
            )
        );

        Assert.Equal("inactive active/manager Your own endpoints have priority.", printed.Trim());
    }
}
