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
/// Combines operator commands with faults. Any node can become a manager, crash, stay offline, change its address, lose its network, be
/// removed, or leave and rejoin.
/// </summary>
internal sealed partial class SimulatedManagers : SimulatedWorld<SimulatedNode>, IManagerDiscovery
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan NoticeTime = TimeSpan.FromSeconds(5);
    private readonly Mailbox _operatorMailbox;
    private readonly SimulatedOperator _operator;
    private readonly HashSet<ulong> _lost = [];

    /// <summary>Creates a cluster. Call <see cref="Start()"/> to start its nodes.</summary>
    /// <param name="seed">The seed for all random choices.</param>
    /// <param name="nodes">The number of nodes.</param>
    /// <param name="hasNameService">True if every node can always look up the current addresses of all nodes.</param>
    /// <param name="keepsLogs">True to include the node logs in the history.</param>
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

    /// <summary>Gets the workload that all nodes can run, or null for none.</summary>
    public TestWorkload? Workload { get; init; }

    /// <summary>Gets the metrics that all nodes supply.</summary>
    public IReadOnlyList<ApplicationMetric> Metrics { get; init; } = [];

    /// <summary>Gets the factory for Raft options. If null, the options are derived from the seed.</summary>
    public Func<RaftNodeOptions>? RaftOptions { get; init; }

    /// <summary>Returns the current addresses of all nodes, as a name service would.</summary>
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

    /// <summary>Executes one command or fault, and advances time.</summary>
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

        // The operator counts each command once a manager has accepted it.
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

    /// <summary>Clears all faults, and waits until each node reflects its last command.</summary>
    /// <param name="stable">How long this state must last.</param>
    /// <exception cref="TimeoutException">A node does not reach the commanded state, or does not stay in it.</exception>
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
                throw new TimeoutException(problem ?? "the nodes did not stay in the requested state");
            }

            Loop.RunFor(CheckInterval);
        }
    }

    /// <summary>Has the operator write an object. Once the write is acknowledged, no manager may ever lose it.</summary>
    public void Write(string name)
    {
        Note($"- write {name}");
        _operator.Write(name);
    }

    /// <summary>
    /// Crashes a node's machine and deletes its state directory. The machine restarts and joins the managers as a new node.
    /// </summary>
    /// <param name="isNoticed">True if the other nodes notice the crash immediately.</param>
    /// <returns>False if nothing was done because too many managers would lose their directories.</returns>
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

    /// <summary>Crashes and restarts a node's machine. Anything that was not durable is lost.</summary>
    /// <param name="isNoticed">True if the other nodes notice the crash immediately; false if they notice it only after a timeout.</param>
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
        foreach (ApplicationMetric metric in Metrics)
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

    // In every Raft configuration that a manager knows, a majority must keep their directories. That is uncertain during a membership
    // change.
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
