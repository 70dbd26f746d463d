// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests.Networks;

/// <summary>Runs the commands in docs/guides/networking.md on one node with a private engine.</summary>
public sealed class NetworkingDocumentTests : IAsyncLifetime
{
    private const string Document = "docs/guides/networking.md";
    private const string Address = "192.0.2.1";

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("swarm-doc-");
    private PrivateEngine? _engine;
    private NodeProcess? _node;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private string Socket => Path.Combine(_directory.FullName, "control.sock");

    public async ValueTask InitializeAsync()
    {
        _engine = await PrivateEngine.StartAsync(cancellationToken: Cancel);

        // A node needs an address that other machines could reach.
        await InNetworkAsync("ip", "link", "add", "eth0", "type", "veth", "peer", "name", "eth1");
        await InNetworkAsync("ip", "address", "add", Address + "/24", "dev", "eth0");
        await InNetworkAsync("ip", "link", "set", "eth0", "up");
        await InNetworkAsync("ip", "link", "set", "eth1", "up");
        string[] command = _engine.CommandInNetwork([
            Tool.Path("swarmd"),
            "--state-dir",
            Path.Combine(_directory.FullName, "node"),
            "--hostname",
            "node-1",
            "--engine-addr",
            _engine.Endpoint.OriginalString,
            "--listen-remote-api",
            Address + ":4242",
            "--listen-control-api",
            Socket,
        ]);
        _node = NodeProcess.StartProgram(command[0], [], command[1..]);
        await Eventually.TrueAsync(
            "the node is READY",
            async () => (await Swarmctl.RunAsync(Socket, "node", "ls")).Output.Contains(" READY ", StringComparison.Ordinal),
            () => Task.FromResult(_node.Output)
        );
    }

    public async ValueTask DisposeAsync()
    {
        if (_node is not null)
        {
            await _node.DisposeAsync();
        }

        if (_engine is not null)
        {
            await _engine.DisposeAsync();
        }

        _directory.Delete(recursive: true);
    }

    [Fact]
    public async Task Commands_InOrder_DoWhatThePageSays()
    {
        // These commands only work before any service publishes a port. Later commands then use the larger network.
        await RunAsync("Configure address pools");

        string created = await RunAsync("Create a network and connect services");
        Assert.Contains("web: 2/2 running, converged", created, StringComparison.Ordinal);
        Assert.Matches(@"Services +: db, web", created);

        Assert.Contains("container ", await RunAsync("Publish a port"), StringComparison.Ordinal);

        Assert.Matches(@"Name:\s+web\s+Address(?: 1)?:\s+10\.", await RunAsync("Attach a standalone container"));

        Assert.Contains("No problems found.", await RunAsync("Troubleshoot networking"), StringComparison.Ordinal);

        await RunAsync("Encryption, IPv6 and other network options");

        await RunAsync("Bridge, macvlan and ipvlan networks");
        ToolResult networks = (await Swarmctl.RunAsync(Socket, "network", "ls")).Succeeded();
        Assert.Equal(
            ["bridge", "host", "ingress", "inner", "lan", "secret", "shop", "six", "wide"],
            networks.Rows.Select(static r => r[1]).Order(StringComparer.Ordinal)
        );
    }

    private async Task InNetworkAsync(params string[] command)
    {
        CommandResult result = await _engine!.InNetworkAsync(Cancel, command);
        Assert.True(result.ExitCode == 0, result.Error);
    }

    // Test engines contain only one image. New ports and networks take a moment to come up, so these commands are retried.
    private async Task<string> RunAsync(string heading)
    {
        string commands = string.Join('\n', DocumentedShell.Blocks(Document, heading))
            .Replace("nginx:alpine", PrivateEngine.Image + " --args web", StringComparison.Ordinal)
            .Replace("postgres:17", PrivateEngine.Image, StringComparison.Ordinal)
            .Replace("busybox", PrivateEngine.Image, StringComparison.Ordinal);
        string script = $$"""
            set -e
            again() { for _ in $(seq {{TestLimits.HangSeconds}}); do command "$@" && return; sleep 1; done; return 1; }
            swarmctl() { '{{Tool.Path("swarmctl")}}' "$@"; }
            curl() { again curl -sf "$@"; }
            docker() { again docker "$@"; }
            {{commands}}
            """;
        var environment = new Dictionary<string, string> { ["SWARM_SOCKET"] = Socket, ["DOCKER_HOST"] = _engine!.Endpoint.OriginalString };
        string[] command = _engine.CommandInNetwork("bash", "-c", script);
        ToolResult result = await Tool.RunLongProgramAsync(command[0], environment, command[1..]);
        Assert.True(result.ExitCode == 0, $"{heading}:\n{result.Output}\n{result.Error}\n{_node!.Output}");
        return result.Output;
    }
}
