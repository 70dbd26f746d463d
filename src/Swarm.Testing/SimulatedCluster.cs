// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Agent;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Hosting.Internal;
using Swarm.Jobs;
using Swarm.Manager;
using Swarm.Raft.Storage;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Swarm.Store;

namespace Swarm.Testing;

/// <summary>
/// A deterministic, single-threaded cluster that runs real node code in simulated time, with one manager and any number of workers. Tests
/// can crash nodes and cut network links, and the same seed reproduces the same run. This type is not thread-safe.
/// </summary>
public sealed class SimulatedCluster
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan RestartDelay = TimeSpan.FromSeconds(10);

    private readonly SimulatedClusterOptions _options;
    private readonly ILoggerFactory _loggers;
    private readonly List<SimulatedClusterNode> _nodes = [];
    private readonly InMemoryNetwork _rpcNetwork;
    private readonly SeededRandom _seeds;
    private readonly CertificateIssuer _issuer;
    private readonly Mailbox _operator;
    private readonly Mailbox _supervisor;
    private SwarmManager _manager = null!;

    /// <summary>Creates a cluster. Call <see cref="Start"/> to start its nodes.</summary>
    /// <param name="options">The options, or null to use the defaults.</param>
    /// <param name="loggers">The logger factory for the nodes, or null to disable logging.</param>
    public SimulatedCluster(SimulatedClusterOptions? options = null, ILoggerFactory? loggers = null)
    {
        _options = options ?? new SimulatedClusterOptions();
        _loggers = loggers ?? NullLoggerFactory.Instance;
        Loop = new SimulationLoop(_options.Seed);
        Network = new SimulatedNetwork(Loop);
        _seeds = Loop.ForkRandom();
        _issuer = new SimulatedCertificateIssuer(Loop.ForkRandom());
        _rpcNetwork = new InMemoryNetwork(
            new InMemoryNetworkOptions { Policy = Network, Issuer = _issuer },
            _loggers.CreateLogger<InMemoryNetwork>()
        );
        _operator = Loop.AddHost("operator").Create("operator");
        _supervisor = Loop.AddHost("supervisor").Create("supervisor");
        for (int i = 0; i <= _options.Workers; i++)
        {
            _nodes.Add(new SimulatedClusterNode(i, _seeds.NextUInt64()));
        }
    }

    /// <summary>Gets the event loop that drives the simulation and its clock.</summary>
    public SimulationLoop Loop { get; }

    /// <summary>Gets the simulated network.</summary>
    public SimulatedNetwork Network { get; }

    /// <summary>Gets the workload that tracks which tasks are actually running.</summary>
    public TestWorkload Workload { get; } = new();

    /// <summary>Gets all nodes. The first node is the manager.</summary>
    public IReadOnlyList<SimulatedClusterNode> Nodes => _nodes;

    /// <summary>Gets the manager.</summary>
    public SimulatedClusterNode Manager => _nodes[0];

    /// <summary>Gets the committed state of the cluster.</summary>
    public StoreView State => _manager.Writer.Committed;

    /// <summary>Gets the manager's current writer.</summary>
    internal StoreWriter Writer => _manager.Writer;

    /// <summary>Gets or sets a callback that runs just before the manager crashes or steps down.</summary>
    internal Action? BeforeLeaderFails { get; set; }

    /// <summary>
    /// Gets a client connected to the manager. It is replaced when the manager restarts. Wrap its calls in <see cref="Call{T}"/> so that
    /// simulated time advances.
    /// </summary>
    public SwarmClient Client { get; private set; } = null!;

    /// <summary>Starts all nodes and runs the simulation until they are READY. Network faults are disabled during startup.</summary>
    /// <exception cref="InvalidOperationException">The nodes were not READY within 10 minutes of simulated time.</exception>
    public void Start()
    {
        StartManager();
        foreach (SimulatedClusterNode worker in _nodes.Skip(1))
        {
            StartWorker(worker);
        }

        Require(
            Loop.RunUntil(() => State.All<Node>().Count(n => n.Status?.State == NodeStatus.Types.State.Ready) == _nodes.Count, CallTimeout),
            "all nodes are READY"
        );
        Network.Options.MinDelay = _options.Network.MinDelay;
        Network.Options.MaxDelay = _options.Network.MaxDelay;
        Network.Options.LossProbability = _options.Network.LossProbability;
        Network.Options.ResetProbability = _options.Network.ResetProbability;
    }

    /// <summary>Adds a worker and starts it. The worker joins and becomes READY while the simulation runs.</summary>
    /// <returns>The new node.</returns>
    public SimulatedClusterNode AddWorker()
    {
        var node = new SimulatedClusterNode(_nodes.Count, _seeds.NextUInt64());
        _nodes.Add(node);
        StartWorker(node);
        return node;
    }

    /// <summary>Simulates a power failure on a node. Its in-process tasks die, and a manager may lose uncommitted entries.</summary>
    /// <param name="node">A running node.</param>
    /// <exception cref="InvalidOperationException">The node is not running.</exception>
    public void Crash(SimulatedClusterNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        if (!node.IsUp)
        {
            throw new InvalidOperationException($"{node.Name} cannot crash because it is not running.");
        }

        if (node == Manager)
        {
            BeforeLeaderFails?.Invoke();
        }

        node.Host!.Crash();
        node.Disk.CutPower();
        _rpcNetwork.Crash(node.Name);
        Workload.Crash(node.Name);
    }

    /// <summary>Restarts a crashed node from its disk. For the manager, runs the simulation until it regains leadership.</summary>
    /// <param name="node">A crashed node.</param>
    public void Restart(SimulatedClusterNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        if (node == Manager)
        {
            StartManager();
        }
        else
        {
            StartWorker(node);
        }
    }

    /// <summary>Starts a call and runs the simulation until the call is complete.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    /// <param name="call">The call, typically made on <see cref="Client"/>.</param>
    /// <returns>The result of the call.</returns>
    public T Call<T>(Func<Task<T>> call) => Loop.Run(_operator, call, CallTimeout);

    /// <summary>Starts a call without a result, and runs the simulation until the call is complete.</summary>
    /// <param name="call">The call, typically made on <see cref="Client"/>.</param>
    public void Call(Func<Task> call) => Loop.Run(_operator, call, CallTimeout);

    /// <summary>
    /// Schedules the manager to step down, after which it is soon reelected. In-flight entries may still commit after their callers receive
    /// <see cref="SwarmErrorCode.OutcomeUnknown"/>.
    /// </summary>
    /// <param name="after">The simulated delay before the manager steps down.</param>
    public void LoseLeadership(TimeSpan after) =>
        _supervisor.Post(async () =>
        {
            await Task.Delay(after, _supervisor.Time);
            BeforeLeaderFails?.Invoke();
            _manager.Consensus.StepDown();
        });

    /// <summary>
    /// Determines whether the cluster has converged: every desired task is running and reported as RUNNING, and no other tasks are running.
    /// </summary>
    /// <returns>True if the cluster has converged.</returns>
    public bool IsConverged() => ClusterInvariants.FindDifference(State, Workload) is null;

    /// <summary>Runs the simulation until the cluster converges.</summary>
    /// <param name="timeout">The maximum simulated time.</param>
    /// <exception cref="InvalidOperationException">The cluster did not converge in time. The message names the first
    /// difference.</exception>
    public void Converge(TimeSpan timeout)
    {
        // Check only after a change, because a full check at each of a million steps would be too slow.
        (StoreView State, long Workload) checkedState = default;
        bool LooksConverged()
        {
            var now = (State, Workload.Version);
            if (now == checkedState)
            {
                return false;
            }

            checkedState = now;
            return IsConverged();
        }

        if (!Loop.RunUntil(LooksConverged, timeout))
        {
            throw new InvalidOperationException(
                $"seed {Loop.Seed}: did not converge within {timeout}: {ClusterInvariants.FindDifference(State, Workload)}"
            );
        }
    }

    private void StartManager()
    {
        Task started = StartNode(Manager, join: false);
        Manager.Disk.Fault = DelayLog;
        Require(Loop.RunUntil(() => started.IsCompleted, CallTimeout), "the manager starts");
        started.GetAwaiter().GetResult();
        _manager = Manager.Node!.Manager!;

        IRpcConnection control = _rpcNetwork
            .AddHost(Manager.Name, _operator)
            .CreateConnector(RpcTrust.Mutual(Manager.Node.Credentials))
            .Connect(Manager.Address, SwarmRoleNames.Manager);
        Client = new SwarmClient(control.Invoker, _operator.Time, Timeout.InfiniteTimeSpan);
        Require(Loop.RunUntil(() => _manager.Writer.IsLeading, CallTimeout), "the manager leads");
    }

    private void StartWorker(SimulatedClusterNode node)
    {
        Task started = StartNode(node, join: true);
        RestartIfStartFails(node, node.Host!, started);
    }

    // Simulates disk latency for the Raft log thread only. Returns an errno value, where 0 means success.
    private int DelayLog(DiskOperation operation, string path, long offset)
    {
        bool isLog = SynchronizationContext.Current is Mailbox mailbox && mailbox.Name == $"{Manager.Name}/raft-log";
        if (isLog && operation == DiskOperation.Flush && _options.MaxCommitDelay > TimeSpan.Zero)
        {
            Manager.Host!.BlockMailbox(_seeds.NextTimeSpan(TimeSpan.FromTicks(1), _options.MaxCommitDelay));
        }

        return 0;
    }

    private Task StartNode(SimulatedClusterNode node, bool join)
    {
        SimulatedHost host = Loop.AddHost(
            node.Name,
            join ? _seeds.NextTimeSpan(-_options.MaxClockOffset, _options.MaxClockOffset) : TimeSpan.Zero
        );
        node.Host = host;
        InMemoryHost rpcHost = _rpcNetwork.AddHost(node.Name, host.Create("network"));
        var executor = new InProcessExecutor(
            host,
            new InProcessExecutorOptions { NanoCpus = _options.NanoCpus, MemoryBytes = _options.MemoryBytes }
        );
        Workload.RegisterOn(executor, node.Name);
        IExecutor[] created = _options.CreateExecutors(node.Name, host.Time);
        var manager = new SwarmManagerOptions
        {
            Store = new StoreWriterOptions { DetectMutation = true, VerifyEntries = true },
            Controllers = _options.Controllers,
            PlacementPlugins = _options.PlacementPlugins,
        };
        manager.AddFeature(new JobsFeature());
        var agent = new SwarmAgentOptions { VolumeDirectory = "/volumes" };
        if (_options.CreateVolumePlugins is { } createPlugins)
        {
            manager.UseVolumePlugins(createPlugins(node.Name));
            agent.UseVolumePlugins(createPlugins(node.Name));
        }

        node.Node = new SwarmNode(
            new SwarmNodeOptions
            {
                Hostname = node.Name,
                Addresses = { Listen = node.Address },
                Cluster =
                {
                    JoinAddress = join ? Manager.Address : "",
                    JoinToken = join ? State.GetByName<Cluster>(SwarmDefaults.ClusterName)!.RootCa.JoinTokens.Worker : "",
                },
                StartTimeout = TimeSpan.FromMinutes(5),
                Placement = { GenericResources = _options.GenericResources },
            },
            new SwarmNodeDependencies
            {
                Executors = _options.PrefersCreatedExecutors ? [.. created, executor] : [executor, .. created],
                Identity = node.Identity,
                Tasks = node.Tasks,
                Transport = new InMemoryNodeTransport(rpcHost, host.Create("services")),
                Issuer = _issuer,
                Mailboxes = host,
                Ids = new SeededIdGenerator(_seeds.Fork()),
                Seed = _seeds.NextUInt64(),
                ManagerState = new ManagerStateDirectory("/state", node.Disk)
                {
                    LogOptions = static path => new RaftDiskOptions { Directory = path, SegmentBytes = 64 * 1024 },
                },
                // A lone manager sends no heartbeats, so tick less often to keep long simulations fast.
                Consensus = new ManagerConsensusOptions { TickInterval = TimeSpan.FromSeconds(1) },
                Manager = manager,
                Agent = agent,
                Loggers = _loggers,
            }
        );
        return node.Node.StartAsync();
    }

    // Restarts a worker that couldn't reach the manager, as systemd would. Any other startup error fails the simulation.
    private void RestartIfStartFails(SimulatedClusterNode node, SimulatedHost host, Task started) =>
        host.Create("watch")
            .Post(async () =>
            {
                try
                {
                    await started;
                }
                catch (SwarmException e) when (e.Code is SwarmErrorCode.Unavailable or SwarmErrorCode.DeadlineExceeded)
                {
                    _supervisor.Post(() => RestartAsync(node, host));
                }
            });

    private async Task RestartAsync(SimulatedClusterNode node, SimulatedHost failed)
    {
        if (node.Host == failed && node.IsUp)
        {
            Crash(node);
            await Task.Delay(RestartDelay, _supervisor.Time);
            if (!node.IsUp)
            {
                Restart(node);
            }
        }
    }

    private void Require(bool condition, string what)
    {
        if (!condition)
        {
            throw new InvalidOperationException($"seed {Loop.Seed}: condition not met within {CallTimeout}: {what}");
        }
    }
}
