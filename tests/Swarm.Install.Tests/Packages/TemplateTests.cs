// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Packages.Tests;

/// <summary>Tests the <c>dotnet new</c> templates the way a developer uses them, with this repository's packages.</summary>
[Collection(PackedPackages.Name)]
[Level(TestLevel.Smoke)]
public sealed class TemplateTests(PackedPackages packages)
{
    // This name isn't a valid C# identifier, so it has to become my_shop.
    private const string Name = "my-shop";

    [Fact]
    public async Task SwarmApp_NewApplication_PassesItsTestsAndRunsItsWork()
    {
        string app = await packages.CreateApplicationAsync(Name);

        ToolResult tests = await packages.RunAsync(
            "cd \"$0\" && dotnet build -p:TreatWarningsAsErrors=true && dotnet test --no-build",
            app
        );
        Assert.Contains("succeeded: 3", tests.Output, StringComparison.Ordinal);

        string url = $"http://127.0.0.1:{TestPorts.Take()}/";
        string program = Path.Combine(app, Name, "bin", "Debug", "net11.0", Name);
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
            async () => (await PackedPackages.GetAsync(http, url)).Split("of greeter is Running").Length == 4,
            state: () => Task.FromResult(node.Output)
        );

        await Eventually.TrueAsync("the host is ready", async () => await PackedPackages.GetAsync(http, $"{url}health/ready") == "ready\n");
        Assert.Contains(
            "image: my-shop:1.0.0",
            await File.ReadAllTextAsync(Path.Combine(app, "kubernetes.yaml"), TestContext.Current.CancellationToken),
            StringComparison.Ordinal
        );
        Assert.Matches(
            "^Swarm__Secret=[0-9a-f]{32}$",
            await File.ReadAllTextAsync(Path.Combine(app, "secret.env"), TestContext.Current.CancellationToken)
        );
        Assert.Equal(0, await node.StopAsync());
    }
}
