// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Agent.Internal;
using Swarm.Agent.Networking;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.EndToEnd.Testing;
using Swarm.Hosting;
using Swarm.Networking;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests.Networks;

/// <summary>
/// A manager process, and an in-process worker that uses a private engine's network namespace as its machine. The worker runs a container
/// and a process, each with a published port. A standalone container is attached to a cluster network.
/// </summary>
public sealed class ReturningNode : IAsyncLifetime
{
    private const string Address = "10.99.0.1";
    private const string Users = "users";
    private const string Name = "worker";

    private readonly string _home = Directory.CreateTempSubdirectory("swarm-returns-").FullName;
    private PrivateEngine? _engine;
    private EngineContainers? _containers;
    private ProcessCluster? _cluster;
    private IHost? _host;

    public PrivateEngine Engine => _engine!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private string State => Path.Combine(_home, "state");

    private string Backup => Path.Combine(_home, "backup");

    public async ValueTask InitializeAsync()
    {
        _engine = await PrivateEngine.StartAsync(cancellationToken: Cancel);
        _containers = new EngineContainers(_engine);
        await _engine.InNetworkAsync(Cancel, "ip", "address", "add", Address + "/32", "dev", "lo");

        // The managers must notice when a node doesn't come back.
        _cluster = await ProcessCluster.StartAsync(
            workers: 0,
            static _ => ["--executor", "process", "--networks", "off", "--process-user", Environment.UserName],
            heartbeatPeriod: SwarmDefaults.HeartbeatPeriod
        );
        await StartAsync();
        await File.WriteAllTextAsync(Path.Combine(_home, "index.html"), "process", Cancel);
        await CtlAsync("network", "create", "--name", "back", "--attachable");
        await CtlAsync(
            "service",
            "create",
            "--name",
            "web",
            "--image",
            PrivateEngine.Image,
            "--args",
            "web",
            "--mode",
            "global",
            "--network",
            "back",
            "--publish",
            "30080:80"
        );
        await CtlAsync(
            "service",
            "create",
            "--name",
            "page",
            "--runtime",
            "process",
            "--command",
            "/bin/busybox",
            "--args",
            "httpd",
            "--args",
            "-f",
            "--args",
            "-h",
            "--args",
            _home,
            "--mode",
            "global",
            "--network",
            "back",
            "--publish",
            "30081:80"
        );
        await Eventually.TrueAsync("the engine has the network", () => _containers.HasNetworkAsync("back"));
        await _containers.RunAlwaysAsync(Users, "back");
        await CtlAsync("backup", Backup, "--unencrypted");
    }

    public async ValueTask DisposeAsync()
    {
        if (_host is { } host)
        {
            await host.Services.GetRequiredService<SwarmNode>().LeaveAsync(force: true, CancellationToken.None);
            await StopAsync();
        }

        await (_cluster?.DisposeAsync() ?? ValueTask.CompletedTask);
        _containers?.Dispose();
        await (_engine?.DisposeAsync() ?? ValueTask.CompletedTask);
        Directory.Delete(_home, recursive: true);
    }

    /// <summary>Starts the node. It joins the cluster if it has no state.</summary>
    public async Task StartAsync()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder
            .Services.AddSwarmNode(o =>
            {
                o.Hostname = Name;
                o.StateDirectory = State;
                o.Cluster.JoinAddress = _cluster!.Address;
                o.Cluster.JoinToken = _cluster.WorkerToken;
                o.Tasks.StopOnShutdown = false;
                o.Placement.EngineLabels[ReportedAddress.DataPathLabel] = Address;
            })
            .UseDockerExecutor(o =>
            {
                o.Endpoint = Engine.Endpoint;
                o.CallTimeout = TestLimits.Hang;
                o.SecretsDirectory = Path.Combine(Engine.Root, "secrets");
            })
            .UseProcessExecutor(o =>
            {
                o.StateDirectory = Path.Combine(State, "process");
                o.DefaultUser = Environment.UserName;
            });
        builder.Services.AddSingleton<INodeNetworks>(_ =>
        {
            using NetworkNamespace machine = NetworkNamespace.Open(Engine.NetworkNamespace);
            return machine.Run(() =>
                new NodeNetworks(
                    new NodeNetworksOptions
                    {
                        StateDirectory = Path.Combine(State, "networks"),
                        DockerPluginSpecDirectory = Path.Combine(Engine.Root, "etc", "plugins"),
                    }
                )
            );
        });
        _host = builder.Build();
        await _host.StartAsync(Cancel);
    }

    /// <summary>Stops the node. Its tasks keep running.</summary>
    public async Task StopAsync()
    {
        IHost host = _host!;
        _host = null;
        await host.StopAsync(CancellationToken.None);
        await ((IAsyncDisposable)host).DisposeAsync();
    }

    /// <summary>Removes the node from its cluster, and stops it.</summary>
    public async Task LeaveAsync()
    {
        await _host!.Services.GetRequiredService<SwarmNode>().LeaveAsync(cancellationToken: Cancel);
        await StopAsync();
    }

    /// <summary>Deletes the node's state, as if its disk had been replaced.</summary>
    public void LoseDisk() => Directory.Delete(State, recursive: true);

    /// <summary>Replaces the cluster with a new one that has the services from the backup.</summary>
    public async Task RestoreClusterAsync()
    {
        await _cluster!.ManagerProcess.StopAsync();
        foreach (string lost in Directory.GetFileSystemEntries(_cluster.Directory, "node-1*"))
        {
            if (Directory.Exists(lost))
            {
                Directory.Delete(lost, recursive: true);
            }
            else
            {
                File.Delete(lost);
            }
        }

        _cluster.StartManager();
        await _cluster.WaitForNodesAsync(1);
        await _cluster.ReadTokenAsync();
        await CtlAsync("restore", Backup);
    }

    /// <summary>
    /// Waits until both published ports route to the current node's tasks, and the standalone container is attached to its network.
    /// </summary>
    /// <param name="hasLeft">Whether the node has left its cluster. As in Docker, leaving disconnects standalone containers.</param>
    public async Task UntilEverythingWorksAsync(bool hasLeft = false)
    {
        string node = _host!.Services.GetRequiredService<SwarmNode>().Status.NodeId;
        await Eventually.TrueAsync(
            "both ports respond",
            async () =>
            {
                ToolResult tasks = await _cluster!.CtlAsync("task", "ls");
                return tasks.Rows.Count(static r =>
                        r[1].StartsWith("web.", StringComparison.Ordinal) && r[3] == "RUNNING" && r.Contains(Name)
                    ) == 1
                    && await _containers!.FindAllAsync("web") is [var container]
                    && await RequestAsync(30080) == $"container {container[..12]}"
                    && await RequestAsync(30081) == "process";
            },
            async () =>
                $"node {node}: {await RequestAsync(30080)}, {await RequestAsync(30081)}\n{(await _cluster!.CtlAsync("task", "ls", "--all")).Output}"
        );
        if (hasLeft)
        {
            await _containers!.RemoveAsync(Users);
            await _containers.RunAlwaysAsync(Users, "back");
        }

        await Eventually.TrueAsync("the user's container reaches the service", async () =>
            (await _containers!.ExecuteAsync(Users, "timeout", "5", "wget", "-q", "-O", "-", "http://web/")).StartsWith(
                "container ",
                StringComparison.Ordinal
            )
        );
    }

    private async Task<string> RequestAsync(int port) =>
        (await Engine.InNetworkAsync(Cancel, "curl", "-s", "--max-time", "5", $"http://{Address}:{port}/")).Output.Trim();

    private async Task CtlAsync(params string[] arguments) => (await _cluster!.CtlAsync(arguments)).Succeeded();
}
