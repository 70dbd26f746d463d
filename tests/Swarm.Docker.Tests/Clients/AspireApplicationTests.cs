// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;
using Swarm.EndToEnd.Testing;

namespace Swarm.DockerClients.Tests;

/// <summary>
/// Deploys the Orders sample (a web front end, a worker and a cache) to two machines. The .NET SDK builds the images, and no registry is
/// involved.
/// </summary>
public sealed partial class AspireApplicationTests : IAsyncLifetime
{
    private const string Address = "http://10.99.0.1:8080/";

    private ApiCluster? _cluster;
    private BaseImageRegistry? _base;

    private ApiNode Node => _cluster![1];

    private string Socket => Path.Combine(_cluster!.Directory, Node.Name + ".control");

    public async ValueTask InitializeAsync()
    {
        _base = await BaseImageRegistry.StartAsync();
        _cluster = await ApiCluster.StartAsync(2);
        string[] engines = [_cluster[1].Engine.Endpoint.OriginalString, _cluster[2].Engine.Endpoint.OriginalString];
        (await Tool.RunLongProgramAsync(Path.Combine(Tool.Root, "eng", "labs", "images.sh"), null, engines)).Succeeded();

        // The nodes cannot reach this image's registry.
        await RunAsync("publish", "1");
        string file = await File.ReadAllTextAsync(Path.Combine(_cluster.Directory, "compose.yaml"), TestContext.Current.CancellationToken);
        string cache = CacheImage().Match(file).Groups[1].Value;
        foreach (string engine in engines)
        {
            await Node.SucceedAsync($"docker tag redis:latest {cache}", ("DOCKER_HOST", engine));
        }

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
    public async Task Application_DeployedAgainWithAnotherPage_LosesNoRequestAndKeepsTheWorker()
    {
        await RunAsync("deploy", "1");
        await Node.SucceedAsync($"curl -sf -d apple {Address} && curl -sf -d pear {Address}");
        await Eventually.TrueAsync(
            "the worker has processed the orders",
            async () => await Node.SucceedAsync($"curl -sf {Address}") == "version 1, 2 orders\n",
            async () => (await Swarmctl.RunAsync(Socket, "service", "logs", "orders_worker")).Output + Node.Log
        );
        string worker = await GetTasksAsync("orders_worker");

        string end = Path.Combine(_cluster!.Directory, "end");
        Task<string> requests = Node.SucceedAsync(
            $"while [ ! -e {end} ]; do curl -sS --fail --max-time 30 -o /dev/null {Address} 2>&1 && echo ok; done"
        );
        await RunAsync("deploy", "2");
        await File.WriteAllTextAsync(end, "", TestContext.Current.CancellationToken);

        Assert.Equal(["ok"], (await requests).Split('\n', StringSplitOptions.RemoveEmptyEntries).Distinct());
        Assert.Equal("version 2, 2 orders\n", await Node.SucceedAsync($"curl -sf {Address}"));
        Assert.Equal(worker, await GetTasksAsync("orders_worker"));
    }

    private async Task<string> GetTasksAsync(string service) =>
        (await Swarmctl.RunAsync(Socket, "service", "ps", service, "--quiet")).Succeeded().Output;

    // Runs the application the way the Aspire CLI does.
    private async Task RunAsync(string step, string version)
    {
        var environment = new Dictionary<string, string>
        {
            ["SWARM_SOCKET"] = Socket,
            ["ASPIRE_CONTAINER_RUNTIME"] = "docker",

            // MSBuild reads these properties from the environment.
            ["AppVersion"] = version,
            ["ContainerBaseImage"] = _base!.Image,
            ["SelfContained"] = "true",
        };
        ToolResult result = await Tool.RunLongProgramAsync(
            Tool.Path("Orders.AppHost"),
            environment,
            "--operation",
            "publish",
            "--step",
            step,
            "--output-path",
            _cluster!.Directory,
            "--clear-cache",
            "true",
            "--Parameters:cache-password",
            "secret"
        );
        bool isSuccessful = result.ExitCode == 0 && !result.Output.Contains("Pipeline execution failed", StringComparison.Ordinal);
        Assert.True(isSuccessful, result.Output + result.Error + Node.Log);
    }

    [GeneratedRegex(@"image: (\S*redis:\S+)")]
    private static partial Regex CacheImage();
}
