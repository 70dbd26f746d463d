// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.EndToEnd.Tests.Features;

/// <summary>
/// Three manager processes and two worker processes, for tests that kill the leader mid-operation. Several test classes share the cluster,
/// so each must remove everything that it creates.
/// </summary>
[CollectionDefinition(Name)]
public sealed class ThreeManagers : ICollectionFixture<ThreeManagers>, IAsyncLifetime
{
    /// <summary>The name of the test collection.</summary>
    public const string Name = "three managers";

    /// <summary>A constraint for tasks that must not be affected by killing the leader.</summary>
    public const string OnWorkers = "node.role==worker";

    private const int Managers = 3;
    private const int Workers = 2;
    private readonly Dictionary<string, Manager> _managers = new(StringComparer.Ordinal);

    internal ProcessCluster Cluster { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        Cluster = await ProcessCluster.StartAsync(Workers);
        _managers["node-1"] = new Manager(Cluster.Socket, Cluster.StartManager, Cluster.ManagerProcess);
        for (int i = 0; i < Managers - 1; i++)
        {
            string name = $"node-{Workers + 2 + i}";
            string socket = Path.Combine(Cluster.StateOf(name), "swarm.sock");
            string address = $"127.0.0.1:{ProcessCluster.FreePort()}";
            NodeProcess Start() =>
                Cluster.Start(
                    name,
                    "--join-addr",
                    Cluster.Address,
                    "--join-token",
                    Cluster.ManagerToken,
                    "--listen-control-api",
                    socket,
                    "--listen-remote-api",
                    address
                );
            _managers[name] = new Manager(socket, Start, Start());
        }

        await Cluster.WaitForNodesAsync(Managers + Workers);

        // A node is ready before its manager is a full Raft member. Without these members, the first failure would leave the cluster
        // leaderless.
        foreach (Manager manager in _managers.Values)
        {
            await Eventually.TrueAsync(
                "all managers are members",
                async () => (await Swarmctl.RunAsync(manager.Socket, "node", "ls")).Output.Split(" REACHABLE").Length == Managers + 1,
                async () => $"{(await Swarmctl.RunAsync(manager.Socket, "node", "ls")).Output}\n{manager.Process.Output}"
            );
        }
    }

    public ValueTask DisposeAsync() => Cluster.DisposeAsync();

    /// <summary>Runs swarmctl on a running manager.</summary>
    internal Task<ToolResult> CtlAsync(params string[] args) => Swarmctl.RunAsync(Running.Socket, args);

    /// <summary>Runs swarmctl until its output satisfies a condition. The command fails while there is no leader.</summary>
    internal async Task<ToolResult> UntilAsync(string what, Func<ToolResult, bool> condition, params string[] args)
    {
        ToolResult? result = null;
        await Eventually.TrueAsync(
            what,
            async () => (result = await CtlAsync(args)).ExitCode == 0 && condition(result),
            async () => $"{result?.Output}{result?.Error}\n{(await CtlAsync("task", "ls", "--all")).Output}"
        );
        return result!;
    }

    /// <summary>Calls a running manager.</summary>
    internal async Task<T> CallAsync<T>(Func<SwarmClient, Task<T>> call)
    {
        await using var client = new SwarmClient(Running.Socket);
        return await call(client);
    }

    /// <summary>
    /// Kills the leader with SIGKILL, waits for a new leader, and restarts the killed manager. Its tasks are separate processes, so they
    /// keep running.
    /// </summary>
    internal async Task KillLeaderAsync()
    {
        string killed = await FindLeaderAsync() ?? throw new InvalidOperationException("the cluster has no leader");
        Manager manager = _managers[killed];
        await manager.Process.KillAsync();
        await Eventually.TrueAsync("another manager leads", async () => await FindLeaderAsync() is { } next && next != killed);
        manager.Process = manager.Start();
        await Eventually.TrueAsync($"{killed} works again", async () =>
            (await Swarmctl.RunAsync(manager.Socket, "node", "ls")).ExitCode == 0
        );
    }

    /// <summary>Removes all services, secrets and configs.</summary>
    internal async Task CleanAsync()
    {
        await using var client = new SwarmClient(Running.Socket);
        await ClusterCleanup.RemoveAllAsync(client);
    }

    private Manager Running =>
        _managers.Values.FirstOrDefault(static m => m.Process.IsRunning)
        ?? throw new InvalidOperationException(
            "no manager runs:\n" + string.Join('\n', _managers.Select(static m => $"{m.Key}: {m.Value.Process.Output}"))
        );

    private async Task<string?> FindLeaderAsync()
    {
        try
        {
            IReadOnlyList<Node> nodes = await CallAsync(static client => client.Nodes.ListAsync());
            return nodes.FirstOrDefault(static n => n.ManagerStatus is { Leader: true })?.Description?.Hostname;
        }
        catch (SwarmException e) when (e.Code is SwarmErrorCode.Unavailable or SwarmErrorCode.NotLeader or SwarmErrorCode.DeadlineExceeded)
        {
            return null;
        }
    }

    private sealed class Manager(string socket, Func<NodeProcess> start, NodeProcess process)
    {
        public string Socket => socket;

        public Func<NodeProcess> Start => start;

        public NodeProcess Process { get; set; } = process;
    }
}
