// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;
using Swarm.EndToEnd.Testing;

namespace Swarm.DockerClients.Tests;

/// <summary>
/// Follows docs/guides/aspire.md like a new user: installs the <c>aspire</c> CLI and adds this repository's packages to a new application.
/// The services come from the Orders sample, and Aspire's own packages come from NuGet.
/// </summary>
[Collection(PackedPackages.Name)]
public sealed partial class AspireCommandTests(PackedPackages packages) : IAsyncLifetime
{
    private const string Address = "http://10.99.0.1:8080/";

    // The test's base image contains neither .NET nor globalization data.
    private const string ServiceProject = """
        <Project Sdk="Microsoft.NET.Sdk.Web">
          <PropertyGroup>
            <TargetFramework>net11.0</TargetFramework>
            <ImplicitUsings>enable</ImplicitUsings>
            <Nullable>enable</Nullable>
            <InvariantGlobalization>true</InvariantGlobalization>
            <SelfContained>true</SelfContained>
          </PropertyGroup>
          <ItemGroup>
            <PackageReference Include="StackExchange.Redis" Version="3.6.0" />
          </ItemGroup>
        </Project>
        """;

    // The .NET templates add this file to every web project, and Aspire reads it.
    private const string LaunchSettings = """
        { "profiles": { "https": { "commandName": "Project", "applicationUrl": "https://localhost:7080;http://localhost:5080" } } }
        """;

    private readonly string _page = File.ReadAllText(Path.Combine(Tool.Root, "docs", "guides", "aspire.md"));
    private ApiCluster? _cluster;
    private BaseImageRegistry? _base;

    private ApiNode Node => _cluster![1];

    private string Socket => Path.Combine(_cluster!.Directory, Node.Name + ".control");

    private string[] Engines => [_cluster![1].Engine.Endpoint.OriginalString, _cluster[2].Engine.Endpoint.OriginalString];

    private string Application => Path.Combine(packages.Home, "shop");

    private string AppHost => Path.Combine(Application, "AppHost");

    private string Tools => Path.Combine(packages.Home, "aspire-tool");

    public async ValueTask InitializeAsync()
    {
        _base = await BaseImageRegistry.StartAsync();
        _cluster = await ApiCluster.StartAsync(2);
        (await Tool.RunLongProgramAsync(Path.Combine(Tool.Root, "eng", "labs", "images.sh"), null, Engines)).Succeeded();
        await _cluster.CreateSwarmAsync();
    }

    public async ValueTask DisposeAsync()
    {
        if (_cluster is not null)
        {
            await _cluster.DisposeAsync();
        }

        if (_base is not null)
        {
            await _base.DisposeAsync();
        }
    }

    [Fact]
    public async Task Application_PublishedDeployedTwiceAndDestroyed_KeepsItsDataUntilTheEnd()
    {
        CreateService("Web");
        CreateService("Worker");
        CreateAppHost();
        await RunAsync(
            InstallCommands()
                .Match(_page)
                .Groups[1]
                .Value.Replace("--global", $"--tool-path {Tools}", StringComparison.Ordinal)
                .Replace("Swarm.Aspire --prerelease", $"Swarm.Aspire --version {PackedPackages.Version}", StringComparison.Ordinal)
        );

        await RunAsync("aspire publish --non-interactive");
        string variables = await ReadPublishedAsync("compose.env");
        Assert.Contains("\n# CACHE_PASSWORD=\n", variables, StringComparison.Ordinal);
        Assert.Contains("\n# WEB_IMAGE=\n", variables, StringComparison.Ordinal);

        // The nodes cannot reach this image's registry.
        string cache = CacheImage().Match(await ReadPublishedAsync("compose.yaml")).Groups[1].Value;
        foreach (string engine in Engines)
        {
            await Node.SucceedAsync($"docker tag redis:latest {cache}", ("DOCKER_HOST", engine));
        }

        await RunAsync("aspire deploy --non-interactive");
        await Node.SucceedAsync($"curl -sf -d apple {Address}");
        await Eventually.TrueAsync("the worker has processed the order", HasOneOrderAsync, async () =>
            (await Swarmctl.RunAsync(Socket, "service", "logs", "shop_worker")).Output + Node.Log
        );

        // The cache has no volume, so if the password changed, its task would be replaced and the order would be lost.
        await RunAsync("aspire deploy --non-interactive");
        Assert.True(await HasOneOrderAsync());

        await RunAsync("aspire destroy --yes --non-interactive");
        Assert.Equal("", (await Swarmctl.RunAsync(Socket, "service", "ls", "--quiet")).Succeeded().Output);
    }

    private async Task<bool> HasOneOrderAsync() =>
        (await Node.SucceedAsync($"curl -sf {Address}")).EndsWith(", 1 orders\n", StringComparison.Ordinal);

    private Task<string> ReadPublishedAsync(string file) =>
        File.ReadAllTextAsync(Path.Combine(AppHost, "aspire-output", file), TestContext.Current.CancellationToken);

    private void CreateService(string name)
    {
        string directory = Path.Combine(Application, name);
        Directory.CreateDirectory(Path.Combine(directory, "Properties"));
        File.WriteAllText(Path.Combine(directory, name + ".csproj"), ServiceProject);
        File.WriteAllText(Path.Combine(directory, "Properties", "launchSettings.json"), LaunchSettings);
        foreach (
            string source in Directory.GetFiles(Path.Combine(Tool.Root, "samples", "Applications", "Orders", "Orders." + name), "*.cs")
        )
        {
            File.Copy(source, Path.Combine(directory, Path.GetFileName(source)));
        }
    }

    private void CreateAppHost()
    {
        Directory.CreateDirectory(AppHost);
        File.WriteAllText(Path.Combine(AppHost, "Program.cs"), FirstProgram().Match(_page).Groups[1].Value);
        File.WriteAllText(
            Path.Combine(AppHost, "AppHost.csproj"),
            """
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net11.0</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <Nullable>enable</Nullable>
              </PropertyGroup>
            </Project>
            """
        );
    }

    // Runs commands in the AppHost project directory. A failing Aspire command prints the path of its log.
    private async Task RunAsync(string commands)
    {
        var environment = new Dictionary<string, string>(packages.ProjectVariables)
        {
            ["PATH"] = $"{Tools}:{Environment.GetEnvironmentVariable("PATH")}",
            ["SWARM_SOCKET"] = Socket,
            ["ASPIRE_HOME"] = Path.Combine(packages.Home, "aspire"),
            ["ASPIRE_CONTAINER_RUNTIME"] = "docker",
            ["ASPIRE_CLI_TELEMETRY_OPTOUT"] = "true",
            ["DOTNET_CLI_TELEMETRY_OPTOUT"] = "true",

            // Otherwise, every command checks for Aspire updates.
            ["features__updateNotificationsEnabled"] = "false",

            // MSBuild reads these properties from the environment.
            ["ContainerBaseImage"] = _base!.Image,
            ["RestoreAdditionalProjectSources"] = packages.Packages,
        };
        ToolResult result = await Tool.RunLongProgramAsync("bash", environment, "-ec", $"cd \"$0\"\n{commands}", AppHost);
        Assert.True(result.ExitCode == 0, $"{commands}\nexit code {result.ExitCode}\n{result.Output}\n{result.Error}\n{Node.Log}");
    }

    [GeneratedRegex(@"```sh\n(dotnet tool install [\s\S]*?)```")]
    private static partial Regex InstallCommands();

    [GeneratedRegex(@"```csharp\n([\s\S]*?)```")]
    private static partial Regex FirstProgram();

    [GeneratedRegex(@"image: (\S*redis:\S+)")]
    private static partial Regex CacheImage();
}
