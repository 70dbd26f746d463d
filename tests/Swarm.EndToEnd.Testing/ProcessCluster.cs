// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;

namespace Swarm.EndToEnd.Testing;

/// <summary>A test cluster whose manager and workers run as separate processes and keep their state in a temporary directory.</summary>
public sealed class ProcessCluster : IAsyncDisposable
{
    // Run tasks as the current user, because other users can't access the temporary directory.
    private static readonly string[] Processes = ["--executor", "process", "--process-user", Environment.UserName];
    private readonly List<NodeProcess> _nodes = [];
    private readonly Func<string, string[]> _executor;
    private readonly Func<string, IReadOnlyDictionary<string, string>> _environment;

    private ProcessCluster(Func<string, string[]>? executor, Func<string, IReadOnlyDictionary<string, string>>? environment)
    {
        _executor = executor ?? (_ => Processes);
        _environment = environment ?? (_ => new Dictionary<string, string>());
        Directory = System.IO.Directory.CreateTempSubdirectory("swarm-e2e-").FullName;
        Address = $"127.0.0.1:{FreePort()}";
        Socket = System.IO.Path.Combine(Directory, "node-1", "swarm.sock");
    }

    public string Directory { get; }

    public string Address { get; }

    public string Socket { get; }

    public NodeProcess ManagerProcess { get; private set; } = null!;

    public string WorkerToken { get; private set; } = "";

    public string ManagerToken { get; private set; } = "";

    public static int FreePort() => TestPorts.Take();

    public static int FreePortRange(int count) => TestPorts.TakeConsecutive(count);

    /// <summary>Starts a manager and workers, and waits until all nodes are READY.</summary>
    /// <param name="workers">The number of workers. They are numbered from node-2, as the manager is node-1.</param>
    /// <param name="executor">Maps a node name to the arguments that select its executor. Defaults to the process executor.</param>
    /// <param name="environment">Optionally maps a node name to additional environment variables.</param>
    /// <param name="heartbeatPeriod">The node heartbeat period. Defaults to <see cref="Heartbeats.LongPeriod"/>.</param>
    public static async Task<ProcessCluster> StartAsync(
        int workers,
        Func<string, string[]>? executor = null,
        Func<string, IReadOnlyDictionary<string, string>>? environment = null,
        TimeSpan? heartbeatPeriod = null
    )
    {
        var cluster = new ProcessCluster(executor, environment);
        try
        {
            cluster.StartManager();
            await cluster.WaitUntilAsync("the manager responds", async () =>
                (await cluster.CtlAsync("cluster", "inspect", "default")).ExitCode == 0
            );
            await cluster.ReadTokenAsync();
            await using (var client = new SwarmClient(cluster.Socket))
            {
                await client.SetHeartbeatPeriodAsync(heartbeatPeriod ?? Heartbeats.LongPeriod);
            }

            for (int i = 0; i < workers; i++)
            {
                cluster.StartWorker($"node-{i + 2}");
            }

            await cluster.WaitForNodesAsync(workers + 1);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    public string StateOf(string node) => System.IO.Path.Combine(Directory, node);

    public NodeProcess StartManager() => ManagerProcess = Start("node-1", "--listen-control-api", Socket, "--listen-remote-api", Address);

    public NodeProcess StartWorker(string name, string? token = null) =>
        Start(name, "--join-addr", Address, "--join-token", token ?? WorkerToken);

    public NodeProcess Start(string name, params string[] args)
    {
        NodeProcess node = NodeProcess.StartProgram(
            Tool.Path("swarmd"),
            _environment(name),
            ["-d", StateOf(name), "--hostname", name, .. _executor(name), .. args]
        );
        _nodes.Add(node);
        return node;
    }

    public Task<ToolResult> CtlAsync(params string[] args) => Swarmctl.RunAsync(Socket, args);

    public async Task ReadTokenAsync()
    {
        ToolResult cluster = (await CtlAsync("cluster", "inspect", "default")).Succeeded();
        WorkerToken = Token("Worker:");
        ManagerToken = Token("Manager:");

        string Token(string label) => cluster.Lines.Single(l => l.Contains(label, StringComparison.Ordinal)).Split(':', 2)[1].Trim();
    }

    public Task WaitUntilAsync(string what, Func<Task<bool>> condition) => Eventually.TrueAsync(what, condition, StateAsync);

    /// <summary>
    /// Waits until the specified number of nodes are READY and have reported their names, which a slow executor can delay.
    /// </summary>
    public Task WaitForNodesAsync(int nodes) =>
        WaitUntilAsync($"{nodes} nodes are READY", async () =>
            (await CtlAsync("node", "ls")).Rows.Count(r => r.Contains("READY") && r[1] != "ACCEPTED") == nodes
        );

    public Task WaitForReplicasAsync(string service, string replicas) =>
        WaitUntilAsync($"service {service} shows {replicas}", async () =>
            (await CtlAsync("service", "ls")).Rows.Any(r => r[1] == service && r[3] == replicas)
        );

    /// <summary>Gets the ID, name (service.slot) and node of each task in a service whose desired and actual states are RUNNING.</summary>
    public async Task<List<(string Id, string Name, string Node)>> RunningAsync(string service) =>
        [
            .. (await CtlAsync("task", "ls"))
                .Rows.Where(r =>
                    r.Length > 5 && r[1].StartsWith(service + ".", StringComparison.Ordinal) && r[2] == "RUNNING" && r[3] == "RUNNING"
                )
                .Select(r => (r[0], r[1], r.First(c => c.StartsWith("node-", StringComparison.Ordinal)))),
        ];

    public Task<ToolResult> CreateSleeperAsync(string name, int replicas, params string[] more) =>
        CtlAsync([
            "service",
            "create",
            "--name",
            name,
            "--runtime",
            "process",
            "--command",
            "/bin/sleep",
            "--args",
            "100000",
            "--replicas",
            $"{replicas}",
            .. more,
        ]);

    public async ValueTask DisposeAsync()
    {
        await StopAndKeepFilesAsync();
        TaskProcess.KillAllUnder(Directory);
        if (System.IO.Directory.Exists(Directory))
        {
            System.IO.Directory.Delete(Directory, recursive: true);
        }
    }

    /// <summary>Stops all nodes and keeps their files.</summary>
    public async Task StopAndKeepFilesAsync()
    {
        foreach (NodeProcess node in _nodes.AsEnumerable().Reverse())
        {
            await node.DisposeAsync();
        }

        _nodes.Clear();
    }

    private async Task<string> StateAsync()
    {
        ToolResult nodes = await CtlAsync("node", "ls");
        ToolResult tasks = await CtlAsync("task", "ls", "--all");
        IEnumerable<string> outputs = _nodes.Select(
            (n, i) => $"--- swarmd {i + 1}\n{string.Join('\n', n.Output.Split('\n').TakeLast(25))}"
        );
        return $"{nodes.Output}{nodes.Error}\n{tasks.Output}{tasks.Error}\n{string.Join('\n', outputs)}";
    }
}
