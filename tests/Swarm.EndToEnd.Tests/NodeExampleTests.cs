// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Client;
using Swarm.Core;
using Swarm.Manager;
using InProcessCluster = Swarm.Testing.TestCluster;

namespace Swarm.EndToEnd.Tests;

/// <summary>Runs the examples from several guides that configure a node or use its client.</summary>
public sealed class NodeExampleTests : IDisposable
{
    private const string Support = "Swarm.EndToEnd.Tests." + nameof(ExampleNodes);

    private readonly (string, string) _client = ("SwarmClient client = null!", $"SwarmClient client = {Support}.Client!");
    private readonly string _home = Directory.CreateTempSubdirectory("examples-").FullName;

    public void Dispose() => Directory.Delete(_home, recursive: true);

    [Theory]
    [InlineData("docs/guides/extend-managers.md", "ReadMode.Lease")]
    [InlineData("docs/guides/placement.md", "AddPlacementPlugin<CheapNodes>")]
    public async Task Node_WithItsOwnSettings_IsAManager(string document, string words)
    {
        string printed = await DocumentedCode.RunAsync(
            document,
            words,
            DocumentedCode.StateIn($"{_home}/node"),
            (
                "await builder.Build().RunAsync();",
                """
                using IHost host = builder.Build();
                await host.StartAsync();
                Console.WriteLine(host.Services.GetRequiredService<Swarm.Hosting.SwarmNode>().Status.State.ToString());
                await host.StopAsync();
                """
            )
        );

        Assert.Equal("Manager", printed.Trim());
    }

    [Fact]
    public async Task MoreManagers_WorkersBecomeManagers()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(managers: 1, workers: 3);
        ExampleNodes.Client = cluster.Client;

        await DocumentedCode.RunAsync("docs/guides/embedding.md", "NodeRole.Worker", _client);

        await cluster.WaitUntilAsync("three managers", _ => cluster.Leader.Node!.Manager!.ManagerStatuses.Members.Count == 3);
    }

    [Fact]
    public async Task WorkerClients_SettingInCSharp_ChangesTheCluster()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(managers: 1, workers: 0);
        ExampleNodes.Client = cluster.Client;

        await DocumentedCode.RunAsync("docs/guides/security.md", "swarm.ext.v1.worker-clients", _client);

        Assert.Equal("read-only", (await cluster.Client.Clusters.ResolveAsync(SwarmDefaults.ClusterName)).GetWorkerClients());
    }

    [Fact]
    public async Task Client_OfTheProgram_ListsItsTasks()
    {
        string printed = await DocumentedCode.RunAsync(
            "docs/guides/embedding.md",
            "client.Tasks.ListAsync()",
            (
                "HostApplicationBuilder builder = null!",
                $"HostApplicationBuilder builder = {Support}.CreateBuilder(\"{_home}/node\", \"127.0.0.1:0\")"
            ),
            (
                "await host.StartAsync();",
                $"await host.StartAsync(); await host.Services.GetRequiredService<SwarmClient>().Services.WaitAsync({Support}.ServiceName);"
            ),
            ("await host.WaitForShutdownAsync();", "await host.StopAsync();")
        );

        Assert.Equal("idle Running", printed.Trim());
    }

    [Fact]
    public async Task Node_LeavesItsCluster_AndJoinsAnotherOne()
    {
        string address = $"127.0.0.1:{ProcessCluster.FreePort()}";
        using IHost manager = ExampleNodes.CreateBuilder($"{_home}/manager", address).Build();
        await manager.StartAsync();
        SwarmClient client = manager.Services.GetRequiredService<SwarmClient>();
        string token = (await client.Clusters.ResolveAsync(SwarmDefaults.ClusterName)).RootCa.JoinTokens.Worker;

        string printed = await DocumentedCode.RunAsync(
            "docs/guides/embedding.md",
            "Cluster.IsOptional",
            ("options.Cluster.IsOptional = true)", $"{{ options.Cluster.IsOptional = true; options.StateDirectory = \"{_home}/node\"; }})"),
            ("10.0.0.1:4242", address),
            ("SWMTKN-1-…", token),
            ("await host.WaitForShutdownAsync();", "Console.WriteLine(node.Status.State.ToString()); await host.StopAsync();")
        );

        Assert.Equal("Worker", printed.Trim());
        await manager.StopAsync();
    }
}
