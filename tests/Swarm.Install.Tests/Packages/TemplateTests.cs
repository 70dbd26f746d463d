// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Packages.Tests;

/// <summary>Tests the templates for <c>dotnet new</c> as a developer uses them, with the packages of this repository.</summary>
[Collection(PackedPackages.Name)]
[Level(TestLevel.Smoke)]
public sealed class TemplateTests(PackedPackages packages)
{
    // In C#, this name needs another form: my_shop.
    private const string Name = "my-shop";

    [Fact]
    public async Task SwarmApp_NewApplication_PassesItsTestsAndRunsItsWork()
    {
        string app = Path.Combine(packages.Home, Name);
        await RunAsync("dotnet new install \"$0\"", packages.PathOf("Swarm.Templates"));
        await RunAsync("mkdir \"$0\" && cd \"$0\" && dotnet new swarm-app", app);

        ToolResult tests = await RunAsync("cd \"$0\" && dotnet build -p:TreatWarningsAsErrors=true && dotnet test --no-build", app);
        Assert.Contains("succeeded: 3", tests.Output, StringComparison.Ordinal);

        string url = $"http://127.0.0.1:{TestPorts.Take()}/";
        string program = Path.Combine(app, Name, "bin", "Debug", "net10.0", Name);
        await using NodeProcess node = NodeProcess.StartProgram(
            program,
            [],
            "--urls",
            url,
            "--Swarm:StateDirectory",
            Path.Combine(packages.Home, "node")
        );
        using var http = new HttpClient { Timeout = TestLimits.Hang };
        await Eventually.TrueAsync(
            "three copies run",
            async () => (await GetAsync(http, url)).Split("of greeter is Running").Length == 4,
            state: () => Task.FromResult(node.Output)
        );

        Assert.Equal(0, await node.StopAsync());
    }

    private static async Task<string> GetAsync(HttpClient http, string url)
    {
        try
        {
            return await http.GetStringAsync(new Uri(url));
        }
        catch (HttpRequestException e)
        {
            return e.Message;
        }
    }

    // Runs a command with its own templates and its own NuGet packages, so nothing remains on this machine.
    private async Task<ToolResult> RunAsync(string command, string argument)
    {
        var environment = new Dictionary<string, string>(packages.ProjectVariables)
        {
            ["DOTNET_CLI_HOME"] = Path.Combine(packages.Home, "dotnet"),
            ["DOTNET_SKIP_FIRST_TIME_EXPERIENCE"] = "1",
            ["DOTNET_GENERATE_ASPNET_CERTIFICATE"] = "false",
            ["DOTNET_NOLOGO"] = "1",
            ["RestoreSources"] = packages.Packages,
        };
        return (await Tool.RunLongProgramAsync("bash", environment, "-c", command, argument)).Succeeded();
    }
}
