// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent;
using Swarm.Api;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Hosting.Internal;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Runtime;
using Swarm.Store;

namespace Load.LargeSnapshot;

/// <summary>A full manager with its own state directory, as an application would host it.</summary>
internal sealed class LoadedManager : IAsyncDisposable
{
    private readonly NodeStateDirectory _directory;
    private readonly SwarmNode _node;

    private LoadedManager(NodeStateDirectory directory, SwarmNode node)
    {
        _directory = directory;
        _node = node;
    }

    public StoreWriter Writer => _node.Manager!.Writer;

    /// <summary>Starts the manager and waits for it to become the leader.</summary>
    /// <param name="path">The state directory.</param>
    /// <param name="snapshotBytes">The log size, in bytes, that triggers a snapshot.</param>
    public static async Task<LoadedManager> StartAsync(string path, long snapshotBytes)
    {
        var mailboxes = new ThreadPoolMailboxFactory();
        var issuer = CertificateIssuer.Default;
        var directory = new NodeStateDirectory(path, issuer);
        var node = new SwarmNode(
            new SwarmNodeOptions
            {
                StateDirectory = directory.Path,
                Hostname = "large",
                Addresses = { Listen = Address(path), ControlSocket = Path.Combine(path, "control.sock") },
                Placement = { Availability = NodeSpec.Types.Availability.Drain },
                StartTimeout = TimeSpan.FromMinutes(10),
            },
            new SwarmNodeDependencies
            {
                Executors = [new InProcessExecutor(mailboxes)],
                Identity = directory,
                Tasks = TaskStateStore.InFile(directory.File("tasks.db"), mailboxes),
                Issuer = issuer,
                Mailboxes = mailboxes,
                ManagerState = new ManagerStateDirectory(directory.Path),
                Consensus = new ManagerConsensusOptions { Node = { SnapshotBytes = snapshotBytes } },
            }
        );
        var manager = new LoadedManager(directory, node);
        try
        {
            await node.StartAsync();
            while (!manager.Writer.IsLeading)
            {
                await Task.Delay(10);
            }

            return manager;
        }
        catch
        {
            await manager.DisposeAsync();
            throw;
        }
    }

    public void TakeSnapshot() => _node.Lifecycle.Consensus!.Node.TakeSnapshot();

    public async ValueTask DisposeAsync()
    {
        await _node.DisposeAsync();
        _directory.Dispose();
    }

    // The manager keeps its address across restarts.
    private static string Address(string path)
    {
        string file = path + ".address";
        if (!File.Exists(file))
        {
            File.WriteAllText(file, Loopback.FindAddress());
        }

        return File.ReadAllText(file);
    }
}
