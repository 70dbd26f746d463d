// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using Swarm.Agent.Internal;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Hosting.Internal;
using Swarm.Jobs;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Swarm.Store;

namespace Swarm.Testing;

/// <summary>
/// An in-process test cluster of real nodes, with any number of managers. The nodes use real certificates with an in-memory network and
/// disks. Do not call its methods concurrently.
/// </summary>
/// <remarks>
/// The cluster runs on either the system clock or a fake clock, which advances only while a cluster method is waiting. For seeded fault
/// injection, use <see cref="SimulatedCluster"/>.
/// </remarks>
public sealed class TestCluster : IAsyncDisposable
{
    private const string WorkerClientsLabel = "swarm.ext.v1.worker-clients";

    private readonly TestClusterOptions _options;
    private readonly TestClusterMailboxes _mailboxes;
    private readonly TestClusterClock _clock;
    private readonly TestClusterLinks _links = new();
    private readonly InMemoryNetwork _network;
    private readonly TestClusterWatch _watch;
    private readonly List<TestClusterNode> _nodes = [];
    private ulong _starts;
    private JoinTokens _tokens = new();

    private TestCluster(TestClusterOptions options)
    {
        _options = options;
        _mailboxes = new TestClusterMailboxes(options.Time);
        Action<TimeSpan>? advance = options.Advance;
        if (advance is null && options.Time is FakeTimeProvider fake)
        {
            advance = fake.Advance;
        }

        _clock = new TestClusterClock(_mailboxes, advance);
        _network = new InMemoryNetwork(
            new InMemoryNetworkOptions { Policy = _links, Issuer = Issuer },
            logger: options.Loggers.CreateLogger<InMemoryNetwork>()
        );
        _watch = new TestClusterWatch(() => FindLeader()?.Node!.Manager!.Writer, Workload);
    }

    /// <summary>
    /// The certificate issuer for all test clusters and nodes. Swarm's tests override it on platforms where the default issuer can't create
    /// keys.
    /// </summary>
    internal static CertificateIssuer Issuer { get; set; } = CertificateIssuer.Default;

    /// <summary>Gets all nodes, including stopped ones. The initial managers come first.</summary>
    public IReadOnlyList<TestClusterNode> Nodes => _nodes;

    /// <summary>Gets the current leader.</summary>
    /// <exception cref="InvalidOperationException">
    /// The cluster currently has no leader. Use <see cref="ConvergeAsync"/> to wait for one to be elected.
    /// </exception>
    public TestClusterNode Leader =>
        FindLeader()
        ?? throw new InvalidOperationException(
            "The cluster currently has no leader. Wait for one with ConvergeAsync or WaitUntilAsync. "
                + "An election requires a quorum of managers."
        );

    /// <summary>Gets a client connected to the leader, or to another running manager if there is no leader.</summary>
    /// <value>The client changes when its manager stops, so do not cache it.</value>
    /// <exception cref="InvalidOperationException">No manager is running.</exception>
    public SwarmClient Client =>
        (FindLeader() ?? _nodes.Find(static n => n.Node?.Manager is not null))?.Node!.Client
        ?? throw new InvalidOperationException("No manager is running. Start one with StartAsync.");

    /// <summary>Gets the workload that tracks running tasks for services created with <see cref="TestWorkload.Service"/>.</summary>
    public TestWorkload Workload { get; } = new();

    /// <summary>Gets the leader's view of the committed cluster state.</summary>
    /// <exception cref="InvalidOperationException">The cluster currently has no leader.</exception>
    public StoreView State => Writer.Committed;

    /// <summary>Gets the leader's writer. Its commands bypass validation, so a test can arrange states that the API rejects.</summary>
    /// <exception cref="InvalidOperationException">The cluster currently has no leader.</exception>
    public StoreWriter Writer => Leader.Node!.Manager!.Writer;

    /// <summary>Starts a cluster and waits until all its nodes are READY.</summary>
    /// <param name="managers">The number of managers, at least 1. Managers also run tasks.</param>
    /// <param name="workers">The number of workers.</param>
    /// <param name="cancellationToken">Cancels startup.</param>
    /// <returns>The running cluster.</returns>
    /// <exception cref="TimeoutException">The nodes were not READY within 5 minutes.</exception>
    public static Task<TestCluster> StartAsync(int managers, int workers, CancellationToken cancellationToken = default) =>
        StartAsync(new TestClusterOptions { Managers = managers, Workers = workers }, cancellationToken);

    /// <summary>Starts a cluster and waits until all its nodes are READY.</summary>
    /// <param name="options">The options, or null to use the defaults.</param>
    /// <param name="cancellationToken">Cancels startup.</param>
    /// <returns>The running cluster.</returns>
    /// <exception cref="TimeoutException">The nodes were not READY within <see cref="TestClusterOptions.StartTimeout"/>.</exception>
    public static async Task<TestCluster> StartAsync(TestClusterOptions? options = null, CancellationToken cancellationToken = default)
    {
        options ??= new TestClusterOptions();
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Managers, 1);
        ArgumentOutOfRangeException.ThrowIfNegative(options.Workers);
        var cluster = new TestCluster(options);
        try
        {
            await cluster.StartAsync(cluster.CreateNode(), joinToken: "", cancellationToken);
            Cluster settings = await cluster.Client.Clusters.ResolveAsync(SwarmDefaults.ClusterName, cancellationToken);
            cluster._tokens = settings.RootCa.JoinTokens;
            if (options.ConfigureNode is not null)
            {
                await cluster.TrustWorkersAsync(settings.Id, cancellationToken);
            }

            while (cluster._nodes.Count < options.Managers)
            {
                await cluster.AddManagerAsync(cancellationToken);
            }

            while (cluster._nodes.Count < options.Managers + options.Workers)
            {
                await cluster.AddWorkerAsync(cancellationToken);
            }

            await cluster.WaitUntilAsync(
                "all nodes are READY",
                s => CountReady(s) == cluster._nodes.Count,
                options.StartTimeout,
                cancellationToken
            );
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Adds a worker and waits for it to join. It becomes READY shortly afterward.</summary>
    /// <param name="cancellationToken">Cancels startup.</param>
    /// <returns>The new node.</returns>
    public Task<TestClusterNode> AddWorkerAsync(CancellationToken cancellationToken = default) =>
        AddAsync(_tokens.Worker, cancellationToken);

    /// <summary>Adds a manager and waits for it to join. It becomes READY shortly afterward.</summary>
    /// <param name="cancellationToken">Cancels startup.</param>
    /// <returns>The new node.</returns>
    public Task<TestClusterNode> AddManagerAsync(CancellationToken cancellationToken = default) =>
        AddAsync(_tokens.Manager, cancellationToken);

    /// <summary>Gracefully shuts down a node and its tasks, notifying the managers.</summary>
    /// <param name="node">A running node.</param>
    /// <param name="cancellationToken">Checked only before the operation begins, so that a node is never left partially stopped.</param>
    /// <returns>A task that completes when the node has stopped.</returns>
    /// <exception cref="InvalidOperationException">The node is not running or belongs to another cluster.</exception>
    public async Task StopAsync(TestClusterNode node, CancellationToken cancellationToken = default)
    {
        SwarmNode running = RequireRunning(node);
        cancellationToken.ThrowIfCancellationRequested();
        IAsyncDisposable program = node.Program ?? (IAsyncDisposable)running;
        await _clock.RunAsync(() => program.DisposeAsync().AsTask());
        node.Stopped();
    }

    /// <summary>
    /// Kills a node and its in-process tasks, like <c>kill -9</c>. Data already written to disk survives. In cluster time, the tasks are
    /// replaced after about 1 second and the node is marked DOWN after about 15 seconds.
    /// </summary>
    /// <param name="node">A running node, for example <see cref="Leader"/>.</param>
    /// <param name="cancellationToken">Checked only before the operation begins, so that a node is never left partially stopped.</param>
    /// <returns>A task that completes once none of the node's code is running.</returns>
    /// <exception cref="InvalidOperationException">The node is not running or belongs to another cluster.</exception>
    public async Task KillAsync(TestClusterNode node, CancellationToken cancellationToken = default)
    {
        RequireRunning(node);
        cancellationToken.ThrowIfCancellationRequested();
        await node.Process!.KillAsync();
        node.Program?.Kill();
        _network.Crash(node.Name);
        Workload.Crash(node.Name);
        node.Disk.KillProcess();
        node.Stopped();

        // Discard the executors, which may still hold the killed node's tasks.
        node.Executors = null;
    }

    /// <summary>Restarts a stopped or killed node with the same identity and role.</summary>
    /// <param name="node">A stopped or killed node.</param>
    /// <param name="cancellationToken">Cancels startup.</param>
    /// <returns>A task that completes when the node's agent is running.</returns>
    /// <exception cref="InvalidOperationException">The node is already running or belongs to another cluster.</exception>
    public Task StartAsync(TestClusterNode node, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(node);
        return _nodes.Contains(node) && node.Node is null
            ? StartAsync(node, joinToken: _tokens.Worker, cancellationToken)
            : throw new InvalidOperationException($"{node.Name} is not a stopped node of this cluster.");
    }

    /// <summary>
    /// Partitions a node from the rest of the cluster, dropping all messages to and from it. Its tasks keep running, and
    /// <see cref="ConvergeAsync"/> waits for them to be replaced on other nodes.
    /// </summary>
    public void Isolate(TestClusterNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        _links.Isolate(node.Name);
    }

    /// <summary>Reconnects all isolated nodes.</summary>
    public void Heal() => _links.Heal();

    /// <summary>
    /// Deletes a node's fake containers that are not running, and then its unused volumes and images, like
    /// <c>docker system prune -a --volumes</c>. An image whose name starts with <c>localhost/</c> can't be pulled again.
    /// </summary>
    /// <exception cref="ArgumentException">The node belongs to another cluster.</exception>
    public void Prune(TestClusterNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        if (!Nodes.Contains(node))
        {
            throw new ArgumentException($"{node.Name} belongs to another cluster.", nameof(node));
        }

        node.Engine?.Prune();
    }

    /// <summary>Advances the fake clock in 250 ms steps, waiting for the cluster to go idle after each.</summary>
    /// <remarks>Stepping lets each timer fire on schedule. Executor work that runs outside mailboxes is not awaited.</remarks>
    /// <param name="duration">How far to advance the clock. Must not be negative.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A task that completes when the cluster is idle at the new time.</returns>
    /// <exception cref="InvalidOperationException">The cluster uses a real clock.</exception>
    /// <exception cref="TimeoutException">The cluster did not go idle within 5 minutes of real time after a step.</exception>
    public Task AdvanceAsync(TimeSpan duration, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(duration, TimeSpan.Zero);
        return _clock.IsFake
            ? _clock.AdvanceAsync(duration, cancellationToken)
            : throw new InvalidOperationException(
                "This cluster does not use a fake clock. Set TestClusterOptions.Time to a FakeTimeProvider, "
                    + "or set TestClusterOptions.Advance."
            );
    }

    /// <summary>
    /// Waits until all mailboxes are empty and only timers remain. Work outside mailboxes, such as <see cref="Workload"/> tasks, is not
    /// awaited.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A task that completes when the cluster is idle.</returns>
    public Task WaitForIdleAsync(CancellationToken cancellationToken = default) =>
        _mailboxes.WaitForIdleAsync().WaitAsync(cancellationToken);

    /// <summary>Waits until the cluster has a leader and its committed state satisfies a condition.</summary>
    /// <remarks>
    /// With a real clock, the condition is checked after each commit and whenever a task starts or stops. A fake clock is advanced in 250
    /// ms steps, with a check after each.
    /// </remarks>
    /// <param name="what">A description of the condition, used in the timeout message.</param>
    /// <param name="timeout">The maximum wait, measured on the cluster's clock. The default is 5 minutes, or 10 with a fake clock.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A task that completes when the condition is true.</returns>
    /// <exception cref="TimeoutException">The condition was not met before the timeout.</exception>
    public async Task WaitUntilAsync(
        string what,
        Func<StoreView, bool> condition,
        TimeSpan? timeout = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(condition);
        cancellationToken.ThrowIfCancellationRequested();
        TimeSpan defaultTimeout = _clock.IsFake ? TimeSpan.FromMinutes(10) : TimeSpan.FromMinutes(5);
        TimeSpan limit = timeout ?? defaultTimeout;
        bool Holds() => FindLeader() is { } leader && condition(leader.Node!.Manager!.Writer.Committed);
        Task<bool> wait = _clock.IsFake
            ? _clock.WaitUntilAsync(Holds, limit, cancellationToken)
            : _watch.WaitUntilAsync(Holds, limit, cancellationToken);
        if (!await wait)
        {
            string difference = "The cluster has no leader";
            if (FindLeader() is not null)
            {
                string reason = ClusterInvariants.FindReason(State);
                difference = ClusterInvariants.FindDifference(State, Workload) + (reason.Length > 0 ? $" ({reason})" : "");
            }

            throw new TimeoutException($"Condition not met within {limit}: {what}. {difference}");
        }
    }

    /// <summary>
    /// Waits until the cluster has a leader and exactly the desired tasks are running. Tasks on killed or isolated nodes must have been
    /// replaced. Advances the fake clock, if there is one.
    /// </summary>
    /// <param name="timeout">The maximum wait, measured on the cluster's clock. The default is 5 minutes, or 10 with a fake clock.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A task that completes when the cluster has converged.</returns>
    /// <exception cref="TimeoutException">The cluster did not converge in time. The message names the first difference.</exception>
    public Task ConvergeAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        WaitUntilAsync(
            "the cluster has converged",
            state => ClusterInvariants.FindDifference(state, Workload) is null && !HasLostTasks(state),
            timeout,
            cancellationToken
        );

    /// <summary>Stops all nodes.</summary>
    /// <returns>A task that completes when all nodes have stopped.</returns>
    public async ValueTask DisposeAsync()
    {
        // Reconnect isolated nodes so that they can tell the managers they are stopping.
        Heal();
        foreach (TestClusterNode node in Enumerable.Reverse(_nodes).Where(static node => node.Node is not null))
        {
            await StopAsync(node);
        }

        _nodes.ForEach(static node => node.Engine?.Dispose());
        _mailboxes.ThrowIfFailed();
    }

    // An isolated leader may not know yet that it has been replaced, so pick the highest term.
    private TestClusterNode? FindLeader() =>
        _nodes
            .Where(static node => node.Node?.Manager is { Writer.IsLeading: true })
            .MaxBy(static node => node.Node!.Manager!.Writer.LeadingTerm);

    // Whether a node with running tasks is unreachable but not yet marked DOWN.
    private bool HasLostTasks(StoreView state) =>
        FindLeader() is { } leader
        && _nodes.Exists(node =>
            (node.Node is null || !_links.AreConnected(node.Name, leader.Name))
            && state.Get<Node>(node.Id)?.Status is { } status
            && status.State != NodeStatus.Types.State.Down
            && state.TasksByNode(node.Id).Any(static task => task.ObservedState() == TaskState.Running)
        );

    // Wait for the engine description too, because a node reconnects after first describing itself.
    private static int CountReady(StoreView state) =>
        state.All<Node>().Count(static node => node.Status?.State == NodeStatus.Types.State.Ready && node.Description?.Engine is not null);

    private SwarmNode RequireRunning(TestClusterNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        return _nodes.Contains(node) && node.Node is { } running
            ? running
            : throw new InvalidOperationException($"{node.Name} is not a running node of this cluster.");
    }

    // An application's hosts are peers, which can broadcast and use their client even as workers. These workers join with a token instead.
    private Task TrustWorkersAsync(string clusterId, CancellationToken cancellationToken) =>
        _clock.RunAsync(() =>
            Client.Clusters.UpdateAsync(
                clusterId,
                static spec => spec.Annotations.Labels[WorkerClientsLabel] = "full",
                cancellationToken: cancellationToken
            )
        );

    private async Task<TestClusterNode> AddAsync(string joinToken, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        TestClusterNode node = CreateNode();
        await StartAsync(node, joinToken, cancellationToken);
        return node;
    }

    private InProcessExecutor CreateWorkload(TestClusterNode node, TestNodeProcess process)
    {
        var executor = new InProcessExecutor(process);
        Workload.RegisterOn(executor, node.Name);
        return executor;
    }

    private TestClusterNode CreateNode()
    {
        int number = _nodes.Count + 1;
        var node = new TestClusterNode($"node-{number}", $"10.0.{number / 250}.{number % 250}:4242", (ulong)number);
        _nodes.Add(node);
        return node;
    }

    private async Task StartAsync(TestClusterNode node, string joinToken, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();

        // Any manager can accept the join. If none is running, a node that has joined before finds the managers itself.
        string join =
            joinToken.Length == 0 ? "" : (FindLeader() ?? _nodes.Find(n => n != node && n.Node?.Manager is not null))?.Address ?? "";
        var process = new TestNodeProcess(node.Name, _mailboxes);
        node.Executors ??= _options.Executors(node.Name);
        InMemoryHost host = _network.AddHost(node.Name, process.Create("network"));
        var options = new SwarmNodeOptions
        {
            Hostname = node.Name,
            Addresses = { Listen = node.Address },
            Cluster = { JoinAddress = join, JoinToken = join.Length > 0 ? joinToken : "" },
        };
        var random = new SeededRandom(_options.Seed, Interlocked.Increment(ref _starts));
        var networks = new FakeNodeNetworks();
        var dependencies = new SwarmNodeDependencies
        {
            Agent = { Networks = networks },
            Executors = _options.ConfigureNode is null ? [CreateWorkload(node, process), .. node.Executors] : node.Executors,
            Identity = node.Identity,
            Tasks = node.Tasks,
            Transport = new InMemoryNodeTransport(host, process.Create("services")),
            Issuer = Issuer,
            Mailboxes = process,
            Ids = new SeededIdGenerator(random.Fork()),
            Seed = random.NextUInt64(),
            ManagerState = new ManagerStateDirectory($"/{node.Name}", node.Disk),
            Manager = new SwarmManagerOptions { Store = new StoreWriterOptions { DetectMutation = _options.DetectsMutation } },
            Loggers = _options.Loggers,
        };
        dependencies.Manager.AddFeature(new JobsFeature());
        if (_clock.IsFake)
        {
            // Batched assignments wait for a timer, so tasks would not start or stop until the test advanced the clock.
            dependencies.Manager.Dispatcher.AssignmentBatchChanges = 1;
        }

        TestNodeHost? program = _options.ConfigureNode is { } configure ? new TestNodeHost(options, dependencies, builder =>
            {
                builder.Services.AddSingleton(node.Engine ??= new FakeContainerEngine(_mailboxes, _mailboxes.Time));
                configure(builder.UseInProcessExecutor(e => Workload.RegisterOn(e, node.Name)));

                // Registered last, so that it replaces UseNetworks, which would change the machine.
                builder.Services.AddSingleton<INodeNetworks>(networks);
            }) : null;
        SwarmNode started = program?.Node ?? new SwarmNode(options, dependencies);
        node.Started(started, process, program);
        try
        {
            await _clock.RunAsync(() => program?.StartAsync(cancellationToken) ?? started.StartAsync(cancellationToken));
        }
        catch
        {
            node.Stopped();
            throw;
        }
    }
}

/// <summary>A thread-safe link policy that delivers all messages except those to or from isolated nodes.</summary>
internal sealed class TestClusterLinks : ILinkPolicy
{
    private readonly ConcurrentDictionary<string, bool> _isolated = new(StringComparer.Ordinal);

    public void Isolate(string host) => _isolated[host] = true;

    public void Heal() => _isolated.Clear();

    public bool AreConnected(string a, string b) => a == b || !(_isolated.ContainsKey(a) || _isolated.ContainsKey(b));

    public LinkDecision Decide(string from, string to, int size) => AreConnected(from, to) ? LinkDecision.Deliver() : LinkDecision.Drop();
}
