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
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Swarm.Store;
using Swarm.Store.Internal;

namespace Swarm.Testing;

/// <summary>
/// A complete cluster in one thread with simulated time. It has one manager and any number of workers, which run the same code as real nodes.
/// Tests can crash workers and cut links. The same seed gives the same run. Not thread-safe.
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

    /// <summary>Creates a cluster. <see cref="Start"/> starts its nodes.</summary>
    /// <param name="options">The options; null for the defaults.</param>
    /// <param name="loggers">The factory for the loggers of the nodes; null for no logs.</param>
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
            _nodes.Add(new SimulatedClusterNode(i));
        }
    }

    /// <summary>Gets the simulation, which has the clock and all events.</summary>
    public SimulationLoop Loop { get; }

    /// <summary>Gets the simulated network.</summary>
    public SimulatedNetwork Network { get; }

    /// <summary>Gets the tasks that really run.</summary>
    public TestWorkload Workload { get; } = new();

    /// <summary>Gets all nodes. The first node is the manager.</summary>
    public IReadOnlyList<SimulatedClusterNode> Nodes => _nodes;

    /// <summary>Gets the manager.</summary>
    public SimulatedClusterNode Manager => _nodes[0];

    /// <summary>Gets the committed state of the cluster.</summary>
    public StoreView State => Manager.Node!.Manager!.Writer.Committed;

    /// <summary>Gets the counters of the manager's writer.</summary>
    internal WriterCounters Counters => Manager.Node!.Manager!.Writer.Counters;

    /// <summary>Gets a client of the manager. Use <see cref="Call{T}"/> for its calls, because they need simulated time.</summary>
    public SwarmClient Client { get; private set; } = null!;

    /// <summary>Starts the manager and the workers, and runs the simulation until all nodes are READY. The network has no faults during the
    /// start.</summary>
    /// <exception cref="InvalidOperationException">The nodes were not READY within 10 minutes of simulated time.</exception>
    public void Start()
    {
        StartNode(Manager, join: false);
        IRpcConnection control = _rpcNetwork
            .AddHost(Manager.Name, _operator)
            .CreateConnector(RpcTrust.Mutual(Manager.Node!.Credentials))
            .Connect(Manager.Address, SwarmRoleNames.Manager);
        Client = new SwarmClient(control.Invoker, _operator.Time);
        Call(() => Client.Clusters.ResolveAsync(SwarmDefaults.ClusterName)); // Succeeds when the cluster exists.
        foreach (SimulatedClusterNode worker in _nodes.Skip(1))
        {
            StartNode(worker, join: true);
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
        var node = new SimulatedClusterNode(_nodes.Count);
        _nodes.Add(node);
        StartNode(node, join: true);
        return node;
    }

    /// <summary>Crashes a worker. Its in-process tasks end, and its disk keeps its content.</summary>
    /// <param name="node">A running worker.</param>
    /// <exception cref="InvalidOperationException">The node is the manager, or it does not run.</exception>
    public void Crash(SimulatedClusterNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        if (node == Manager || !node.IsUp)
        {
            throw new InvalidOperationException(
                $"{node.Name} cannot crash. It is the manager, which has its state only in memory, or it does not run."
            );
        }

        node.Host!.Crash();
        _rpcNetwork.Crash(node.Name);
        Workload.Crash(node.Name);
    }

    /// <summary>Starts a crashed worker again. The worker uses the content of its disk.</summary>
    /// <param name="node">A crashed worker.</param>
    public void Restart(SimulatedClusterNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        StartNode(node, join: true);
    }

    /// <summary>Starts a call and runs the simulation until the call is complete.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    /// <param name="call">The call, usually of <see cref="Client"/>.</param>
    /// <returns>The result of the call.</returns>
    public T Call<T>(Func<Task<T>> call) => Loop.Run(_operator, call, CallTimeout);

    /// <summary>Starts a call without a result, and runs the simulation until the call is complete.</summary>
    /// <param name="call">The call, usually of <see cref="Client"/>.</param>
    public void Call(Func<Task> call) => Loop.Run(_operator, call, CallTimeout);

    /// <summary>
    /// Schedules that the manager loses its leadership. Shortly after that, it becomes the leader again. Some of the entries in flight are
    /// lost. Others are committed later, after their callers have received <see cref="SwarmErrorCode.OutcomeUnknown"/>.
    /// </summary>
    /// <param name="after">The simulated time until the manager loses its leadership.</param>
    /// <exception cref="InvalidOperationException"><see cref="SimulatedClusterOptions.Log"/> is null.</exception>
    public void LoseLeadership(TimeSpan after)
    {
        FaultyProposer log = Manager.Log
            ?? throw new InvalidOperationException(
                "The manager cannot lose its leadership with the default log. Set SimulatedClusterOptions.Log."
            );
        _supervisor.Post(async () =>
        {
            await Task.Delay(after, _supervisor.Time);
            log.LoseLeadership();
        });
    }

    /// <summary>Gets how often the manager lost its leadership.</summary>
    public int TermsEnded => Manager.Log?.TermsEnded ?? 0;

    /// <summary>Gets the number of entries that were proposed but lost when their term ended.</summary>
    public int EntriesLost => Manager.Log?.EntriesLost ?? 0;

    /// <summary>Gets the number of entries that were committed after their term had ended.</summary>
    public int EntriesCommittedLate => Manager.Log?.EntriesCommittedLate ?? 0;

    /// <summary>
    /// Checks whether the cluster is converged. Then each service has all its tasks running, the manager knows them as RUNNING, and no
    /// other task runs.
    /// </summary>
    /// <returns>True if the cluster is converged.</returns>
    public bool IsConverged() => ClusterInvariants.FindDifference(State, Workload) is null;

    /// <summary>Runs the simulation until the cluster is converged.</summary>
    /// <param name="timeout">The maximum simulated time.</param>
    /// <exception cref="InvalidOperationException">The cluster did not converge in time. The message names the first
    /// difference.</exception>
    public void Converge(TimeSpan timeout)
    {
        // A full check after each of a million steps would take too long. So the check runs only after a change.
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
                $"seed {Loop.Seed}: not converged after {timeout}: {ClusterInvariants.FindDifference(State, Workload)}"
            );
        }
    }

    private void StartNode(SimulatedClusterNode node, bool join)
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
        node.Node = new SwarmNode(
            new SwarmNodeOptions
            {
                Hostname = node.Name,
                Listen = node.Address,
                JoinAddress = join ? Manager.Address : "",
                // The token changes with the root certificate.
                JoinToken = join ? State.GetByName<Cluster>(SwarmDefaults.ClusterName)!.RootCa.JoinTokens.Worker : "",
                StartTimeout = TimeSpan.FromMinutes(5),
                GenericResources = _options.GenericResources,
            },
            new SwarmNodeDependencies
            {
                Executors = [executor],
                Identity = node.Identity,
                Tasks = node.Tasks,
                Transport = new InMemoryNodeTransport(rpcHost, host.Create("services")),
                Issuer = _issuer,
                Mailboxes = host,
                Ids = new SeededIdGenerator(_seeds.Fork()),
                Seed = _seeds.NextUInt64(),
                Proposer = _options.Log is { } faults
                    ? mailbox => Manager.Log = new FaultyProposer(mailbox, _seeds.NextUInt64(), faults)
                    : null,
                Manager = new SwarmManagerOptions
                {
                    Store = new StoreWriterOptions { DetectMutation = true, VerifyEntries = true },
                    VolumePlugins = _options.Storage?.CreatePlugins(node.Name),
                },
                Agent = new SwarmAgentOptions { VolumePlugins = _options.Storage?.CreatePlugins(node.Name), VolumeDirectory = "/volumes" },
                Loggers = _loggers,
            }
        );
        Task started = node.Node.StartAsync();
        if (node == Manager)
        {
            Require(Loop.RunUntil(() => started.IsCompleted, CallTimeout), "the manager starts");
            started.GetAwaiter().GetResult();
        }
        else
        {
            RestartIfStartFails(node, host, started);
        }
    }

    // Restarts a worker that could not reach its manager, as a service manager such as systemd does. Any other error at the start fails the
    // simulation.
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

    private async void RestartAsync(SimulatedClusterNode node, SimulatedHost failed)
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
            throw new InvalidOperationException($"seed {Loop.Seed}: this did not happen within {CallTimeout}: {what}");
        }
    }
}
