// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Agent;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting.Internal;
using Swarm.Manager;
using Swarm.Raft;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Life;

/// <summary>
/// A cluster in one thread with simulated time. Each node can become a manager, crash, stay off, move to another address, lose its network,
/// be removed, and leave and join again. The same seed gives the same run.
/// </summary>
internal sealed partial class SimulatedManagers : IManagerDiscovery, IDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan NoticeTime = TimeSpan.FromSeconds(5);
    private readonly SimulationLoop _loop;
    private readonly SimulatedNetwork _network;
    private readonly InMemoryNetwork _connections;
    private readonly SimulatedCertificateIssuer _issuer;
    private readonly SeededRandom _seeds;
    private readonly Mailbox _operatorMailbox;
    private readonly SimulatedOperator _operator;
    private readonly List<string> _history = [];
    private readonly HashSet<ulong> _lost = [];
    private readonly Dictionary<SimulatedActionKind, int> _effects = [];
    private readonly bool _hasNameService;
    private readonly bool _keepsLogs;

    /// <summary>Creates a cluster. Call <see cref="Start()"/> to start its nodes.</summary>
    /// <param name="seed">The seed of all random choices.</param>
    /// <param name="nodes">The number of nodes.</param>
    /// <param name="hasNameService">True if each node always finds the current addresses of all nodes.</param>
    /// <param name="keepsLogs">True if <see cref="History"/> contains the logs of the nodes.</param>
    public SimulatedManagers(ulong seed, int nodes, bool hasNameService = true, bool keepsLogs = false)
    {
        _hasNameService = hasNameService;
        _keepsLogs = keepsLogs;
        _loop = new SimulationLoop(seed);
        _network = new SimulatedNetwork(_loop);
        _issuer = new SimulatedCertificateIssuer(_loop.ForkRandom());
        _seeds = _loop.ForkRandom();
        _connections = new InMemoryNetwork(new InMemoryNetworkOptions { Policy = _network, Issuer = _issuer });
        _operatorMailbox = _loop.AddHost("operator").Create("operator");
        _operator = new SimulatedOperator(this, _operatorMailbox, _connections.AddHost("operator", _operatorMailbox));
        Nodes = [.. Enumerable.Range(1, nodes).Select(static number => new SimulatedNode(number))];
    }

    public IReadOnlyList<SimulatedNode> Nodes { get; }

    /// <summary>Gets the workload that all nodes can run. Null: none.</summary>
    public TestWorkload? Workload { get; init; }

    /// <summary>Gets the metrics that all nodes supply.</summary>
    public IReadOnlyList<Swarm.Agent.Internal.ApplicationMetric> Metrics { get; init; } = [];

    /// <summary>Gets the function that creates the Raft options. Null: the seed selects them.</summary>
    public Func<RaftNodeOptions>? RaftOptions { get; init; }

    /// <summary>Gets a leader. Null if there is none. During a partition, there can be two for a short time.</summary>
    public SimulatedNode? Leader => Nodes.FirstOrDefault(static n => !n.IsOff && n.Node.Manager is { Writer.IsLeading: true });

    /// <summary>Gets all commands, faults and results until now, one in each line.</summary>
    public string History => string.Join('\n', _history);

    /// <summary>Gets how often each kind of action had an effect.</summary>
    public IReadOnlyDictionary<SimulatedActionKind, int> Effects => _effects;

    /// <summary>Returns the current addresses of all nodes, as a name service does.</summary>
    public ValueTask<IReadOnlyList<string>> GetManagersAsync(CancellationToken cancellationToken = default) =>
        new([.. Nodes.Select(static node => node.Place.Address)]);

    /// <summary>Starts all nodes. The first node creates the cluster, and the others join it as workers.</summary>
    public void Start()
    {
        CreateCluster();
        Settle(TimeSpan.Zero);
    }

    /// <summary>Starts all nodes like <see cref="Start()"/>, but does not wait until they have joined.</summary>
    public void CreateCluster()
    {
        foreach (SimulatedNode node in Nodes)
        {
            Start(node);
        }

        SimulatedNode first = Nodes[0];
        _loop.Run(
            _operatorMailbox,
            async () =>
            {
                await first.Started;
                await first.Node.CreateClusterAsync();
            },
            Limit
        );
        first.Role = NodeRole.Manager;
        first.Id = first.Node.NodeId;
        foreach (SimulatedNode node in Nodes.Skip(1))
        {
            _operator.SetRole(node, NodeRole.Worker);
        }
    }

    /// <summary>Executes one command or fault, and lets some time pass.</summary>
    public void Execute(SimulatedAction action)
    {
        Note($"- {action}");
        SimulatedNode node = Nodes[action.Node];
        switch (action.Kind)
        {
            case SimulatedActionKind.Promote:
                _operator.SetRole(node, NodeRole.Manager);
                break;
            case SimulatedActionKind.Demote:
                _operator.SetRole(node, NodeRole.Worker);
                break;
            case SimulatedActionKind.Restart:
                Restart(node, action.IsNoticed);
                break;
            case SimulatedActionKind.ChangeAddress:
                node.Place.Address = action.Address;
                Restart(node, action.IsNoticed);
                break;
            case SimulatedActionKind.TurnOff:
                TurnOff(node, action.IsNoticed);
                break;
            case SimulatedActionKind.Isolate:
                _network.Isolate(node.Name);
                break;
            case SimulatedActionKind.Cut:
                _network.Cut(node.Name, Nodes[action.Other].Name);
                break;
            case SimulatedActionKind.Heal:
                _network.Heal();
                TurnOn();
                break;
            case SimulatedActionKind.JoinAgain:
                _operator.JoinAgain(node, action.Role);
                break;
            case SimulatedActionKind.Remove:
                _operator.Remove(node);
                break;
            case SimulatedActionKind.LoseDirectory:
                TryLoseDirectory(node, action.IsNoticed);
                break;
            default:
                throw new ArgumentException($"the action {action} is not supported", nameof(action));
        }

        // The operator counts each command after a manager has accepted it.
        if (
            action.Kind
            is not (
                SimulatedActionKind.Promote
                or SimulatedActionKind.Demote
                or SimulatedActionKind.JoinAgain
                or SimulatedActionKind.Remove
                or SimulatedActionKind.LoseDirectory
            )
        )
        {
            CountEffect(action.Kind);
        }

        _loop.RunFor(action.Pause);
    }

    /// <summary>Ends all faults, and waits until each node does what was commanded last.</summary>
    /// <param name="stable">The time for which this state must last.</param>
    /// <exception cref="TimeoutException">A node does not do what was commanded, or does not continue to do it.</exception>
    public void Settle(TimeSpan stable)
    {
        Note("- all faults end");
        _network.StopFaults();
        TurnOn();
        DateTimeOffset end = _loop.Now + Limit;
        DateTimeOffset? since = null;
        while (since is null || _loop.Now - since < stable)
        {
            string? problem = SimulatedManagersCheck.FindProblem(Nodes) ?? SimulatedManagersCheck.FindLostWrite(Nodes, _operator);
            since = problem is null ? since ?? _loop.Now : null;
            if (_loop.Now >= end)
            {
                throw new TimeoutException(problem ?? "the nodes do not stay in the commanded state");
            }

            _loop.RunFor(CheckInterval);
        }
    }

    /// <summary>Lets the operator write an object. No manager may ever lose it after a manager has acknowledged it.</summary>
    /// <param name="name">The name of the object.</param>
    public void Write(string name)
    {
        Note($"- write {name}");
        _operator.Write(name);
    }

    /// <summary>
    /// Crashes the machine of a node, and deletes its state directory. The machine starts again, and joins the managers as a new node.
    /// </summary>
    /// <param name="node">The node.</param>
    /// <param name="isNoticed">True if the other nodes notice the crash immediately.</param>
    /// <returns>False if too many managers would lose their directories. Then nothing happens.</returns>
    public bool TryLoseDirectory(SimulatedNode node, bool isNoticed)
    {
        if (!CanLoseDirectory(node))
        {
            return false;
        }

        if (node.Node.Life.Consensus is { } member)
        {
            _lost.Add(member.RaftId);
        }

        TurnOff(node, isNoticed);
        Note($"{node.Name} loses its state directory");
        node.Place.Erase();
        Start(node);
        _operator.JoinAfterLoss(node);

        // The leader notices a lost member after an election timeout. Until then, it accepts commands to remove other managers.
        _loop.RunFor(NoticeTime);
        return true;
    }

    /// <summary>Crashes the machine of a node, and starts it again. Everything that was not durable is lost.</summary>
    /// <param name="node">The node.</param>
    /// <param name="isNoticed">True if the other nodes notice the crash immediately. False if they notice it after a timeout.</param>
    public void Restart(SimulatedNode node, bool isNoticed)
    {
        TurnOff(node, isNoticed);
        Start(node);
    }

    /// <summary>Adds a line to <see cref="History"/>.</summary>
    public void Note(string text) => _history.Add($"{_loop.Now:HH:mm:ss.fff} {text}");

    /// <summary>Counts an action that had an effect.</summary>
    public void CountEffect(SimulatedActionKind kind) => _effects[kind] = _effects.GetValueOrDefault(kind) + 1;

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (SimulatedNode node in Nodes)
        {
            node.Meters?.Dispose();
        }
    }

    // In half of the clusters, new managers receive a snapshot, because the other managers no longer have all entries.
    private ManagerConsensusOptions CreateConsensusOptions() =>
        new()
        {
            Node = RaftOptions?.Invoke()
                ?? (_loop.Seed % 2 == 0 ? new RaftNodeOptions() : new RaftNodeOptions { SnapshotBytes = 8 * 1024, KeepBytes = 1024 }),
        };

    // Most members of each group that a manager knows must keep their directories. While a command changes the group, this is uncertain.
    private bool CanLoseDirectory(SimulatedNode node)
    {
        int managers = Nodes.Count(static n => n.Role == NodeRole.Manager && !n.IsRemoved);
        ulong own = node.Node.Life.Consensus?.RaftId ?? 0;
        return node.Id.Length > 0
            && !node.IsRemoved
            && Leader is not null
            && Nodes.All(static n => n.Command.IsCompleted && n.Place.State.HasState == n.Node.Life.Consensus is not null)
            && Nodes
                .Select(static n => n.Node.Life.Consensus?.Node.Members)
                .OfType<ConfState>()
                .All(group =>
                    group.Learners.Count == 0
                    && group.Voters.Count == managers
                    && !Nodes.Any(n =>
                        n.Role != NodeRole.Manager && n.Node.Life.Consensus is { } demoted && group.Voters.Contains(demoted.RaftId)
                    )
                    && group.Voters.Count(id => id != own && !_lost.Contains(id)) > managers / 2
                );
    }

    /// <summary>Crashes the machine of a node. It stays off.</summary>
    public void TurnOff(SimulatedNode node, bool isNoticed)
    {
        if (node.IsOff)
        {
            return;
        }

        Note($"{node.Name} loses its power");
        node.Host.Crash();
        _connections.Crash(node.Name, silently: !isNoticed);
        node.Place.Disk.CutPower();
        Workload?.Crash(node.Name);

        // The operator waits for this task before it uses the node.
        node.Started = new TaskCompletionSource().Task;
    }

    private void TurnOn()
    {
        foreach (SimulatedNode node in Nodes.Where(static n => n.IsOff))
        {
            Start(node);
        }
    }

    /// <summary>Starts a machine that is off.</summary>
    public void Start(SimulatedNode node)
    {
        Note($"{node.Name} starts at {node.Place.Address}");
        if (EndsOldConnections)
        {
            _connections.Crash(node.Name);
        }

        SimulatedHost host = _loop.AddHost(node.Name);
        host.MailboxWithoutSkips = RaftClockMailbox;
        node.Meters?.Dispose();
        node.Host = host;
        node.Meters = new SimulatedMeters();
        var executor = new InProcessExecutor(host);
        Workload?.RegisterOn(executor, node.Name);
        var options = new SwarmNodeOptions
        {
            Hostname = node.Name,
            Addresses = { Listen = node.Place.Address },
            Cluster = { IsOptional = true, Managers = node.Managers },
        };
        foreach ((string name, string value) in node.Labels)
        {
            options.Placement.EngineLabels[name] = value;
        }

        node.Node = new SwarmNode(
            options,
            new SwarmNodeDependencies
            {
                Executors = [executor],
                Identity = node.Place.Identity,
                Tasks = node.Tasks,
                Transport = new InMemoryNodeTransport(_connections.AddHost(node.Name, host.Create("network")), host.Create("services")),
                Issuer = _issuer,
                Mailboxes = host,
                Ids = new SeededIdGenerator(_seeds.Fork()),
                Seed = _seeds.NextUInt64(),
                ManagerState = node.Place.State,
                Consensus = CreateConsensusOptions(),
                Discovery = _hasNameService ? this : null,
                Meters = node.Meters,
                Agent = new SwarmAgentOptions { Metrics = Metrics },
                Loggers = _keepsLogs ? new SimulatedLoggers(text => Note($"    {node.Name}: {text}")) : NullLoggerFactory.Instance,
            }
        );
        node.Started = node.Node.StartAsync();
    }
}
