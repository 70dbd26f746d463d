// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Raft;
using Swarm.Runtime;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>
/// The commands of an operator, together with faults. Each node can become a manager, crash, stay off, move to another address, lose its
/// network, be removed, and leave and join again.
/// </summary>
internal sealed partial class SimulatedManagers : SimulatedWorld<SimulatedNode>, IManagerDiscovery
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan NoticeTime = TimeSpan.FromSeconds(5);
    private readonly Mailbox _operatorMailbox;
    private readonly SimulatedOperator _operator;
    private readonly HashSet<ulong> _lost = [];

    /// <summary>Creates a cluster. Call <see cref="Start()"/> to start its nodes.</summary>
    /// <param name="seed">The seed of all random choices.</param>
    /// <param name="nodes">The number of nodes.</param>
    /// <param name="hasNameService">True if each node always finds the current addresses of all nodes.</param>
    /// <param name="keepsLogs">True if the history contains the logs of the nodes.</param>
    public SimulatedManagers(ulong seed, int nodes, bool hasNameService = true, bool keepsLogs = false)
        : base(seed, keepsLogs)
    {
        Limit = TimeSpan.FromMinutes(10);
        _operatorMailbox = Loop.AddHost("operator").Create("operator");
        _operator = new SimulatedOperator(this, _operatorMailbox, AddExternalHost("operator", _operatorMailbox));
        Machines.AddRange(
            Enumerable.Range(1, nodes).Select(number => new SimulatedNode(number) { Discovery = hasNameService ? this : null })
        );
    }

    /// <summary>Gets the workload that all nodes can run. Null: none.</summary>
    public TestWorkload? Workload { get; init; }

    /// <summary>Gets the metrics that all nodes supply.</summary>
    public IReadOnlyList<Swarm.Agent.Internal.ApplicationMetric> Metrics { get; init; } = [];

    /// <summary>Gets the function that creates the Raft options. Null: the seed selects them.</summary>
    public Func<RaftNodeOptions>? RaftOptions { get; init; }

    /// <summary>Returns the current addresses of all nodes, as a name service does.</summary>
    public ValueTask<IReadOnlyList<string>> GetManagersAsync(CancellationToken cancellationToken = default) =>
        new([.. Machines.Select(static node => node.Endpoint)]);

    /// <summary>Starts all nodes. The first node creates the cluster, and the others join it as workers.</summary>
    public void Start()
    {
        CreateCluster();
        Settle(TimeSpan.Zero);
    }

    /// <summary>Starts all nodes like <see cref="Start()"/>, but does not wait until they have joined.</summary>
    public void CreateCluster()
    {
        PowerOnAll();
        SimulatedNode first = Machines[0];
        Loop.Run(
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
        foreach (SimulatedNode node in Machines.Skip(1))
        {
            _operator.SetRole(node, NodeRole.Worker);
        }
    }

    /// <summary>Executes one command or fault, and lets some time pass.</summary>
    public void Execute(SimulatedAction action)
    {
        Note($"- {action}");
        SimulatedNode node = Machines[action.Node];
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
                node.Endpoint = action.Address;
                Restart(node, action.IsNoticed);
                break;
            case SimulatedActionKind.TurnOff:
                Kill(node, silently: !action.IsNoticed);
                break;
            case SimulatedActionKind.Isolate:
                Isolate(node);
                break;
            case SimulatedActionKind.Cut:
                Network.Cut(node.Name, Machines[action.Other].Name);
                break;
            case SimulatedActionKind.Heal:
                StopFaults();
                PowerOnAll();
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

        Loop.RunFor(action.Pause);
    }

    /// <summary>Ends all faults, and waits until each node does what was commanded last.</summary>
    /// <param name="stable">The time for which this state must last.</param>
    /// <exception cref="TimeoutException">A node does not do what was commanded, or does not continue to do it.</exception>
    public void Settle(TimeSpan stable)
    {
        Note("- all faults end");
        StopFaults();
        PowerOnAll();
        DateTimeOffset end = Loop.Now + Limit;
        DateTimeOffset? since = null;
        while (since is null || Loop.Now - since < stable)
        {
            string? problem = SimulatedManagersCheck.FindProblem(Machines) ?? SimulatedManagersCheck.FindLostWrite(Machines, _operator);
            since = problem is null ? since ?? Loop.Now : null;
            if (Loop.Now >= end)
            {
                throw new TimeoutException(problem ?? "the nodes do not stay in the commanded state");
            }

            Loop.RunFor(CheckInterval);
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
    /// <param name="isNoticed">True if the other nodes notice the crash immediately.</param>
    /// <returns>False if too many managers would lose their directories. Then nothing happens.</returns>
    public bool TryLoseDirectory(SimulatedNode node, bool isNoticed)
    {
        if (!CanLoseDirectory(node))
        {
            return false;
        }

        if (node.Node.Lifecycle.Consensus is { } member)
        {
            _lost.Add(member.RaftId);
        }

        Kill(node, silently: !isNoticed);
        Note($"{node.Name} loses its state directory");
        node.Directory = MachineDirectory.Create();
        Start(node);
        _operator.JoinAfterLoss(node);

        // The leader notices a lost member after an election timeout. Until then, it accepts commands to remove other managers.
        Loop.RunFor(NoticeTime);
        return true;
    }

    /// <summary>Crashes the machine of a node, and starts it again. Everything that was not durable is lost.</summary>
    /// <param name="isNoticed">True if the other nodes notice the crash immediately. False if they notice it after a timeout.</param>
    public void Restart(SimulatedNode node, bool isNoticed)
    {
        Kill(node, silently: !isNoticed);
        Start(node);
    }

    protected override void OnBoot(SimulatedNode node)
    {
        node.Host.MailboxWithoutSkips = RaftClockMailbox;
        if (EndsOldConnections)
        {
            CloseStaleConnections(node);
        }
    }

    protected override void Configure(ISwarmBuilder builder, SimulatedNode node)
    {
        var executor = new InProcessExecutor(node.Host);
        Workload?.RegisterOn(executor, node.Name);
        builder.Services.AddSingleton<IExecutor>(executor).AddSingleton(CreateConsensusOptions());
        foreach (Swarm.Agent.Internal.ApplicationMetric metric in Metrics)
        {
            builder.Services.AddSingleton(metric);
        }

        builder.Services.Configure<SwarmNodeOptions>(options =>
        {
            options.Addresses.Listen = node.Endpoint;
            options.Cluster.IsOptional = true;
            options.Cluster.Managers = node.Managers;
            foreach ((string name, string value) in node.Labels)
            {
                options.Placement.EngineLabels[name] = value;
            }
        });
    }

    protected override void OnKilled(SimulatedNode node)
    {
        Workload?.Crash(node.Name);

        // The operator waits for this task before it uses the node.
        node.Started = new TaskCompletionSource().Task;
    }

    // In half of the clusters, new managers receive a snapshot, because the other managers no longer have all entries.
    private ManagerConsensusOptions CreateConsensusOptions() =>
        new()
        {
            Node = RaftOptions?.Invoke()
                ?? (Loop.Seed % 2 == 0 ? new RaftNodeOptions() : new RaftNodeOptions { SnapshotBytes = 8 * 1024, KeepBytes = 1024 }),
        };

    // Most members of each group that a manager knows must keep their directories. While a command changes the group, this is uncertain.
    private bool CanLoseDirectory(SimulatedNode node)
    {
        int managers = Machines.Count(static n => n.Role == NodeRole.Manager && !n.IsRemoved);
        ulong own = node.Node.Lifecycle.Consensus?.RaftId ?? 0;
        return node.Id.Length > 0
            && !node.IsRemoved
            && FindLeader() is not null
            && Machines.All(static n => n.Command.IsCompleted && n.Directory.Manager.HasState == n.Node.Lifecycle.Consensus is not null)
            && Machines
                .Select(static n => n.Node.Lifecycle.Consensus?.Node.Members)
                .OfType<ConfState>()
                .All(group =>
                    group.Learners.Count == 0
                    && group.Voters.Count == managers
                    && !Machines.Any(n =>
                        n.Role != NodeRole.Manager && n.Node.Lifecycle.Consensus is { } demoted && group.Voters.Contains(demoted.RaftId)
                    )
                    && group.Voters.Count(id => id != own && !_lost.Contains(id)) > managers / 2
                );
    }
}
