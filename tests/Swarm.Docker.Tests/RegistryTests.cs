// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests;

/// <summary>Runs services with images from a private registry, using a real manager, engine, registry and swarmctl.</summary>
public sealed class RegistryTests : IAsyncLifetime
{
    private const int Port = 5002;

    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-registry-").FullName;
    private PrivateEngine? _engine;
    private BadInputRegistry? _registry;
    private NodeProcess? _node;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private string Socket => Path.Combine(_directory, "control.sock");

    public async ValueTask InitializeAsync()
    {
        _engine = await PrivateEngine.StartAsync(cancellationToken: Cancel);
        _registry = await BadInputRegistry.StartAsync(_engine, Port, locked: true);
        string login = Convert.ToBase64String(Encoding.UTF8.GetBytes($"{BadInputRegistry.User}:{BadInputRegistry.Password}"));
        await File.WriteAllTextAsync(
            Path.Combine(_directory, "config.json"),
            $$"""{"auths": {"{{_registry.Address}}": {"auth": "{{login}}"} } }""",
            Cancel
        );
        _node = NodeProcess.Start(
            "--state-dir",
            Path.Combine(_directory, "node"),
            "--hostname",
            "node-1",
            "--engine-addr",
            _engine.Endpoint.OriginalString,
            "--listen-remote-api",
            $"127.0.0.1:{ProcessCluster.FreePort()}",
            "--listen-control-api",
            Socket
        );
        await UntilAsync("node ls", " READY ");
    }

    public async ValueTask DisposeAsync()
    {
        if (_node is not null)
        {
            await _node.DisposeAsync();
        }

        if (_registry is not null)
        {
            await _registry.DisposeAsync();
        }

        if (_engine is not null)
        {
            await _engine.DisposeAsync();
        }

        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    public async Task Service_WithRegistryAuth_HasTheDigest_AndAMissingImageDoesNotStopIt()
    {
        // This uses Docker's arguments. The update below uses the flag from SwarmKit's CLI.
        ToolResult created = await RunAsync("service", "create", "--name", "api", "--with-registry-auth", _registry!.Address + "/app:1");
        Assert.True(created.ExitCode == 0 && created.Error.Length == 0, created.Error);
        string running = await UntilAsync("service inspect api", " 1/1");
        Assert.Contains($"{_registry.Address}/app:1@sha256:", running, StringComparison.Ordinal);

        ToolResult updated = await RunAsync(
            "service",
            "update",
            "api",
            "--image",
            _registry.Address + "/app:missing",
            "--with-registry-auth"
        );
        Assert.Contains("has no image", updated.Error, StringComparison.Ordinal);
        string paused = await UntilAsync("service inspect api", "PAUSED");

        Assert.Contains(" 1/1", paused, StringComparison.Ordinal);
    }

    // The registry is in the engine's network namespace.
    private Task<ToolResult> RunAsync(params string[] arguments)
    {
        string[] command = _engine!.CommandInNetwork([Tool.Path("swarmctl"), .. arguments]);
        var environment = new Dictionary<string, string> { ["SWARM_SOCKET"] = Socket, ["DOCKER_CONFIG"] = _directory };
        return Tool.RunLongProgramAsync(command[0], environment, command[1..]);
    }

    private async Task<string> UntilAsync(string command, string text)
    {
        string output = "";
        await Eventually.TrueAsync(
            $"'{command}' prints '{text}'",
            async () => (output = (await Swarmctl.RunAsync(Socket, command.Split(' '))).Output).Contains(text, StringComparison.Ordinal),
            () => Task.FromResult($"{output}\n{_node!.Output}")
        );
        return output;
    }
}
