// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Tests;

/// <summary>Runs the C# examples in docs/guides/compose.md and the Swarm.Client README. The tasks are processes, not containers.</summary>
public sealed class ComposeDocumentTests : IAsyncLifetime
{
    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-compose-").FullName;
    private ProcessCluster _cluster = null!;

    public async ValueTask InitializeAsync() => _cluster = await ProcessCluster.StartAsync(workers: 1);

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    public async Task Examples_InOrder_DeployStacks()
    {
        string file = Path.Combine(_directory, "shop.yml");
        await File.WriteAllTextAsync(file, "services: { api: { x-swarm-process: sleep 100000 } }", TestContext.Current.CancellationToken);
        (string, string) socket = ("/var/run/swarmd.sock", _cluster.Socket);

        string first = await DocumentedCode.RunAsync(
            "src/Swarm.Compose/README.md",
            "GREETING",
            socket,
            ("image: nginx:alpine", "x-swarm-process: sleep 100000")
        );
        string second = await DocumentedCode.RunAsync("docs/guides/compose.md", "Prune = true", socket, ("compose.yml", file));

        Assert.Equal("shop_web is deployed", first.Trim());
        Assert.Equal(["Remove shop_web", "Create shop_api"], second.Split('\n', StringSplitOptions.RemoveEmptyEntries));
    }
}
