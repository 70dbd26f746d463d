// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Client;
using Swarm.EndToEnd.Testing;
using Swarm.Networking;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Egress;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>An application with a short call timeout and a dedicated <see cref="FaultyProxy"/>. Several can share one engine.</summary>
internal sealed class ProxiedApplication : LabApplication
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(5);

    private readonly PrivateEngine _engine;
    private readonly EmbeddedApplication? _embedded;
    private SwarmClient? _client;
    private NodeProcess? _process;

    /// <param name="isBesideEngine">True to run as a process in the engine's network namespace, which egress policies require.</param>
    public ProxiedApplication(SandboxLab lab, PrivateEngine engine, bool isBesideEngine = false)
        : base(lab.PathOf(Guid.NewGuid().ToString("N")[..8]))
    {
        _engine = engine;

        // A node enforces egress policies only if the engine's socket was opened in its network namespace.
        using NetworkNamespace network = NetworkNamespace.Open(engine.NetworkNamespace);
        Proxy = network.Run(() => new FaultyProxy($"{Home}.sock", engine.Endpoint));
        Docker = new DockerClientBuilder().WithEndpoint(engine.Endpoint).Build();
        if (!isBesideEngine)
        {
            _embedded = new EmbeddedApplication(Home, engine)
            {
                Configure = docker =>
                {
                    docker.Endpoint = Proxy.Endpoint;
                    docker.CallTimeout = CallTimeout;

                    // Reach ports and kill commands through the engine, as an unprivileged application does.
                },
            };
        }
    }

    public FaultyProxy Proxy { get; }

    /// <summary>Gets a client that bypasses the proxy.</summary>
    public DockerClient Docker { get; }

    public override SwarmClient Client => _embedded?.Client ?? _client!;

    public override bool IsRunning => _embedded?.IsRunning ?? _process is not null;

    protected override IEnumerable<string> Log => _embedded?.Lines ?? _process?.Output.Split('\n') ?? [];

    public async Task StartAsync()
    {
        if (_embedded is not null)
        {
            await _embedded.StartAsync();
            return;
        }

        string socket = Path.Combine(Home, "control.sock");
        Dictionary<string, string> variables = new()
        {
            ["DOCKER_HOST"] = Proxy.Endpoint.OriginalString,
            ["DockerCallTimeout"] = $"{CallTimeout}",
            ["ASPNETCORE_URLS"] = "http://127.0.0.1:0",
            ["ASPNETCORE_CONTENTROOT"] = Directory.CreateDirectory(Path.Combine(Home, "content")).FullName,
            ["Swarm__StateDirectory"] = Path.Combine(Home, "state"),
            ["Swarm__Addresses__ControlSocket"] = socket,
        };
        string[] command = _engine.CommandInNetwork(Tool.Path("Swarm.Sandboxes.Host"));
        _process = NodeProcess.StartProgram(command[0], variables, command[1..]);
        await _process.WaitForSessionAsync();
        _client = new SwarmClient(socket);
    }

    public Task StopAsync() => _embedded!.StopAsync();

    public override Task RestartAsync() => _embedded!.RestartAsync();

    /// <summary>Lists this node's tasks, and its containers, networks and firewall rules.</summary>
    public async Task<string[]> ListLeftoversAsync()
    {
        string node = Assert.Single(await Client.Nodes.ListAsync()).Id;
        IList<ContainerListResponse> containers = await Docker.Containers.ListContainersAsync(new() { All = true });
        IList<NetworkResponse> networks = await Docker.Networks.ListNetworksAsync();
        string rules = _embedded is null ? (await _engine.InNetworkAsync(default, "sh", "-c", "iptables-save; ip6tables-save")).Output : "";
        return
        [
            .. (await Client.Tasks.ListAsync()).Select(static task => $"task {task.Id}: {task.Status.State}"),
            .. containers.Where(IsOwn).Select(static container => $"container {container.Names![0]}: {container.Status}"),
            .. networks.Where(n => n.Labels?.Values.Contains(node) == true).Select(static network => $"network {network.Name}"),
            .. rules.Split('\n').Where(rule => rule.Contains(EgressLink.GetPrefix(node), StringComparison.OrdinalIgnoreCase)),
        ];

        // Helper containers have the node's ID in their name.
        bool IsOwn(ContainerListResponse container) =>
            container.Labels!.Contains(new(ContainerLabels.Owner, node)) || container.Names![0].EndsWith(node, StringComparison.Ordinal);
    }

    public Task WaitForNoLeftoversAsync() =>
        Eventually.TrueAsync(
            "nothing is left",
            async () => await ListLeftoversAsync() is [],
            async () => string.Join('\n', await ListLeftoversAsync())
        );

    public override async ValueTask DisposeAsync()
    {
        await (_embedded?.DisposeAsync() ?? default);
        await (_client?.DisposeAsync() ?? default);
        await (_process?.DisposeAsync() ?? default);
        await Proxy.DisposeAsync();
        Docker.Dispose();
    }
}
