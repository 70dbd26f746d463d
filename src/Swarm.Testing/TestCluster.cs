// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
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
/// A cluster of real nodes inside the test process, with any number of managers. The nodes use real certificates, an in-memory network and
/// disks in memory. Call one method at a time.
/// </summary>
/// <remarks>
/// The clock is the system clock or a fake clock. A fake clock moves only while a method of the cluster waits. For faults that a seed
/// selects, use <see cref="SimulatedCluster"/>.
/// </remarks>
public sealed class TestCluster : IAsyncDisposable
{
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

    /// <summary>The issuer of all test clusters and test nodes. Only our own tests replace it, on a system that cannot create its keys.</summary>
    internal static CertificateIssuer Issuer { get; set; } = OperatingSystemCertificateIssuer.Instance;

    /// <summary>Gets all nodes, also those that do not run. At the start, the managers come first.</summary>
    public IReadOnlyList<TestClusterNode> Nodes => _nodes;

    /// <summary>Gets the manager that leads the cluster.</summary>
    /// <exception cref="InvalidOperationException">
    /// The cluster has no leader now. After a leader ended, <see cref="ConvergeAsync"/> waits for the next one.
    /// </exception>
    public TestClusterNode Leader =>
        FindLeader()
        ?? throw new InvalidOperationException(
            "The cluster has no leader now. Wait for the next one with ConvergeAsync or WaitUntilAsync. It needs a majority of the managers."
        );

    /// <summary>Gets a client of the cluster. It calls the leader, or another running manager while there is no leader.</summary>
    /// <value>Another client after the end of that manager. So read this property again for each call.</value>
    /// <exception cref="InvalidOperationException">No manager runs.</exception>
    public SwarmClient Client =>
        (FindLeader() ?? _nodes.Find(static n => n.Node?.Manager is not null))?.Node!.Client
        ?? throw new InvalidOperationException("No manager runs. Start one with StartAsync.");

    /// <summary>Gets the running tasks of the services that <see cref="TestWorkload.Service"/> describes.</summary>
    public TestWorkload Workload { get; } = new();

    /// <summary>Gets the committed state of the cluster, as its leader knows it.</summary>
    /// <exception cref="InvalidOperationException">The cluster has no leader now.</exception>
    public StoreView State => Writer.Committed;

    /// <summary>Gets the leader's writer. Its commands bypass validation, so a test can arrange states that the API rejects.</summary>
    /// <exception cref="InvalidOperationException">The cluster has no leader now.</exception>
    public StoreWriter Writer => Leader.Node!.Manager!.Writer;

    /// <summary>Starts a cluster and waits until all its nodes are READY.</summary>
    /// <param name="managers">The number of managers, at least 1. They run tasks too.</param>
    /// <param name="workers">The number of workers.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <returns>The running cluster.</returns>
    /// <exception cref="TimeoutException">The nodes were not READY within 5 min.</exception>
    public static Task<TestCluster> StartAsync(int managers, int workers, CancellationToken cancellationToken = default) =>
        StartAsync(new TestClusterOptions { Managers = managers, Workers = workers }, cancellationToken);

    /// <summary>Starts a cluster and waits until all its nodes are READY.</summary>
    /// <param name="options">The options; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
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
            cluster._tokens = (await cluster.Client.Clusters.ResolveAsync(SwarmDefaults.ClusterName, cancellationToken)).RootCa.JoinTokens;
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

    /// <summary>Adds a worker and waits until it has joined. The worker becomes READY soon after that.</summary>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <returns>The new node.</returns>
    public Task<TestClusterNode> AddWorkerAsync(CancellationToken cancellationToken = default) =>
        AddAsync(_tokens.Worker, cancellationToken);

    /// <summary>Adds a manager and waits until it has joined. The manager becomes READY soon after that.</summary>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <returns>The new node.</returns>
    public Task<TestClusterNode> AddManagerAsync(CancellationToken cancellationToken = default) =>
        AddAsync(_tokens.Manager, cancellationToken);

    /// <summary>Stops a node and its tasks, as when its program ends normally. The node tells the managers that it stops.</summary>
    /// <param name="node">A running node.</param>
    /// <param name="cancellationToken">Cancels the call only before it begins, so that no node stops partly.</param>
    /// <returns>A task that completes when the node has stopped.</returns>
    /// <exception cref="InvalidOperationException">The node does not run, or belongs to another cluster.</exception>
    public async Task StopAsync(TestClusterNode node, CancellationToken cancellationToken = default)
    {
        SwarmNode running = RequireRunning(node);
        cancellationToken.ThrowIfCancellationRequested();
        IAsyncDisposable program = node.Program ?? (IAsyncDisposable)running;
        await _clock.RunAsync(() => program.DisposeAsync().AsTask());
        node.Stopped();
    }

    /// <summary>
    /// Kills a node, as <c>kill -9</c> kills a process. Its in-process tasks end with it. Its disk keeps what was written. The managers
    /// replace these tasks after about 1 s by the clock of the cluster. The node is DOWN after about 15 s.
    /// </summary>
    /// <param name="node">A running node, for example <see cref="Leader"/>.</param>
    /// <param name="cancellationToken">Cancels the call only before it begins, so that no node stops partly.</param>
    /// <returns>A task that completes when no code of the node runs any longer.</returns>
    /// <exception cref="InvalidOperationException">The node does not run, or belongs to another cluster.</exception>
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

        // Executors can remember tasks of the killed node.
        node.Executors = null;
    }

    /// <summary>Starts a stopped or killed node again. The node keeps its identity and its role.</summary>
    /// <param name="node">A node that does not run.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <returns>A task that completes when the agent of the node runs.</returns>
    /// <exception cref="InvalidOperationException">The node runs already, or belongs to another cluster.</exception>
    public Task StartAsync(TestClusterNode node, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(node);
        return _nodes.Contains(node) && node.Node is null
            ? StartAsync(node, joinToken: _tokens.Worker, cancellationToken)
            : throw new InvalidOperationException($"{node.Name} is not a stopped node of this cluster.");
    }

    /// <summary>
    /// Disconnects a node from all others. All messages from and to this node are lost, as with an unplugged cable. Its tasks continue to
    /// run. <see cref="ConvergeAsync"/> then waits until other nodes run their replacements.
    /// </summary>
    public void Isolate(TestClusterNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        _links.Isolate(node.Name);
    }

    /// <summary>Connects all nodes again.</summary>
    public void Heal() => _links.Heal();

    /// <summary>Advances a fake clock in steps of 250 ms. After each step, it waits until the cluster is idle.</summary>
    /// <remarks>So each timer fires at its own time. The method does not wait for work that executors do outside of mailboxes.</remarks>
    /// <param name="duration">The time to advance. At least 0.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A task that completes when the cluster is idle at the new time.</returns>
    /// <exception cref="InvalidOperationException">The cluster uses a real clock.</exception>
    /// <exception cref="TimeoutException">The cluster was not idle within 5 min of real time after a step.</exception>
    public Task AdvanceAsync(TimeSpan duration, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(duration, TimeSpan.Zero);
        return _clock.IsFake
            ? _clock.AdvanceAsync(duration, cancellationToken)
            : throw new InvalidOperationException(
                "The clock of this cluster is not a fake clock. Set TestClusterOptions.Time to a FakeTimeProvider, or set TestClusterOptions.Advance."
            );
    }

    /// <summary>
    /// Waits until no mailbox has work. Then the cluster only waits for timers. The method does not wait for work outside of mailboxes, for
    /// example of the tasks in <see cref="Workload"/>.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A task that completes when the cluster is idle.</returns>
    public Task WaitForIdleAsync(CancellationToken cancellationToken = default) =>
        _mailboxes.WaitForIdleAsync().WaitAsync(cancellationToken);

    /// <summary>Waits until the committed state satisfies a condition. While the cluster has no leader, the condition is not true.</summary>
    /// <remarks>
    /// The method checks the condition after each commit, and when a task starts or ends. It advances a fake clock in steps of 250 ms and
    /// checks the condition after each step.
    /// </remarks>
    /// <param name="what">The name of the condition for the error message.</param>
    /// <param name="timeout">The maximum time to wait by the clock of the cluster. Default: 5 min, or 10 min with a fake clock.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A task that completes when the condition is true.</returns>
    /// <exception cref="TimeoutException">The condition was not true in time.</exception>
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

            throw new TimeoutException($"This did not happen within {limit}: {what}. {difference}");
        }
    }

    /// <summary>
    /// Waits until the cluster has a leader, all services have all their tasks running, and no other task runs. Tasks on killed and isolated
    /// nodes do not count: the method waits until they are replaced. Advances a fake clock.
    /// </summary>
    /// <param name="timeout">The maximum time to wait by the clock of the cluster. Default: 5 min, or 10 min with a fake clock.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A task that completes when the cluster is converged.</returns>
    /// <exception cref="TimeoutException">The cluster did not converge in time. The message names the first difference.</exception>
    public Task ConvergeAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        WaitUntilAsync(
            "the cluster is converged",
            state => ClusterInvariants.FindDifference(state, Workload) is null && !HasLostTasks(state),
            timeout,
            cancellationToken
        );

    /// <summary>Stops all nodes.</summary>
    /// <returns>A task that completes when all nodes have stopped.</returns>
    public async ValueTask DisposeAsync()
    {
        // Isolated nodes could not tell the managers that they stop.
        Heal();
        foreach (TestClusterNode node in Enumerable.Reverse(_nodes).Where(static node => node.Node is not null))
        {
            await StopAsync(node);
        }

        _nodes.ForEach(static node => node.Engine?.Dispose());
        _mailboxes.ThrowIfFailed();
    }

    // An isolated leader does not know at once that another manager leads. The newest term is the valid one.
    private TestClusterNode? FindLeader() =>
        _nodes
            .Where(static node => node.Node?.Manager is { Writer.IsLeading: true })
            .MaxBy(static node => node.Node!.Manager!.Writer.LeadingTerm);

    // Whether the leader does not know yet that it has lost a node with tasks.
    private bool HasLostTasks(StoreView state) =>
        FindLeader() is { } leader
        && _nodes.Exists(node =>
            (node.Node is null || !_links.AreConnected(node.Name, leader.Name))
            && state.Get<Node>(node.Id) is { Status.State: not NodeStatus.Types.State.Down }
            && state.TasksByNode(node.Id).Any(static task => task.ObservedState() == TaskState.Running)
        );

    // A node connects again when it has described itself for the first time.
    private static int CountReady(StoreView state) =>
        state.All<Node>().Count(static node => node is { Status.State: NodeStatus.Types.State.Ready, Description.Engine: not null });

    private SwarmNode RequireRunning(TestClusterNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        return _nodes.Contains(node) && node.Node is { } running
            ? running
            : throw new InvalidOperationException($"{node.Name} is not a running node of this cluster.");
    }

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

        // Any manager can accept the node. A node that has joined before finds the managers itself if none of them is known here.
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
        var dependencies = new SwarmNodeDependencies
        {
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

/// <summary>The links between the nodes of an in-process cluster. They deliver all messages, except from and to isolated nodes.
/// Thread-safe.</summary>
internal sealed class TestClusterLinks : ILinkPolicy
{
    private readonly ConcurrentDictionary<string, bool> _isolated = new(StringComparer.Ordinal);

    public void Isolate(string host) => _isolated[host] = true;

    public void Heal() => _isolated.Clear();

    public bool AreConnected(string a, string b) => a == b || !(_isolated.ContainsKey(a) || _isolated.ContainsKey(b));

    public LinkDecision Decide(string from, string to, int size) => AreConnected(from, to) ? LinkDecision.Deliver() : LinkDecision.Drop();
}
