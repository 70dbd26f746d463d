// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Security.Cryptography;
using Google.Protobuf;
using Swarm.Agent;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Hosting.Internal;
using Swarm.Manager;
using Swarm.Raft.Storage;
using Swarm.Runtime;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests.Gossip;

/// <summary>
/// An in-process manager with Docker Engines as its workers, all on one network. The first engine hosts the bridge. The links are removed
/// along with the engines.
/// </summary>
internal sealed class EngineCluster : IAsyncDisposable
{
    private static int s_count;

    private readonly List<PrivateEngine> _engines = [];
    private readonly List<EngineSwarm> _swarms = [];
    private readonly string _prefix;
    private readonly string _link;
    private SwarmNode? _manager;

    private EngineCluster()
    {
        // Other test processes may be running concurrently.
        int number = (Environment.ProcessId * 4) + Interlocked.Increment(ref s_count);
        _prefix = $"10.{220 + (number / 250 % 30)}.{number % 250}.";
        _link = $"swt{number}";
    }

    public string ManagerAddress => _prefix + "1";

    /// <summary>All network keys of the cluster.</summary>
    public IReadOnlyList<EncryptionKey> Keys => [.. Cluster.NetworkBootstrapKeys];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private Cluster Cluster => _manager!.Manager!.Writer.Committed.All<Cluster>().Single();

    public static async Task<EngineCluster> StartAsync(int engines)
    {
        var cluster = new EngineCluster();
        try
        {
            for (int i = 0; i < engines; i++)
            {
                PrivateEngine engine = await PrivateEngine.StartAsync(new PrivateEngineOptions { Name = $"engine{i}" }, Cancel);
                cluster._engines.Add(engine);
                cluster._swarms.Add(new EngineSwarm(engine));
                await cluster.ConnectAsync(i);
            }

            await cluster.StartManagerAsync();
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    public string AddressOf(int engine) => $"{_prefix}{engine + 2}";

    public string LogOf(int engine) => File.ReadAllText(Path.Combine(_engines[engine].Root, "dockerd.log"));

    /// <summary>Joins an engine to the cluster as a worker.</summary>
    public Task JoinAsync(int engine) =>
        _swarms[engine].JoinAsync($"{ManagerAddress}:4242", Cluster.RootCa.JoinTokens.Worker, AddressOf(engine));

    /// <summary>Rotates the oldest keys, as the leader does every 12 hours.</summary>
    public Task ReplaceOldestKeysAsync()
    {
        IReadOnlyList<ByteString> secrets = Manager.NetworkKeyRing.CreateSecrets(static () => RandomNumberGenerator.GetBytes(16));
        return _manager!.Manager!.Writer.SubmitAsync(
            "test",
            tx => tx.Update(Manager.NetworkKeyRing.Renew(tx.All<Cluster>().Single(), secrets, replaceOldest: true)),
            Cancel
        );
    }

    /// <summary>Waits until an engine knows the given gossip member.</summary>
    public Task KnowsAsync(int engine, string address) =>
        Eventually.TrueAsync(
            $"engine{engine} knows {address}",
            () => Task.FromResult(LogOf(engine).Contains($"/{address}, joined gossip cluster", StringComparison.Ordinal)),
            () => Task.FromResult(LogOf(engine))
        );

    public async ValueTask DisposeAsync()
    {
        if (_manager is not null)
        {
            await _manager.DisposeAsync();
        }

        _swarms.ForEach(static s => s.Dispose());
        foreach (PrivateEngine engine in _engines)
        {
            await engine.DisposeAsync();
        }
    }

    private static async Task RunAsync(params string[] command)
    {
        using var process = Process.Start(new ProcessStartInfo(command[0], command[1..]) { RedirectStandardError = true })!;
        string error = await process.StandardError.ReadToEndAsync(Cancel);
        await process.WaitForExitAsync(Cancel);
        Assert.True(process.ExitCode == 0, $"{string.Join(' ', command)}: {error}");
    }

    private string PidOf(int engine) => File.ReadAllText(Path.Combine(_engines[engine].Root, "holder.pid")).Trim();

    private Task InAsync(int engine, string command) => RunAsync(_engines[engine].CommandInNetwork(command.Split(' ')));

    private async Task ConnectAsync(int engine)
    {
        if (engine > 0)
        {
            await InAsync(0, $"ip link add port{engine} type veth peer name lan0 netns {PidOf(engine)}");
            await InAsync(0, $"ip link set port{engine} master lan0 up");
            await InAsync(engine, $"ip addr add {AddressOf(engine)}/24 dev lan0");
            await InAsync(engine, "ip link set lan0 up");
            return;
        }

        await InAsync(0, "ip link add lan0 type bridge");
        await InAsync(0, $"ip addr add {AddressOf(0)}/24 dev lan0");
        await InAsync(0, "ip link set lan0 up");

        // The first engine's firewall would otherwise drop the bridged traffic of the others.
        await InAsync(0, "iptables -I FORWARD -i lan0 -o lan0 -j ACCEPT");
        await RunAsync("ip", "link", "add", _link, "type", "veth", "peer", "name", "host", "netns", PidOf(0));
        await InAsync(0, "ip link set host master lan0 up");
        await RunAsync("ip", "addr", "add", $"{ManagerAddress}/24", "dev", _link);
        await RunAsync("ip", "link", "set", _link, "up");
    }

    private async Task StartManagerAsync()
    {
        var mailboxes = new ThreadPoolMailboxFactory();
        _manager = new SwarmNode(
            new SwarmNodeOptions
            {
                Hostname = "manager",
                Addresses = { Listen = $"{ManagerAddress}:4242" },
                StartTimeout = TestLimits.Hang,
            },
            new SwarmNodeDependencies
            {
                Executors = [new InProcessExecutor(mailboxes)],
                Identity = new InMemoryNodeIdentityStore(),
                Tasks = new InMemoryTaskStateStore(),
                ManagerState = new ManagerStateDirectory("/state", new SimulatedDisk(1)),
                Mailboxes = mailboxes,
            }
        );
        await _manager.StartAsync(Cancel);
        await Eventually.TrueAsync("the cluster has network keys", () => Task.FromResult(Cluster.NetworkBootstrapKeys.Count > 0));
    }
}
