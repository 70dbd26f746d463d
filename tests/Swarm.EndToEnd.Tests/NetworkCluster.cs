// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Client;
using Swarm.Core;
using Swarm.Networking.Internal;
using Swarm.Networking.Links;

namespace Swarm.EndToEnd.Tests;

/// <summary>
/// Three hosts, as network namespaces on one switch that the clients also connect to. Each host runs swarmd, and tasks are processes. Task
/// traffic uses different addresses and a different port than the managers. Several test classes share the cluster, so each must remove
/// everything that it creates.
/// </summary>
[CollectionDefinition(Name)]
public sealed class NetworkCluster : ICollectionFixture<NetworkCluster>, IAsyncLifetime
{
    /// <summary>The name of the test collection.</summary>
    public const string Name = "three hosts";

    /// <summary>The clients' address.</summary>
    public const string ClientAddress = HostNetwork.ClientAddress;

    internal const int Hosts = 3;
    private const int TunnelPort = 4790;
    private const string ManagerAddress = "192.168.77.1:4242";

    private readonly HostNetwork _network = new();
    private readonly List<NodeProcess> _nodes = [];

    internal SwarmClient Client { get; private set; } = null!;

    /// <summary>Gets a client for HTTP requests from outside the hosts. Each request uses a new connection.</summary>
    internal HttpClient Http { get; private set; } = null!;

    internal string Directory { get; } = System.IO.Directory.CreateTempSubdirectory("swarm-net-").FullName;

    internal string ControlSocket => Path.Combine(Directory, "node-1.sock");

    public async ValueTask InitializeAsync()
    {
        try
        {
            _network.AddHosts(Hosts);
            Http = new HttpClient(_network.CreateHandler(TimeSpan.Zero)) { Timeout = TestLimits.Hang };
            Start(1, "--listen-remote-api", ManagerAddress, "--listen-control-api", ControlSocket, "--data-path-port", $"{TunnelPort}");
            await WaitUntilAsync("the manager responds", async () => (await CtlAsync("cluster", "inspect", "default")).ExitCode == 0);
            Client = new SwarmClient(ControlSocket);
            await Client.SetHeartbeatPeriodAsync(Heartbeats.LongPeriod);
            string token = (await CtlAsync("cluster", "inspect", "default"))
                .Succeeded()
                .Lines.Single(static l => l.Contains("Worker:", StringComparison.Ordinal))
                .Split(':', 2)[1]
                .Trim();
            for (int host = 2; host <= Hosts; host++)
            {
                Start(host, "--join-addr", ManagerAddress, "--join-token", token);
            }

            await WaitUntilAsync("all nodes are READY, with their names", async () =>
                (await CtlAsync("node", "ls")).Rows.Count(static r => r is [_, _, "ACCEPTED", "READY", ..]) == Hosts
            );
        }
        catch
        {
            await DisposeAsync();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (Client is not null)
        {
            await Client.DisposeAsync();
        }

        foreach (NodeProcess node in _nodes.AsEnumerable().Reverse())
        {
            await node.DisposeAsync();
        }

        Http?.Dispose();
        _network.Dispose();
        System.IO.Directory.Delete(Directory, recursive: true);
    }

    /// <summary>Runs swarmctl in-process.</summary>
    internal Task<ToolResult> CtlAsync(params string[] args) => Swarmctl.RunAsync(ControlSocket, args);

    /// <summary>Runs swarmctl as a process on the clients' network, so that it can reach the hosts.</summary>
    internal Task<ToolResult> CtlFromOutsideAsync(params string[] args) => RunFromOutsideAsync(Tool.Path("swarmctl"), args);

    /// <summary>Runs a program on the clients' network.</summary>
    internal async Task<ToolResult> RunFromOutsideAsync(string path, params string[] args)
    {
        var environment = new Dictionary<string, string> { ["SWARM_SOCKET"] = ControlSocket };
        await using NodeProcess program = NodeProcess.StartProgram(start => _network.Switch.Run(start), path, environment, args);
        string output = await program.WaitForExitAsync();
        return new ToolResult(program.ExitCode, output, "");
    }

    /// <summary>Requests the page that one host serves on a published port.</summary>
    internal Task<string> GetPageAsync(int host, int port) =>
        Http.GetStringAsync($"http://192.168.77.{host}:{port}/", TestContext.Current.CancellationToken);

    /// <summary>Listens on a host's port, as an unrelated program might.</summary>
    internal TcpListener Listen(int host, int port) =>
        _network[host]
            .Run(() =>
            {
                var listener = new TcpListener(IPAddress.Any, port);
                listener.Start();
                return listener;
            });

    /// <summary>Gets the address that a host uses for task traffic.</summary>
    internal static string GetTunnelAddress(int host) => HostNetwork.GetSecondAddress(host);

    /// <summary>Gets whether a host receives task traffic on the port configured for the cluster.</summary>
    internal bool HasTunnel(int host) =>
        _network[host]
            .Run(static () => File.ReadAllText("/proc/thread-self/net/udp").Contains($":{TunnelPort:X4} ", StringComparison.Ordinal));

    /// <summary>Sets the MTU of the switch's link to a host.</summary>
    internal void SetMtu(int host, int bytes)
    {
        using LinkClient cables = _network.Switch.Run(static () => new LinkClient());
        cables.Apply(b => b.SetLink(cables.FindLink($"host{host}")!.Index, new LinkSettings { Mtu = bytes }));
    }

    /// <summary>
    /// Creates a service of web servers that listen on port 8080 on all addresses, and waits until all its tasks respond.
    /// </summary>
    internal async Task CreateWebAsync(ServiceBuilder service)
    {
        ServiceHandle created = await Client.Services.CreateAsync(
            service.Process(static process =>
                process.Command(Tool.Replica, "--address", "0.0.0.0", "--port", "8080").RunningWhenListening()
            )
        );
        await created.WaitAsync();
    }

    /// <summary>Removes services and waits until their tasks have exited.</summary>
    internal async Task RemoveAsync(params string[] services)
    {
        foreach (string service in services)
        {
            (await CtlAsync("service", "rm", service)).Succeeded();
        }

        await WaitUntilAsync("the tasks have ended", async () =>
            !(await CtlAsync("task", "ls", "--all")).Rows.Any(r => services.Contains(r[1].Split('.')[0]))
        );
    }

    internal Task WaitUntilAsync(string what, Func<Task<bool>> condition) => Eventually.TrueAsync(what, condition, async () =>
        {
            IEnumerable<string> outputs = _nodes.Select(
                (n, i) => $"--- node-{i + 1}\n{string.Join('\n', n.Output.Split('\n').TakeLast(25))}"
            );
            return $"{(await CtlAsync("node", "ls")).Output}\n{(await CtlAsync("task", "ls", "--all")).Output}\n{string.Join('\n', outputs)}";
        });

    private void Start(int host, params string[] args) =>
        _nodes.Add(
            NodeProcess.StartProgram(
                start => _network[host].Run(start),
                Tool.Path("swarmd"),
                [],
                [
                    "-d",
                    Path.Combine(Directory, $"node-{host}"),
                    "--hostname",
                    $"node-{host}",
                    "--executor",
                    "process",
                    "--process-user",
                    Environment.UserName,
                    "--data-path-addr",
                    GetTunnelAddress(host),
                    .. args,
                ]
            )
        );
}
