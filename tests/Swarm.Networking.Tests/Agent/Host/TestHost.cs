// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Networking;
using Swarm.Networking.Firewall;
using Swarm.Networking.Internal;
using Swarm.Networking.Links;
using Swarm.Networking.State;

namespace Swarm.Agent.Networking.Tests.Host;

/// <summary>A machine, simulated by a network namespace, with one node's networks and its manager.</summary>
internal sealed class TestHost : IAsyncDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("swarm-networks-test-");
    private readonly int _number;
    private string _state = "networks";
    private readonly Action<NodeNetworksOptions>? _configure;
    private CancellationTokenSource _session = new();
    private Task _following = Task.CompletedTask;

    /// <summary>Creates a machine with the address 192.168.60.NUMBER, and connects it to a switch.</summary>
    public TestHost(int number, LinkClient switchLinks, int bridge, Action<NodeNetworksOptions>? configure)
    {
        _number = number;
        _configure = configure;
        Address = new IPAddress([192, 168, 60, (byte)number]);
        switchLinks.Apply(b => b.AddLink($"host{number}", new VethLink("net0") { PeerNamespace = Machine }));
        switchLinks.Apply(b => b.SetLink(switchLinks.FindLink($"host{number}")!.Index, new LinkSettings { Master = bridge, IsUp = true }));
        using LinkClient links = Machine.Run(static () => new LinkClient());
        int net0 = links.FindLink("net0")!.Index;
        var up = new LinkSettings { IsUp = true };
        links.Apply(b => b.SetLink(1, up).SetLink(net0, up).AddAddress(new LinkAddress(net0, Address, 24)));
        Networks = Create();
    }

    public NetworkNamespace Machine { get; } = NetworkNamespace.Create();

    public IPAddress Address { get; }

    public FakeManager Manager { get; } = new();

    public NodeNetworks Networks { get; private set; }

    /// <summary>Gets the names of all the node's namespaces.</summary>
    public IReadOnlyList<string> Namespaces =>
        [.. NetworkNamespace.GetNames().Where(n => n.StartsWith(Options.Owner, StringComparison.Ordinal)).Order(StringComparer.Ordinal)];

    /// <summary>Gets the directory that holds one file per task.</summary>
    public string TasksDirectory => Path.Combine(Options.StateDirectory, "tasks");

    private NodeNetworksOptions Options
    {
        get
        {
            var options = new NodeNetworksOptions
            {
                StateDirectory = Path.Combine(_directory.FullName, _state),
                DockerPluginDirectory = Path.Combine(_directory.FullName, "plugins"),
                DockerPluginSpecDirectory = Path.Combine(_directory.FullName, "specs"),
                MaxNetworkWait = TestLimits.Hang,
                MaxDrainWait = TestLimits.Hang,
            };
            _configure?.Invoke(options);
            return options;
        }
    }

    /// <summary>Starts the node as an agent would, with a session.</summary>
    public async Task StartAsync(params string[] knownTasks)
    {
        await Networks.ReconcileAsync(knownTasks);
        await ConnectAsync();
    }

    /// <summary>Opens a session with the manager.</summary>
    public async Task ConnectAsync()
    {
        _session = new CancellationTokenSource();
        await Networks.ConfigureAsync(
            new Node
            {
                Id = $"n{_number}",
                Status = new NodeStatus { Addr = $"{Address}" },
            }
        );
        _following = Networks.FollowAsync(Manager, "session", _session.Token);
    }

    /// <summary>Closes the session with the manager.</summary>
    public async Task DisconnectAsync()
    {
        await _session.CancelAsync();
        await _following;
    }

    /// <summary>Restarts the node's process, without a session. The kernel keeps its state.</summary>
    public async Task RestartAsync()
    {
        await StopAsync();
        Manager.Reset();
        Networks = Create();
    }

    /// <summary>
    /// Stops the node and creates a different one on the same machine, with its own directory. The kernel keeps its state.
    /// </summary>
    public Task ReplaceAsync()
    {
        _state = "others";
        return RestartAsync();
    }

    /// <summary>Reboots the machine, so that only the node's files survive. The node comes back without a session.</summary>
    public async Task RebootAsync()
    {
        await StopAsync();
        foreach (string name in Namespaces)
        {
            RemoveLinks(NetworkNamespace.OpenNamed(name), isHost: false);
            NetworkNamespace.Delete(name);
        }

        RemoveLinks(Machine.Duplicate(), isHost: true);
        FirewallTool.Run(Machine, "nft", ["flush", "ruleset"]);
        Manager.Reset();
        Networks = Create();
    }

    public async ValueTask DisposeAsync()
    {
        await DisconnectAsync();
        await Networks.ClearAsync();
        await Networks.DisposeAsync();
        Machine.Dispose();
        _directory.Delete(recursive: true);
    }

    private async Task StopAsync()
    {
        await DisconnectAsync();
        await Networks.DisposeAsync();
    }

    private void RemoveLinks(NetworkNamespace ns, bool isHost)
    {
        using var kernel = new NamespaceKernel(ns, Options.Owner, isOwn: !isHost, isHost, hasIpvs: false, backend: null);
        kernel.RemoveLinks();
    }

    private NodeNetworks Create() => Machine.Run(() => new NodeNetworks(Options));
}
