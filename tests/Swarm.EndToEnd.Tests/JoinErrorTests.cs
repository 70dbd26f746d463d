// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;

namespace Swarm.EndToEnd.Tests;

/// <summary>Tests nodes that cannot join or start. They must print one line, return an exit code and leave no files behind.</summary>
public sealed class JoinErrorTests(ManagerOnlyCluster fixture) : IClassFixture<ManagerOnlyCluster>
{
    private readonly ProcessCluster _cluster = fixture.Cluster;

    [Fact]
    public Task NoToken_SaysHowToGetOne() => RejectedAsync(["--join-addr", _cluster.Address], "join token", "swarmctl cluster inspect");

    [Fact]
    public Task TokenWithoutAddress_SaysThatTheAddressIsMissing() => RejectedAsync(["--join-token", _cluster.WorkerToken], "--join-addr");

    [Fact]
    public Task WrongSecret_IsRejected() =>
        RejectedAsync(["--join-addr", _cluster.Address, "--join-token", Flip(_cluster.WorkerToken)], "token");

    [Fact]
    public Task TruncatedToken_IsRejectedBeforeAnythingIsDialed() =>
        RejectedAsync(
            ["--join-addr", "127.0.0.1:1", "--join-token", _cluster.WorkerToken[..^7]],
            "token",
            "too short",
            "swarmctl cluster inspect"
        );

    [Fact]
    public Task NotAToken_IsRejected() =>
        RejectedAsync(
            ["--join-addr", _cluster.Address, "--join-token", "let-me-in"],
            "not a join token",
            "SWMTKN-",
            "swarmctl cluster inspect"
        );

    [Fact]
    public async Task TokenOfAnotherCluster_IsRejectedByTheDigestOfItsRoot()
    {
        await using ProcessCluster other = await ProcessCluster.StartAsync(workers: 0);

        await RejectedAsync(
            ["--join-addr", _cluster.Address, "--join-token", other.WorkerToken],
            "token",
            "does not belong to this cluster",
            "digest",
            "check the address"
        );
    }

    [Fact]
    public async Task ManagerUnreachable_WaitsAndSaysWhichAddress()
    {
        string address = $"127.0.0.1:{ProcessCluster.FreePort()}";
        string state = Path.Combine(_cluster.Directory, "waiting");
        await using NodeProcess node = NodeProcess.Start(
            "-d",
            state,
            "--executor",
            "process",
            "--join-addr",
            address,
            "--join-token",
            _cluster.WorkerToken
        );

        await Eventually.TrueAsync("the node names the address", () =>
            Task.FromResult(node.Output.Contains($"cannot connect to {address}", StringComparison.Ordinal))
        );

        Assert.Equal(0, await node.StopAsync());
    }

    [Fact]
    public async Task StateOfAnotherCluster_IsNotOverwritten()
    {
        await using ProcessCluster other = await ProcessCluster.StartAsync(workers: 1);
        string state = other.StateOf("node-2");
        await other.StopAndKeepFilesAsync();
        string before = await File.ReadAllTextAsync(Path.Combine(state, "certificates", "swarm-node.crt"));

        await using NodeProcess node = NodeProcess.Start(
            "-d",
            state,
            "--executor",
            "process",
            "--join-addr",
            _cluster.Address,
            "--join-token",
            _cluster.WorkerToken
        );
        string output = await node.WaitForExitAsync();

        AssertOneError(node, output, state, "a different cluster");
        Assert.Equal(before, await File.ReadAllTextAsync(Path.Combine(state, "certificates", "swarm-node.crt")));
    }

    [Fact]
    public async Task StateDirectoryNotWritable_SaysWhich()
    {
        string file = Path.Combine(_cluster.Directory, "a-file");
        await File.WriteAllTextAsync(file, "");
        string state = Path.Combine(file, "state");

        await using NodeProcess node = NodeProcess.Start("-d", state, "--executor", "process");

        AssertOneError(node, await node.WaitForExitAsync(), state);
    }

    [Fact]
    public async Task StateDirectoryInUse_SaysSo()
    {
        await using NodeProcess node = NodeProcess.Start("-d", _cluster.StateOf("node-1"), "--executor", "process");

        AssertOneError(node, await node.WaitForExitAsync(), "in use", _cluster.StateOf("node-1"));
    }

    [Fact]
    public async Task PortInUse_SaysWhichAndLeavesNoState()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        string address = listener.LocalEndpoint.ToString()!;

        await RejectedAsync(
            ["--listen-remote-api", address, "--listen-control-api", Path.Combine(_cluster.Directory, "x.sock")],
            address,
            "in use"
        );
    }

    [Fact]
    public Task SocketInUse_SaysWhich() =>
        RejectedAsync(
            ["--listen-remote-api", $"127.0.0.1:{ProcessCluster.FreePort()}", "--listen-control-api", _cluster.Socket],
            _cluster.Socket,
            "in use"
        );

    [Fact]
    public Task SocketPathTooLong_SaysTheLimit() =>
        RejectedAsync(
            [
                "--listen-remote-api",
                $"127.0.0.1:{ProcessCluster.FreePort()}",
                "--listen-control-api",
                Path.Combine(_cluster.Directory, new string('s', 120)),
            ],
            "107"
        );

    [Fact]
    public async Task NoEngine_StartsAndSaysHowToRunProcesses()
    {
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 0);
        string engine = Path.Combine(cluster.Directory, "no-engine.sock");
        await using NodeProcess node = NodeProcess.StartProgram(
            Tool.Path("swarmd"),
            [KeyValuePair.Create("DOCKER_HOST", $"unix://{engine}")],
            "-d",
            Path.Combine(cluster.Directory, "engineless"),
            "--join-addr",
            cluster.Address,
            "--join-token",
            cluster.WorkerToken,
            "--hostname",
            "engineless"
        );

        await cluster.WaitUntilAsync("swarmd prints what to do without an engine", () =>
            Task.FromResult(
                Regex.IsMatch(node.Output, $"Warning: no Docker Engine is responding at unix://{engine}\\. .*--executor process")
            )
        );
        await cluster.WaitUntilAsync("the node still joined", async () =>
            (await cluster.CtlAsync("node", "ls")).Output.Contains("engineless", StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task UnknownExecutor_NamesTheKnownOnes()
    {
        await using NodeProcess node = NodeProcess.Start("-d", Path.Combine(_cluster.Directory, "none"), "--executor", "steam");

        AssertOneError(node, await node.WaitForExitAsync(), "steam", "process");
    }

    [Fact]
    public async Task Worker_HasNoControlSocket_AndAdmitsNoNode()
    {
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 0);
        string socket = Path.Combine(cluster.Directory, "worker.sock");
        int port = ProcessCluster.FreePort();
        cluster.Start(
            "node-2",
            "--join-addr",
            cluster.Address,
            "--join-token",
            cluster.WorkerToken,
            "--listen-control-api",
            socket,
            "--listen-remote-api",
            $"127.0.0.1:{port}"
        );
        await cluster.WaitForNodesAsync(2);

        Assert.False(File.Exists(socket));
        NodeProcess misled = cluster.Start("node-3", "--join-addr", $"127.0.0.1:{port}", "--join-token", cluster.WorkerToken);
        await cluster.WaitUntilAsync("the joining node is told", () =>
            Task.FromResult(misled.Output.Contains("not a worker's", StringComparison.Ordinal))
        );
    }

    private static string Flip(string token) => token[..^1] + (token[^1] == 'a' ? 'b' : 'a');

    private static void AssertOneError(NodeProcess node, string output, params string[] words)
    {
        Assert.NotEqual(0, node.ExitCode);
        string line = Assert.Single(output.Split('\n'), l => l.StartsWith("Error: ", StringComparison.Ordinal));
        Assert.All(words, w => Assert.Contains(w, line, StringComparison.OrdinalIgnoreCase));
        Assert.DoesNotContain("   at ", output, StringComparison.Ordinal);
    }

    private async Task RejectedAsync(string[] args, params string[] words)
    {
        string state = Path.Combine(_cluster.Directory, "refused");
        await using NodeProcess node = NodeProcess.Start(["-d", state, "--hostname", "refused", "--executor", "process", .. args]);
        string output = await node.WaitForExitAsync();

        AssertOneError(node, output, words);
        string certificates = Path.Combine(state, "certificates");
        Assert.Empty(Directory.Exists(certificates) ? Directory.GetFileSystemEntries(certificates) : []);

        // The manager must not have registered the node either.
        string[] known = Assert.Single((await _cluster.CtlAsync("node", "ls")).Succeeded().Rows);
        Assert.Contains("node-1", known);
    }
}
