// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Jobs;
using Swarm.Store;
using Swarm.Testing;

namespace Swarm.Manager.Tests.Networking;

/// <summary>
/// Three managers with a replicated log, and nodes that watch their networks through any manager. The test stands in for the allocator.
/// </summary>
internal sealed class NetworksWorld
{
    public const string Network = "overlay";

    private readonly SeededRandom _random;

    public NetworksWorld(ulong seed, int nodes)
    {
        _random = new SeededRandom(seed);
        Group = new ReplicatedStores(seed, members: 3, services: Serve);
        Group.AddNodes(Group.Elect());
        Write(transaction =>
        {
            transaction.Create(NetworkSamples.Network(Network));
            for (int i = 0; i < nodes; i++)
            {
                transaction.Create(NetworkSamples.Node(IdOf(i), Network));
            }
        });
        Agents = [.. Enumerable.Range(0, nodes).Select(CreateAgent)];
        Group.Until(() => Agents.All(a => a.Networks.Items.Count == nodes + 1));
    }

    public ReplicatedStores Group { get; }

    public IReadOnlyList<FollowingAgent> Agents { get; }

    public StoreView State => Group.Elect().Writer.Committed;

    /// <summary>Writes to the leader's store and waits for the commit.</summary>
    public void Write(Action<IStoreTransaction> write) => Group.Until(Start(write));

    /// <summary>Starts a write to the leader's store.</summary>
    /// <returns>A function that returns true once the write is committed.</returns>
    public Func<bool> Start(Action<IStoreTransaction> write)
    {
        ReplicatedStores.Member leader = Group.Elect();
        Task written = leader.Work.RunAsync(() => leader.Writer.SubmitAsync("test", write));
        return () => written.IsCompletedSuccessfully;
    }

    /// <summary>Creates a running task on a node.</summary>
    public static ClusterTask Task(string id, int node) => NetworkSamples.Task(id, IdOf(node), TaskState.Running, Network);

    private static string IdOf(int node) => $"node{100 + node}";

    private IEnumerable<ServerServiceDefinition> Serve(ReplicatedStores.Member member)
    {
        var dispatcher = new DispatcherService(
            member.Writer,
            new DispatcherOptions(),
            member.Host.Create("dispatcher"),
            "manager",
            "manager:4242",
            new SeededIdGenerator(_random.Fork()),
            _random.NextUInt64()
        );
        var networks = new NetworksService(member.Writer, dispatcher, new NetworkStreamOptions(), member.Host.Create("networks"));
        dispatcher.Start();
        networks.Start();
        return [Dispatcher.BindService(dispatcher), networks.Bind()];
    }

    private FollowingAgent CreateAgent(int number)
    {
        SimulatedHost host = Group.Loop.AddHost($"agent{number}");
        var agent = new FollowingAgent(
            IdOf(number),
            host,
            Group.Connector(host.Name, (ulong)(100 + number), host.Create("rpc")),
            firstManager: number
        );
        agent.Start();
        return agent;
    }
}
