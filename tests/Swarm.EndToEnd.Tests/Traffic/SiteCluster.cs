// SPDX-License-Identifier: Apache-2.0
using System.Net.WebSockets;
using Swarm.EndToEnd.Testing;

namespace Swarm.EndToEnd.Tests.Traffic;

/// <summary>
/// A site on three hosts, with swarmd's default addresses: the managers are on the first, <c>gateway</c> on the second, and
/// <c>backend</c> on the third. Its service <c>web</c> listens only on loopback.
/// </summary>
internal sealed class SiteCluster : IAsyncDisposable
{
    public const string Relayed = "pass through a manager";

    private readonly HostNetwork _network = new();
    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-site-").FullName;
    private readonly Dictionary<string, (int Host, string[] Flags)> _nodes = [];
    private readonly Dictionary<string, NodeProcess> _processes = [];
    private readonly List<IDisposable> _connections = [];
    private readonly HttpClient _http;

    public SiteCluster()
    {
        _network.AddHosts(3);
        _http = new HttpClient(_network.CreateHandler(Timeout.InfiniteTimeSpan)) { Timeout = TestLimits.Hang };
        Load = new GatewayLoad(new Uri("http://192.168.77.2"), _network.CreateHandler(Timeout.InfiniteTimeSpan));
    }

    public GatewayLoad Load { get; }

    public string[] Managers => [.. _nodes.Keys.Where(static name => name.StartsWith("manager", StringComparison.Ordinal))];

    /// <summary>Gets the nodes that run another build than this one, with its path.</summary>
    public Dictionary<string, string> Programs { get; } = [];

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public NodeProcess this[string name] => _processes[name];

    public async Task StartAsync(int managers)
    {
        Add("manager-1", 1);
        await WaitUntilAsync("the manager responds", async () => (await CtlAsync("node", "ls")).ExitCode == 0);
        (await CtlAsync("cluster", "update", "default", "--heartbeatperiod", "15s")).Succeeded();
        for (int i = 2; i <= managers; i++)
        {
            await JoinAsync($"manager-{i}", 1, "Manager", "--listen-remote-api", $"0.0.0.0:{4241 + i}");
        }

        await Task.WhenAll(AddGatewayAsync("gateway", 80), JoinAsync("backend", 3, "Worker", "--keep-tasks"));
        await PublishAsync("web", "/", replicas: 1);
    }

    public async Task AddGatewayAsync(string name, int port)
    {
        await JoinAsync(name, 2, "Worker", "--gateway", "--gateway-http", $"0.0.0.0:{port}", "--gateway-https", $"0.0.0.0:{port + 363}");
        (await CtlAsync("node", "update", name, "--label-add", "swarm.gateway=true")).Succeeded();
    }

    /// <summary>Publishes a running service, whose tasks therefore have no gateway labels.</summary>
    public async Task PublishAsync(string name, string path, int replicas)
    {
        string[] placement = ["--replicas", $"{replicas}", "--constraint", "node.hostname==backend"];
        (
            await CtlAsync([
                "service",
                "create",
                "--name",
                name,
                .. placement,
                "--wait",
                "--runtime",
                "process",
                "--command",
                Tool.Path("Swarm.Backend.Host"),
            ])
        ).Succeeded();
        (
            await CtlAsync(
                "service",
                "update",
                name,
                "--label-add",
                $"swarm.gateway.path={path}",
                "--label-add",
                "swarm.gateway.strip-path=true"
            )
        ).Succeeded();
        await WaitForTasksAsync(80, path, replicas);
    }

    public Task WaitForTasksAsync(int port, string path, int replicas)
    {
        HashSet<string> seen = [];
        return WaitUntilAsync($"the gateway reaches all tasks of {path}", async () =>
        {
            try
            {
                seen.Add(await GetAsync(port, path));
            }
            catch (HttpRequestException)
            {
                // It is starting.
            }

            return seen.Count >= replicas;
        });
    }

    public Task<string> GetAsync(int port, string path) => _http.GetStringAsync(new Uri($"http://192.168.77.2:{port}{path}"), Cancellation);

    public async Task JoinAsync(string name, int host, string role, params string[] flags)
    {
        string[] lines = (await CtlAsync("cluster", "inspect", "default")).Succeeded().Lines;
        string token = lines.Single(line => line.Contains($"{role}:", StringComparison.Ordinal)).Split(':', 2)[1].Trim();
        Add(name, host, ["--join-addr", "192.168.77.1:4242", "--join-token", token, .. flags]);
        await WaitForNodeAsync(name, role == "Manager" ? "REACHABLE" : "READY");
    }

    public Task WaitForNodeAsync(string name, string state) =>
        WaitUntilAsync($"{name} is {state}", async () =>
            (await CtlAsync("node", "ls")).Lines.Any(line =>
                line.Contains($" {name} ", StringComparison.Ordinal) && line.Contains($" {state}", StringComparison.Ordinal)
            )
        );

    public void Start(string name)
    {
        string[] common =
        [
            "-d",
            Path.Combine(_directory, name),
            "--hostname",
            name,
            "--listen-control-api",
            SocketOf(name),
            "--networks",
            "off",
        ];
        _processes[name] = NodeProcess.StartProgram(
            start => _network[_nodes[name].Host].Run(start),
            Programs.GetValueOrDefault(name) ?? Tool.Path("swarmd"),
            [],
            [.. common, "--executor", "process", "--process-user", Environment.UserName, .. _nodes[name].Flags]
        );
    }

    public Task<ToolResult> CtlAsync(params string[] arguments) => Swarmctl.RunAsync(SocketOf("manager-1"), arguments);

    public Task WaitUntilAsync(string what, Func<Task<bool>> condition) =>
        Eventually.TrueAsync(what, condition, () => Task.FromResult(Describe()));

    public string Describe() =>
        string.Join('\n', _processes.Select(static p => $"--- {p.Key}\n{string.Join('\n', p.Value.Output.Split('\n').TakeLast(15))}"));

    /// <summary>Makes the backend's host drop, or accept again, everything that is sent to its node's port.</summary>
    public async Task SetFirewallAsync(bool drops)
    {
        string[] rule = [drops ? "-A" : "-D", "INPUT", "-p", "tcp", "--dport", "4242", "-j", "DROP"];
        await using NodeProcess iptables = NodeProcess.StartProgram(start => _network[3].Run(start), "iptables", [], rule);
        string output = await iptables.WaitForExitAsync();
        Assert.True(iptables.ExitCode == 0, output);
    }

    /// <summary>Opens a WebSocket, and returns a check that it still works.</summary>
    public async Task<Func<Task>> OpenWebSocketAsync(int port = 80, string path = "")
    {
        var socket = new ClientWebSocket();
        lock (_connections)
        {
            _connections.Add(socket);
        }

        await socket.ConnectAsync(new Uri($"ws://192.168.77.2:{port}{path}/echo"), _http, Cancellation);
        return async () =>
        {
            byte[] echo = new byte[1];
            await socket.SendAsync(new byte[] { 7 }, WebSocketMessageType.Binary, endOfMessage: true, Cancellation);
            await socket.ReceiveAsync(echo, Cancellation).WaitAsync(TestLimits.Hang, Cancellation);
            Assert.Equal(7, echo[0]);
        };
    }

    /// <summary>Starts an endless download, and returns a check that it yields more than any buffers can hold.</summary>
    public async Task<Func<Task>> StartDownloadAsync()
    {
        Stream body = await _http.GetStreamAsync(new Uri("http://192.168.77.2/download"), Cancellation);
        _connections.Add(body);
        return () => body.ReadExactlyAsync(new byte[32 << 20], Cancellation).AsTask().WaitAsync(TestLimits.Hang, Cancellation);
    }

    public async ValueTask DisposeAsync()
    {
        await Load.DisposeAsync();
        _connections.ForEach(static connection => connection.Dispose());
        _http.Dispose();
        await Task.WhenAll(_processes.Values.Select(static process => process.KillAsync()));
        foreach (NodeProcess process in _processes.Values)
        {
            await process.DisposeAsync();
        }

        TaskProcess.KillAllUnder(_directory, "Swarm.Backend.Host");
        _network.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    private string SocketOf(string name) => Path.Combine(_directory, $"{name}.sock");

    private void Add(string name, int host, params string[] flags)
    {
        lock (_nodes)
        {
            _nodes[name] = (host, flags);
            Start(name);
        }
    }
}
