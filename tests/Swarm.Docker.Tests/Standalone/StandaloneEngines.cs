// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests.Standalone;

/// <summary>
/// Two private engines, node-1 and node-2, behind <c>swarmd --standalone</c>. Shared by all test classes in the collection.
/// </summary>
[CollectionDefinition(Name)]
public sealed class StandaloneEngines : IAsyncLifetime, ICollectionFixture<StandaloneEngines>
{
    public const string Name = "standalone engines";

    private NodeProcess? _swarmd;

    public PrivateEngine[] Engines { get; private set; } = [];

    /// <summary>Gets a directory for test files.</summary>
    public string Directory { get; } = System.IO.Directory.CreateTempSubdirectory("swarm-standalone-").FullName;

    /// <summary>Gets the path of swarmd's socket.</summary>
    public string SocketPath => Path.Combine(Directory, "docker.sock");

    /// <summary>Gets swarmd's output.</summary>
    public string Output => _swarmd?.Output ?? "";

    /// <summary>Gets the environment variables for the Docker CLI.</summary>
    public Dictionary<string, string> Environment => new() { ["DOCKER_HOST"] = $"unix://{SocketPath}" };

    /// <summary>Runs a shell command that uses this machine's Docker CLI.</summary>
    public Task<ToolResult> RunAsync(string command) => Tool.RunProgramAsync("bash", Environment, "-c", command);

    /// <summary>Runs a shell command that must succeed, and returns its output without the trailing newline.</summary>
    public async Task<string> SucceedAsync(string command) => (await RunAsync(command)).Succeeded().Output.TrimEnd('\n');

    /// <summary>Waits until a shell command succeeds.</summary>
    public Task WaitAsync(string command) =>
        Eventually.TrueAsync(
            command,
            async () => (await RunAsync(command)).ExitCode == 0,
            async () => $"{(await RunAsync("docker info")).Output}\n{Output}"
        );

    public async ValueTask InitializeAsync()
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;

        // An engine waits 15 s for the plugin of a node that another test has killed, which is longer than swarmd waits for the engine.
        Engines = await Task.WhenAll(
            PrivateEngine.StartAsync(new() { Name = "node-1", HasPrivateRunDirectory = true }, cancel),
            PrivateEngine.StartAsync(new() { Name = "node-2", HasPrivateRunDirectory = true }, cancel)
        );
        string engines = string.Join(',', Engines.Select(static e => e.Endpoint.OriginalString));
        _swarmd = NodeProcess.Start("--standalone", "-H", engines, "--docker-api", $"unix://{SocketPath}");
        await WaitAsync("[ $(docker info | grep -c Healthy) = 2 ]");
    }

    public async ValueTask DisposeAsync()
    {
        if (_swarmd is not null)
        {
            await _swarmd.DisposeAsync();
        }

        foreach (PrivateEngine engine in Engines)
        {
            await engine.DisposeAsync();
        }

        System.IO.Directory.Delete(Directory, recursive: true);
    }
}
