// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Rpc;

namespace Swarm.Managers.Tests;

/// <summary>
/// Manager and worker processes, each on its own simulated machine. Tests use the control sockets, which are files and so keep working
/// during network faults.
/// </summary>
internal sealed class ManagerProcesses : IAsyncDisposable
{
    // The timeout for one call. Calls are retried, because a busy machine can also delay elections.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);
    private readonly MachineNetwork _network;
    private readonly NodeProcess?[] _processes;
    private readonly NodeProgram[] _programs;
    private readonly IRpcConnection[] _connections;
    private readonly Queue<NodeProcess> _ended = new();
    private string _token = "";

    private ManagerProcesses(MachineNetwork network, int count, int workers, NodeProgram program)
    {
        _network = network;
        Count = count;
        _processes = new NodeProcess?[count + workers];
        _programs = [.. Enumerable.Repeat(program, count + workers)];
        _connections =
        [
            .. Enumerable
                .Range(0, count)
                .Select(i => new GrpcConnector(RpcTrust.Unverified).Connect(RpcAddress.FromSocketPath(Socket(i)), SwarmRoleNames.Manager)),
        ];
    }

    /// <summary>The number of managers. Workers are numbered after them.</summary>
    public int Count { get; }

    public MachineNetwork Network => _network;

    /// <summary>The directory with the state of all nodes.</summary>
    public string Root { get; } = Directory.CreateTempSubdirectory("swarm-managers-").FullName;

    /// <summary>Starts managers and workers, and waits until all managers can reach each other.</summary>
    /// <param name="count">The number of managers.</param>
    /// <param name="workers">The number of workers.</param>
    /// <param name="program">The program that the nodes run. Defaults to swarmd from the latest build.</param>
    public static async Task<ManagerProcesses> StartAsync(int count, int workers = 0, NodeProgram? program = null)
    {
        MachineNetwork network = await MachineNetwork.CreateAsync(count + workers);
        var managers = new ManagerProcesses(network, count, workers, program ?? NodeProgram.Current);
        try
        {
            managers.Start(0);
            JoinTokens? tokens = null;
            await managers.WaitUntilAsync("the first manager responds", async () =>
            {
                ListClustersResponse answer = await managers.Control(0).ListClustersAsync(new ListClustersRequest(), deadline: Soon());
                tokens = answer.Clusters.SingleOrDefault()?.RootCa?.JoinTokens;
                return tokens is not null;
            });
            managers._token = tokens!.Manager;
            for (int i = 1; i < count; i++)
            {
                managers.Start(i, "--join-addr", RemoteApi(0), "--join-token", managers._token);
                await managers.WaitUntilServingAsync(i);
            }

            await managers.WaitUntilReachableAsync();
            for (int i = count; i < count + workers; i++)
            {
                managers.Start(i, "--join-addr", RemoteApi(0), "--join-token", tokens.Worker);
            }

            return managers;
        }
        catch
        {
            await managers.DisposeAsync();
            throw;
        }
    }

    /// <summary>Returns a client for one manager's control API.</summary>
    public Control.ControlClient Control(int manager) => new(_connections[manager].Invoker);

    public string StateDirectory(int manager) => Path.Combine(Root, $"manager-{manager + 1}");

    // Other users can't access the temporary directory, so tasks run as the current user.
    public void Start(int manager, params string[] more) =>
        _processes[manager] = NodeProcess.StartProgram(
            "nsenter",
            [],
            [
                .. _network.On(manager),
                _programs[manager].Path,
                "-d",
                StateDirectory(manager),
                "--hostname",
                $"manager-{manager + 1}",
                "--executor",
                "process",
                "--process-user",
                Environment.UserName,
                "--listen-control-api",
                Socket(manager),
                "--listen-remote-api",
                RemoteApi(manager),
                .. _programs[manager].Arguments,
                .. more,
            ]
        );

    /// <summary>Deletes a manager's state directory, and starts it with the options it needs to rejoin.</summary>
    public void StartWithoutState(int manager)
    {
        Directory.Delete(StateDirectory(manager), recursive: true);
        Start(
            manager,
            "--no-new-cluster",
            "--join-addr",
            string.Join(',', Enumerable.Range(0, Count).Select(RemoteApi)),
            "--join-token",
            _token
        );
    }

    /// <summary>Kills a manager with <c>kill -9</c>.</summary>
    public Task KillAsync(int manager) => EndAsync(manager, static process => process.KillAsync());

    /// <summary>Restarts a node with another program, and waits until it is up. Its tasks keep running.</summary>
    /// <param name="node">The number of a manager or worker.</param>
    /// <param name="program">The new program.</param>
    public async Task ReplaceProgramAsync(int node, NodeProgram program)
    {
        await EndAsync(node, static process => process.StopAsync());
        _programs[node] = program;
        Start(node);
        NodeProcess process = _processes[node]!;
        await WaitUntilAsync($"node {node + 1} runs", () =>
            System.Threading.Tasks.Task.FromResult(process.Output.Contains(" is running as ", StringComparison.Ordinal))
        );
    }

    public void Pause(int manager) => _processes[manager]!.Pause();

    public void Resume(int manager) => _processes[manager]!.Resume();

    /// <summary>Returns the leader that the first manager reports. The first manager must be running.</summary>
    public async Task<int> LeaderAsync()
    {
        int leader = -1;
        await WaitUntilAsync("there is a leader", async () =>
        {
            ListNodesResponse nodes = await Control(0).ListNodesAsync(new ListNodesRequest(), deadline: Soon());
            string? address = nodes.Nodes.FirstOrDefault(n => n.ManagerStatus is { Leader: true })?.ManagerStatus.Addr;
            leader = Enumerable.Range(0, Count).FirstOrDefault(i => RemoteApi(i) == address, -1);
            return leader >= 0;
        });
        return leader;
    }

    /// <summary>Creates a config, retrying until the call succeeds.</summary>
    public async Task<Config> CreateConfigAsync(int manager, ConfigSpec spec)
    {
        Config? config = null;
        await WaitUntilAsync($"manager {manager + 1} creates config {spec.Annotations.Name}", async () =>
        {
            // An earlier attempt may have created the config even though it got no response.
            var known = new ListConfigsRequest { Filters = new() { Names = { spec.Annotations.Name } } };
            config = (await Control(manager).ListConfigsAsync(known, deadline: Soon())).Configs.SingleOrDefault()
                ?? (await Control(manager).CreateConfigAsync(new CreateConfigRequest { Spec = spec }, deadline: Soon())).Config;
            return true;
        });
        return config!;
    }

    /// <summary>Waits until each manager reports that all managers are reachable.</summary>
    public async Task WaitUntilReachableAsync()
    {
        for (int i = 0; i < Count; i++)
        {
            await WaitUntilServingAsync(i);
        }
    }

    /// <summary>Waits until each manager has applied the log up to an index.</summary>
    public async Task WaitUntilAppliedAsync(ulong index)
    {
        for (int i = 0; i < Count; i++)
        {
            var watch = new Watch.WatchClient(_connections[i].Invoker);
            await WaitUntilAsync($"manager {i + 1} has applied entry {index}", async () =>
            {
                // A watch's first message contains the index that the manager has reached.
                var entry = new WatchRequest.Types.WatchEntry { Kind = "config", Action = WatchActionKind.WatchActionCreate };
                using AsyncServerStreamingCall<WatchMessage> call = watch.Watch(new WatchRequest { Entries = { entry } }, deadline: Soon());
                return await call.ResponseStream.MoveNext(CancellationToken.None) && call.ResponseStream.Current.Version.Index >= index;
            });
        }
    }

    /// <summary>Stops all managers, and reads each store from disk.</summary>
    public async Task<string[]> StopAndReadAsync(string kind)
    {
        await System.Threading.Tasks.Task.WhenAll(_processes.Select(p => p!.StopAsync()));
        var found = new string[Count];
        for (int i = 0; i < Count; i++)
        {
            found[i] = (await Tool.RunAsync("swarm-rafttool", null, "--state-dir", StateDirectory(i), "dump-object", kind))
                .Succeeded()
                .Output;
        }

        return found;
    }

    /// <summary>Waits until a condition is true, retrying failed calls.</summary>
    public Task WaitUntilAsync(string what, Func<Task<bool>> condition)
    {
        string last = "";
        return Eventually.TrueAsync(
            what,
            async () =>
            {
                try
                {
                    return await condition();
                }
                catch (RpcException e)
                {
                    last = RpcErrors.ToSwarmException(e).Message;
                    return false;
                }
            },
            () => System.Threading.Tasks.Task.FromResult($"{last}\n{Logs()}")
        );
    }

    /// <summary>Returns the last log lines of each manager, including recently killed managers.</summary>
    public string Logs()
    {
        var text = new StringBuilder();
        foreach (NodeProcess process in _ended.Concat(_processes.OfType<NodeProcess>()).Distinct())
        {
            text.AppendLine($"--- {(process.IsRunning ? "" : "ended ")}{process.Pid}")
                .AppendJoin('\n', process.Output.Split('\n').TakeLast(40))
                .AppendLine();
        }

        return text.ToString();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (IRpcConnection connection in _connections)
        {
            await connection.DisposeAsync();
        }

        foreach (NodeProcess process in _ended.Concat(_processes.OfType<NodeProcess>()).Distinct())
        {
            if (process.IsRunning)
            {
                await process.KillAsync();
            }

            await process.DisposeAsync();
        }

        TaskProcess.KillAllUnder(Root);
        await _network.DisposeAsync();
        Directory.Delete(Root, recursive: true);
    }

    /// <summary>Gets the deadline for one call.</summary>
    public static DateTime Soon() => DateTime.UtcNow + Patience;

    private async Task EndAsync(int node, Func<NodeProcess, Task> end)
    {
        NodeProcess process = _processes[node]!;
        await end(process);
        _ended.Enqueue(process);
        if (_ended.Count > _processes.Length)
        {
            await _ended.Dequeue().DisposeAsync();
        }
    }

    private static string RemoteApi(int manager) => MachineNetwork.Address(manager) + ":4242";

    /// <summary>Gets a manager's control socket.</summary>
    public string Socket(int manager) => Path.Combine(StateDirectory(manager), "swarm.sock");

    private Task WaitUntilServingAsync(int manager) => WaitUntilAsync($"manager {manager + 1} reaches all managers", async () =>
        {
            ListNodesResponse nodes = await Control(manager).ListNodesAsync(new ListNodesRequest(), deadline: Soon());
            int started = _processes.Take(Count).Count(p => p is not null);
            return nodes.Nodes.Count(n => n.ManagerStatus is { Reachability: RaftMemberStatus.Types.Reachability.Reachable }) == started;
        });
}
