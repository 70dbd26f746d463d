// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Agent;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Swarm.Store;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Life;

/// <summary>Three managers and some workers with simulated time. Each node runs two copies of a service, and can run leader-only work.</summary>
internal sealed class FailoverWorld
{
    /// <summary>The number of lines that the work "count" writes.</summary>
    public const int CountedLines = 120;

    private const int Managers = 3;
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);
    private readonly InMemoryNetwork _connections;
    private readonly SimulatedCertificateIssuer _issuer;
    private readonly SeededRandom _random;
    private readonly Mailbox _operator;
    private readonly Dictionary<SimulatedNode, RecordedMailboxes> _mailboxes = [];

    public FailoverWorld(ulong seed, int workers = 0)
    {
        Loop = new SimulationLoop(seed);
        Network = new SimulatedNetwork(Loop);
        _issuer = new SimulatedCertificateIssuer(Loop.ForkRandom());
        _random = Loop.ForkRandom();
        _connections = new InMemoryNetwork(new InMemoryNetworkOptions { Policy = Network, Issuer = _issuer });
        _operator = Loop.AddHost("operator").Create("operator");
        Nodes = [.. Enumerable.Range(1, Managers + workers).Select(static number => new SimulatedNode(number))];
        Start(Nodes[0], token: "");
        JoinTokens tokens = State.All<Cluster>().Single().RootCa.JoinTokens;
        for (int i = 1; i < Nodes.Count; i++)
        {
            Start(Nodes[i], i < Managers ? tokens.Manager : tokens.Worker);
        }

        Measure(() => State.All<Node>().Count(static n => n.Description is not null) == Nodes.Count);
        Create(TestWorkload.Service("web", 2 * (ulong)Nodes.Count));
    }

    public SimulationLoop Loop { get; }

    public SimulatedNetwork Network { get; }

    public TestWorkload Workload { get; } = new();

    public IReadOnlyList<SimulatedNode> Nodes { get; }

    public SimulatedNode Leader => Nodes.Single(static n => !n.IsOff && n.Node.Manager is { Writer.IsLeading: true });

    /// <summary>Gets the newest committed state. A manager that is cut off has an older one.</summary>
    public StoreView State =>
        Nodes
            .Where(static n => n.Node?.Manager is not null && !n.IsOff)
            .Select(static n => n.Node.Manager!.Writer.Committed)
            .MaxBy(static s => s.Index)!;

    /// <summary>Gets how often the leader-only work has started.</summary>
    public int Terms { get; private set; }

    /// <summary>Creates a service, and waits until its tasks run.</summary>
    public void Create(ServiceSpec spec)
    {
        Loop.Run(_operator, () => Nodes[0].Node.Client.Services.CreateAsync(spec), Limit);
        RunForSomeSeconds();
    }

    /// <summary>Creates a client on another machine. It calls the given manager first.</summary>
    public SwarmClient Connect(SimulatedNode first)
    {
        IRpcConnector connector = _connections.AddHost("operator", _operator).CreateConnector(RpcTrust.Mutual(first.Node.Credentials));
        string[] managers = [.. Nodes.Take(Managers).OrderBy(n => n != first).Select(static n => n.Place.Address)];
        return new SwarmClient(new ClusterConnection(connector, () => managers).Invoker, _operator.Time);
    }

    /// <summary>Starts a command of the operator. It continues while the simulation runs.</summary>
    public Task Begin(Func<Task> command) => _operator.RunAsync(command);

    /// <summary>Runs until a command has ended, and throws its error.</summary>
    public void End(Task command)
    {
        Measure(() => command.IsCompleted);
        command.GetAwaiter().GetResult();
    }

    /// <summary>Adds leader-only work to all nodes. The given node gets the lease.</summary>
    public void StartLeaderOnlyWork(SimulatedNode holder)
    {
        foreach (SimulatedNode node in Nodes.OrderBy(n => n != holder))
        {
            Claims.LeaderOnlyRunner.Start(
                ["work"],
                failures => node.Node.Life.Router.Connect(failures, isVital: true),
                WorkAsync,
                _mailboxes[node],
                node.Name,
                NullLogger.Instance
            );
            Measure(() => Terms == 1);
        }

        RunForSomeSeconds();
    }

    /// <summary>Runs until a condition is true, and returns the simulated seconds.</summary>
    public double Measure(Func<bool> condition)
    {
        DateTimeOffset start = Loop.Now;
        Assert.True(Loop.RunUntil(condition, Limit));
        return (Loop.Now - start).TotalSeconds;
    }

    public void Kill(SimulatedNode node)
    {
        node.Host.Crash();
        _connections.Crash(node.Name);
        Workload.Crash(node.Name);
    }

    /// <summary>Stops all code of a node for some time. Its connections stay open.</summary>
    public void Pause(SimulatedNode node, TimeSpan time) =>
        _mailboxes[node].All.ForEach(mailbox => mailbox.Post(() => node.Host.BlockMailbox(time)));

    /// <summary>Breaks the connections between a node and all other nodes.</summary>
    public void ResetConnections(SimulatedNode node)
    {
        foreach (SimulatedNode other in Nodes.Where(n => n != node))
        {
            _connections.Break(node.Name, other.Name);
        }
    }

    // So each seed has its fault at another moment between two heartbeats.
    private void RunForSomeSeconds() => Loop.RunFor(_random.NextTimeSpan(TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(5)));

    // Three lines have the same time.
    private static async Task CountAsync(InProcessTaskContext task, CancellationToken stop)
    {
        for (int i = 0; i < CountedLines; i++)
        {
            task.WriteLine($"{i}");
            await Task.Delay(TimeSpan.FromMilliseconds(i % 3 == 2 ? 500 : 0), task.Time, stop);
        }

        await Task.Delay(Timeout.InfiniteTimeSpan, task.Time, stop);
    }

    private Task WorkAsync(LeaderContext term, CancellationToken stop)
    {
        Terms++;
        var stopped = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        stop.Register(stopped.SetResult);
        return stopped.Task;
    }

    private void Start(SimulatedNode node, string token)
    {
        SimulatedHost host = node.Host = Loop.AddHost(node.Name);
        RecordedMailboxes mailboxes = _mailboxes[node] = new RecordedMailboxes(host);
        var executor = new InProcessExecutor(mailboxes);
        Workload.RegisterOn(executor, node.Name);
        executor.Register("count", CountAsync);
        string join = token.Length > 0 ? Nodes[0].Place.Address : "";
        node.Node = new SwarmNode(
            new SwarmNodeOptions
            {
                Hostname = node.Name,
                Addresses = { Listen = node.Place.Address },
                Cluster = { JoinAddress = join, JoinToken = token },
            },
            new SwarmNodeDependencies
            {
                Executors = [executor],
                Identity = node.Place.Identity,
                Tasks = new InMemoryTaskStateStore(),
                Transport = new InMemoryNodeTransport(
                    _connections.AddHost(node.Name, mailboxes.Create("network")),
                    mailboxes.Create("services")
                ),
                Issuer = _issuer,
                Mailboxes = mailboxes,
                Ids = new SeededIdGenerator(_random.Fork()),
                Seed = _random.NextUInt64(),
                ManagerState = node.Place.State,
            }
        );
        Loop.Run(_operator, () => node.Node.StartAsync(), Limit);
    }

    private sealed class RecordedMailboxes(SimulatedHost host) : IMailboxFactory
    {
        public List<Mailbox> All { get; } = [];

        public TimeProvider Time => host.Time;

        public int ProcessId => ((IMailboxFactory)host).ProcessId;

        public Mailbox Create(string name)
        {
            All.Add(host.Create(name));
            return All[^1];
        }
    }
}
