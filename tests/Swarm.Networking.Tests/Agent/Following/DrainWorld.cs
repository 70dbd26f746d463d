// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Swarm.Store;
using Swarm.Store.Internal;
using Swarm.Testing;

namespace Swarm.Agent.Networking.Tests.Following;

/// <summary>
/// A manager and several agents in simulated time. The test writes nodes and tasks with their addresses, as an allocator would. Records
/// every task that is told to stop while a node is still routing new connections to it.
/// </summary>
#pragma warning disable CA1001 // The writer runs only in the simulation, which ends with the test.
internal sealed class DrainWorld
#pragma warning restore CA1001
{
    private const string ManagerAddress = "manager:4242";
    private const string Work = "work";
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan Validity = TimeSpan.FromDays(90);
    private readonly SimulationLoop _loop;
    private readonly ClusterCa _ca;
    private readonly InMemoryNetwork _rpc;
    private readonly Action _loseLeadership;
    private readonly StoreWriter _writer;
    private readonly Mailbox _test;
    private readonly SimulatedNetworks[] _networks;

    public DrainWorld(ulong seed, int nodes, bool sharesStream = true)
    {
        _loop = new SimulationLoop(seed);
        var issuer = new SimulatedCertificateIssuer(_loop.ForkRandom());
        _ca = ClusterCa.Create(issuer, _loop.Now);
        _rpc = new InMemoryNetwork(new InMemoryNetworkOptions { Policy = new SimulatedNetwork(_loop), Issuer = issuer });
        _test = _loop.AddHost("test").Create("test");
        SimulatedHost manager = _loop.AddHost("manager");
        var log = new FaultyProposer(manager.Create("log"), seed, new FaultyProposerOptions { FaultyTerms = 0 });
        _loseLeadership = log.LoseLeadership;
        _writer = new StoreWriter(new StoreWriterOptions(), log, [], manager.Create("store"), seed);
        Serve(manager, seed, sharesStream);
        _writer.Start();
        Write(transaction =>
        {
            for (int i = 0; i < nodes; i++)
            {
                transaction.Create(CreateNode(i));
            }
        });
        SimulatedHost[] hosts = [.. Enumerable.Range(0, nodes).Select(i => _loop.AddHost(IdOf(i)))];
        _networks = [.. hosts.Select((host, i) => new SimulatedNetworks(host.Time, TimeSpan.FromMilliseconds(10 * i)))];
        Agents = [.. hosts.Select(StartAgent)];
    }

    public IReadOnlyList<SwarmAgent> Agents { get; }

    /// <summary>The tasks that received a stop request.</summary>
    public List<string> Stopped { get; } = [];

    /// <summary>The tasks that received a stop request while a node was still routing new connections to them.</summary>
    public List<string> StoppedTooEarly { get; } = [];

    /// <summary>Starts a task on a node, and waits until all nodes route connections to it.</summary>
    public void StartTask(string id, int node)
    {
        Write(transaction =>
        {
            if (transaction.Get<ClusterTask>(id) is null)
            {
                transaction.Create(CreateTask(id, IdOf(node)));
            }
        });
        Until(() => Array.TrueForAll(_networks, n => n.SendsConnectionsTo(id)), $"all nodes know that {id} is running");
    }

    /// <summary>Asks a task to stop, without waiting for it.</summary>
    public void StopTask(string id) =>
        Write(transaction => transaction.Update(transaction.Get<ClusterTask>(id)!.WithDesiredState(TaskState.Shutdown)));

    /// <summary>Makes the manager lose leadership. It regains it shortly afterward.</summary>
    public void LoseLeadership() => _loseLeadership();

    public void RunFor(TimeSpan time) => _loop.RunFor(time);

    public void Until(Func<bool> condition, string what) =>
        Assert.True(_loop.RunUntil(condition, Limit), $"seed {_loop.Seed}: this did not happen within {Limit}: {what}");

    private static string IdOf(int node) => $"node-{node}";

    private static Node CreateNode(int number) =>
        new()
        {
            Id = IdOf(number),
            Spec = new NodeSpec { Annotations = new Annotations(), Membership = NodeSpec.Types.Membership.Accepted },
            Attachments = { CreateAttachment(IdOf(number)) },
        };

    private static ClusterTask CreateTask(string id, string nodeId) =>
        new()
        {
            Id = id,
            NodeId = nodeId,
            ServiceId = "web",
            ServiceAnnotations = new Annotations { Name = "web" },
            Slot = 1,
            DesiredState = TaskState.Running,
            Status = new ClusterTaskStatus { State = TaskState.Assigned },
            Spec = new TaskSpec { Generic = InProcessExecutor.Pack(new InProcessSpec { Name = Work }) },
            Networks = { CreateAttachment(id) },
        };

    private static NetworkAttachment CreateAttachment(string owner) =>
        new()
        {
            Network = new Network { Id = "overlay" },
            Addresses = { $"address-of-{owner}" },
        };

    // Retry, because a command fails if the manager loses leadership.
    private void Write(Action<IStoreTransaction> write)
    {
        while (true)
        {
            Task written = _test.RunAsync(() => _writer.SubmitAsync("test", write));
            Until(() => written.IsCompleted, "a write ends");
            if (written.IsCompletedSuccessfully)
            {
                return;
            }

            _loop.RunFor(TimeSpan.FromMilliseconds(10));
        }
    }

    private void Serve(SimulatedHost manager, ulong seed, bool sharesStream)
    {
        Mailbox services = manager.Create("services");
        var ids = new SeededIdGenerator(_loop.ForkRandom());
        var dispatcher = new DispatcherService(
            _writer,
            new DispatcherOptions(),
            manager.Create("dispatcher"),
            "manager",
            ManagerAddress,
            ids,
            seed
        );
        var networks = new NetworksService(_writer, dispatcher, new NetworkStreamOptions(), manager.Create("networks"));
        var scaling = new ScaledServicesFeed(_writer, manager.Create("scaling"));
        _rpc.AddHost("manager", services)
            .Listen(
                ManagerAddress,
                [
                    Dispatcher.BindService(dispatcher),
                    Departure.BindService(new NodeShutdownService(dispatcher)),
                    Api.Ext.Peer.BindService(new PeerService("", [NodeProcesses.DepartureFeature])),
                    sharesStream ? Api.Ext.NodeStream.BindService(new NodeStreamService(scaling, networks, services)) : networks.Bind(),
                ],
                new NodeCredentialsSource(_ca.IssueCredentials("manager", NodeRole.Manager, "cluster", Validity, _loop.Now)),
                services
            );
        dispatcher.Start();
        networks.Start();
        scaling.Start();
    }

    private SwarmAgent StartAgent(SimulatedHost host, int number)
    {
        var credentials = new NodeCredentialsSource(_ca.IssueCredentials(host.Name, NodeRole.Worker, "cluster", Validity, _loop.Now));
        var managers = new ManagerPicker(_loop.ForkRandom());
        managers.Observe(new ManagerPeer("", ManagerAddress), ManagerPicker.ObservationWeight);
        var agent = new SwarmAgent(
            new SwarmAgentOptions
            {
                NodeId = host.Name,
                Hostname = host.Name,
                Networks = _networks[number],
            },
            [new InProcessExecutor(host).Register(Work, (context, stop) => RunWorkAsync(context.Task.Id, stop))],
            new InMemoryTaskStateStore(),
            _rpc.AddHost(host.Name, host.Create("rpc")).CreateConnector(RpcTrust.Mutual(credentials)),
            managers,
            host,
            _loop.ForkRandom()
        );
        _loop.Run(_test, () => agent.StartAsync(), Limit);
        return agent;
    }

    private async Task RunWorkAsync(string taskId, CancellationToken stop)
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using CancellationTokenRegistration registration = stop.Register(() =>
        {
            Stopped.Add(taskId);
            if (Array.Exists(_networks, n => n.SendsConnectionsTo(taskId)))
            {
                StoppedTooEarly.Add(taskId);
            }

            ended.TrySetResult();
        });
        await ended.Task;
    }
}
