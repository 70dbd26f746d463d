// SPDX-License-Identifier: Apache-2.0
using System.Xml.Linq;
using Swarm.Compose;
using Swarm.EndToEnd.Testing;

namespace Swarm.Aspire.Tests;

/// <summary>Runs the examples in docs/guides/aspire.md and the README. They publish their applications instead of deploying them.</summary>
[Level(TestLevel.Long)]
public sealed class DocumentTests : IDisposable
{
    private const string Document = "docs/guides/aspire.md";

    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-aspire-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    // The package only works with the Aspire version that it was compiled against.
    [Fact]
    public void Page_NamesTheVersionOfAspire()
    {
        string version = XDocument
            .Load(Path.Combine(Tool.Root, "Directory.Packages.props"))
            .Descendants("PackageVersion")
            .Single(static p => p.Attribute("Include")?.Value == "Aspire.Hosting")
            .Attribute("Version")!
            .Value;
        string page = File.ReadAllText(Path.Combine(Tool.Root, Document));

        Assert.Contains($"Aspire.Hosting.AppHost --version {version}\n", page, StringComparison.Ordinal);
        Assert.Contains($"Aspire.Cli --version {version}\n", page, StringComparison.Ordinal);
        Assert.Contains($"Aspire.Hosting.Redis --version {version}\n", page, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Application_WithACache_HasThreeServices() =>
        Assert.Equal(
            ["shop_cache", "shop_worker", "shop_web"],
            (await PublishAsync(Document, "AddRedis", Projects)).Services.Select(static s => s.Annotations.Name)
        );

    [Fact]
    public async Task Application_ChangedService_HasTheLimit()
    {
        Stack stack = await PublishAsync(Document, "PublishAsSwarmService", Projects);

        Assert.Equal(512 * 1024 * 1024, Assert.Single(stack.Services).Task.Resources.Limits.MemoryBytes);
    }

    [Fact]
    public async Task Readme_Container_HasItsPort() =>
        Assert.Equal(
            8080U,
            Assert
                .Single(Assert.Single((await PublishAsync("src/Swarm.Aspire/README.md", "AddContainer")).Services).Endpoint.Ports)
                .PublishedPort
        );

    // Without an environment, this program has nothing to deploy.
    [Fact]
    public Task Cluster_InAPipeline_IsIgnored() =>
        DocumentedCode.RunAsync(Document, "AddSwarmCluster", Projects, Arguments("build-prereq"));

    // TemplateDeploymentTests starts the hosts.
    [Fact]
    public Task Peers_WithoutAStart_AreThreeResources() =>
        DocumentedCode.RunAsync(
            Document,
            "AddSwarmPeers",
            ("../App", Path.Combine(Tool.Root, "samples", "Applications", "Shop")),
            (
                "builder.Build().Run();",
                "Xunit.Assert.Equal([\"app-1\", \"app-2\", \"app-3\"], builder.Resources.OfType<Aspire.Hosting.Dotnet.DotnetProjectResource>().Select(r => r.Name));"
            )
        );

    private static (string From, string To) Projects => ("../", Path.Combine(Tool.Root, "samples", "Applications", "Orders", "Orders."));

    private (string From, string To) Arguments(string step) =>
        (
            "CreateBuilder(args)",
            $"""
            CreateBuilder([
                "--operation", "publish", "--step", "{step}", "--output-path", "{_directory}", "--clear-cache", "true",
                "--Parameters:cache-password", "secret"])
            """
        );

    private async Task<Stack> PublishAsync(string document, string text, params (string From, string To)[] replaced)
    {
        await DocumentedCode.RunAsync(document, text, [.. replaced, Arguments("publish")]);
        var variables = new Dictionary<string, string>
        {
            ["WEB_IMAGE"] = "web",
            ["WORKER_IMAGE"] = "worker",
            ["CACHE_PASSWORD"] = "secret",
            ["CACHE_PASSWORD_URI"] = "secret",
        };
        return ComposeFile.Load("shop", [Path.Combine(_directory, "compose.yaml")], new ComposeOptions { Variables = variables });
    }
}
