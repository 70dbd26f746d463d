// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Agent.Internal;
using Swarm.Agent.Threading;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;

namespace Swarm.Agent.Nodes;

/// <summary>
/// Merges the executors' node descriptions and forwards manager updates to them in order. Exceptions are logged and waits are bounded so
/// that one executor cannot hold up the others. Runs only in the agent's mailbox. Executor code may block, so it runs in separate
/// mailboxes.
/// </summary>
internal sealed partial class ExecutorSet(
    SwarmAgentOptions options,
    IReadOnlyList<MonitoredExecutor> executors,
    Mailbox mailbox,
    ExecutorMailboxes executorMailboxes,
    ILogger logger
)
{
    // A multiple of the RPC timeout. On a busy machine the call may outlast the wait for a node description, in which case the next
    // description uses its result.
    private const int DescribeTimeoutFactor = 3;

    private static readonly TimeSpan FirstRetryDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromMinutes(1);

    private readonly Entry[] _entries =
    [
        .. executors.Select(executor => new Entry(
            executor,
            new(executor.Executor, executorMailboxes.Next(), mailbox.Time, (what, reason) =>
                LogFailed(logger, executor.Name, what, reason)
            ),
            SwarmAgentOptions.RpcTimeout * DescribeTimeoutFactor
        )),
    ];

    private readonly SortedSet<string> _reconciling = new(StringComparer.Ordinal);
    private Task _configured = Task.CompletedTask;
    private Node? _stored;

    /// <summary>Called when an executor's problem changes, with the runtime name and the error message (empty on success).</summary>
    internal Action<string, string> OnProblemChanged { get; init; } = static (_, _) => { };

    /// <summary>Called when an executor has finished cleaning up old tasks and can accept new ones.</summary>
    internal Action OnReconciled { get; init; } = static () => { };

    /// <summary>Gets the IDs of the agent's current tasks, which a cleanup retry must preserve.</summary>
    internal required Func<IEnumerable<string>> GetTaskIds { get; init; }

    /// <summary>
    /// Returns the networking part of the node description, or null if it is not available yet. The token cancels the wait.
    /// </summary>
    internal Func<CancellationToken, Task<NodeDescription?>> DescribeNetworks { get; init; } =
        static _ => Task.FromResult<NodeDescription?>(new NodeDescription());

    /// <summary>Describes the node's storage plugins, or returns null if there are none. The token cancels the wait.</summary>
    internal Func<CancellationToken, Task<NodeDescription?>> DescribeVolumes { get; init; } =
        static _ => Task.FromResult<NodeDescription?>(null);

    /// <summary>Returns the reason the node cannot currently run new tasks, or an empty string if it can.</summary>
    internal Func<string> Problem { get; init; } = static () => "";

    /// <summary>Gets whether an executor failed to describe the node, for example because its engine has not started.</summary>
    internal bool IsExecutorDown => Array.Exists(_entries, static entry => entry.Problem is { Length: > 0 });

    /// <summary>
    /// Describes the node, reusing an executor's previous description if it fails or times out. The same timeout applies to networks and
    /// storage plugins.
    /// </summary>
    /// <returns>
    /// The description, with missing parts filled in from the managers' stored copy. If that copy is needed but has not been received yet,
    /// the result is null and the managers keep their copy.
    /// </returns>
    internal async Task<NodeDescription?> DescribeAsync()
    {
        Array.ForEach(_entries, static entry => entry.Calls.RetryFailedChanges());

        // The session also needs a part of this time.
        using var limit = new CancellationTokenSource(SwarmAgentOptions.RpcTimeout / 2, mailbox.Time);
        Task<string?>[] calls = [.. _entries.Select(entry => entry.Describing.GetAsync(limit.Token))];
        Task<NodeDescription?> networks = DescribeNetworks(limit.Token);
        Task<NodeDescription?> volumes = DescribeVolumes(limit.Token);
        for (int i = 0; i < calls.Length; i++)
        {
            Entry entry = _entries[i];
            if (await calls[i] is not { } error)
            {
                continue;
            }

            entry.Problem = error;
            ReportProblems();
        }

        NodeDescription?[] parts =
        [
            .. _entries.Select(static entry => entry.Description),
            await networks,
            await volumes ?? new NodeDescription(),
        ];
        NodeDescription known = NodeDescriptions.Merge([DescribeAgent(), .. parts.OfType<NodeDescription>()]);
        if (!parts.Contains(null) && known.IsComplete())
        {
            return known;
        }

        return _stored is null ? null : known.Complete(_stored.Description);
    }

    /// <summary>Calls <see cref="OnProblemChanged"/> for each executor whose problem has changed.</summary>
    internal void ReportProblems()
    {
        foreach (Entry entry in _entries)
        {
            if (entry.FindProblem() is { } problem && problem != entry.ReportedProblem)
            {
                entry.ReportedProblem = problem;
                OnProblemChanged(entry.Name, problem);
            }
        }
    }

    /// <summary>Stops and removes resources left behind by unknown tasks. Failures are retried in the background with backoff.</summary>
    /// <param name="knownTaskIds">The IDs of all tasks known to the agent.</param>
    /// <param name="stopping">
    /// A token that is canceled when the agent stops, so that a slow cleanup cannot remove the next agent's tasks.
    /// </param>
    /// <returns>
    /// A task that completes when all executors finish or <see cref="SwarmAgentOptions.RpcTimeout"/> elapses. <see cref="IsReady"/> remains
    /// false for executors that are still busy.
    /// </returns>
    internal Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken stopping) =>
        BoundedWait.ForAllAsync(
            [.. _entries.Select(entry => ReconcileAsync(entry, knownTaskIds, attempt: 1, stopping))],
            SwarmAgentOptions.RpcTimeout,
            mailbox.Time
        );

    /// <summary>Determines whether an executor can accept tasks. It cannot during cleanup, which could remove new tasks too.</summary>
    internal bool IsReady(MonitoredExecutor executor) => !_reconciling.Contains(executor.Name);

    /// <summary>Passes the node's ID and name to the executors before any task resumes, because there may be no session yet.</summary>
    internal Task ConfigureLocalNodeAsync()
    {
        Configure(new Node { Id = options.NodeId, Description = DescribeAgent() });
        return WhenConfiguredAsync();
    }

    /// <summary>Applies the node object received from the managers.</summary>
    internal void NodeChanged(Node node)
    {
        _stored = node;
        Configure(node);
    }

    internal void KeysChanged(IReadOnlyList<EncryptionKey> keys) =>
        Change("apply the network keys", (executor, token) => executor.SetNetworkBootstrapKeysAsync(keys, token));

    /// <summary>Waits until all executors have processed the changes sent so far.</summary>
    /// <returns>
    /// A task that completes within <see cref="SwarmAgentOptions.RpcTimeout"/> of the last change, so that an unresponsive executor cannot
    /// block other executors' tasks.
    /// </returns>
    internal Task WhenConfiguredAsync() => _configured;

    private void Configure(Node node) =>
        Change("apply the node's configuration", (executor, token) => executor.ConfigureAsync(node, token));

    private NodeDescription DescribeAgent()
    {
        var own = new NodeDescription
        {
            Hostname = options.Hostname,
            Engine = new EngineDescription(),
            TlsInfo = options.TlsInfo?.Invoke(),
            Resources = new Resources { Generic = { options.GenericResources } },
        };
        foreach ((string key, string value) in options.EngineLabels)
        {
            own.Engine.Labels[key] = value;
        }

        own.Engine.Labels[NodeCapabilities.Label(NodeCapabilities.Supervision)] = "true";
        own.Engine.Labels[NodeCapabilities.Label(PublishedService.TunnelCapability)] = "true";
        own.Engine.Labels[NodeCapabilities.Label(NodeCapabilities.ConfirmsRemoval)] = "true";
        string problem = Problem();
        if (problem.Length == 0 && Array.Find(_entries, static entry => entry.Problem is { Length: > 0 }) is { } failed)
        {
            // Reporting a problem makes the scheduler prefer other nodes. If there are none, tasks wait here and show the reason.
            problem = $"the executor '{failed.Name}' is not working: {failed.Problem}";
        }
        else if (problem.Length == 0 && _reconciling.Min is { } busy)
        {
            problem = $"the executor '{busy}' has not finished cleaning up old tasks";
        }

        if (problem.Length > 0)
        {
            own.Engine.Labels[NodeProblems.Label] = problem;
        }

        foreach (Entry entry in _entries)
        {
            if (entry.SetupProblem is { } setupProblem)
            {
                own.Engine.Labels[NodeProblems.GetSetupLabel(entry.Name)] = setupProblem;
            }
        }

        own.Engine.Plugins.AddRange(_entries.Select(static entry => RuntimePlugins.Describe(entry.Name)));
        return own;
    }

    private async Task ReconcileAsync(Entry entry, IReadOnlyCollection<string> initialIds, int attempt, CancellationToken stopping)
    {
        // A retry keeps the initial ids too, because the first assignments may still be waiting for a slower executor.
        IReadOnlyCollection<string> knownTaskIds = attempt == 1 ? initialIds : [.. initialIds.Union(GetTaskIds())];
        _reconciling.Add(entry.Name);
        using var guard = new CancellationGuard(e => LogFailed(logger, entry.Name, "cancel its cleanup", e.Message), stopping);
        string error = await entry.Calls.CallAsync(
            "clean up old tasks",
            (executor, _) => executor.ReconcileAsync(knownTaskIds, guard.Token),
            Timeout.InfiniteTimeSpan
        );
        _reconciling.Remove(entry.Name);
        OnReconciled();
        if (stopping.IsCancellationRequested)
        {
            return;
        }

        entry.CleanupProblem = error.Length == 0 ? "" : $"could not clean up old tasks: {error}";
        ReportProblems();
        if (error.Length > 0)
        {
            mailbox.Observe(RetryAsync());
        }

        // The executor accepts tasks between attempts, so that one stuck leftover cannot take it out of service.
        async Task RetryAsync()
        {
            await BoundedWait.DelayAsync(ExponentialBackoff.GetDelay(FirstRetryDelay, MaxRetryDelay, attempt), mailbox.Time, stopping);
            if (!stopping.IsCancellationRequested)
            {
                await ReconcileAsync(entry, initialIds, attempt + 1, stopping);
            }
        }
    }

    private void Change(string what, Func<IExecutor, CancellationToken, Task> call)
    {
        Array.ForEach(_entries, entry => entry.Calls.Change(what, call, SwarmAgentOptions.RpcTimeout));
        _configured = BoundedWait.ForAllAsync(
            [.. _entries.Select(static entry => entry.Calls.Changes)],
            SwarmAgentOptions.RpcTimeout,
            mailbox.Time
        );
    }

    [LoggerMessage(
        EventId = 104,
        EventName = "ExecutorFailed",
        Level = LogLevel.Warning,
        Message = "Executor {Executor} could not {What}: {Reason}"
    )]
    private static partial void LogFailed(ILogger logger, string executor, string what, string reason);

    private sealed class Entry(MonitoredExecutor monitored, PluginCalls<IExecutor> calls, TimeSpan describeTimeout)
    {
        public string Name => monitored.Name;

        public PluginCalls<IExecutor> Calls => calls;

        /// <summary>Refreshes <see cref="Description"/>, yielding the error message or an empty string on success.</summary>
        public LatestValue<string> Describing =>
            field ??= new(async () => await calls.CallAsync("describe the node", DescribeAsync, describeTimeout));

        /// <summary>Why the latest <see cref="Describing"/> failed, if waiting will not help.</summary>
        public string? SetupProblem { get; private set; }

        public NodeDescription? Description { get; private set; }

        /// <summary>The last reported value of <see cref="Describing"/>.</summary>
        public string? Problem { get; set; }

        /// <summary>The error from the latest cleanup of old tasks, or an empty string on success.</summary>
        public string CleanupProblem { get; set; } = "";

        /// <summary>The last reported result of <see cref="FindProblem"/>.</summary>
        public string? ReportedProblem { get; set; }

        /// <summary>Returns the most fundamental problem, an empty string if there is none, or null if nothing is known yet.</summary>
        public string? FindProblem()
        {
            string? described = Description?.Engine?.Labels.GetValueOrDefault(NodeProblems.Label);
            string?[] problems = [Problem, described, calls.Problem, monitored.Problem, CleanupProblem];
            return Array.Find(problems, static problem => problem?.Length > 0) ?? Problem;
        }

        private async Task DescribeAsync(IExecutor executor, CancellationToken cancellationToken)
        {
            string? setupProblem = null;
            try
            {
                Description = await executor.DescribeAsync(cancellationToken)
                    ?? throw new InvalidOperationException("DescribeAsync returned null");
            }
            catch (SwarmException e) when (e.Code == SwarmErrorCode.FailedPrecondition)
            {
                setupProblem = e.Message.ReplaceLineEndings(" ");
                throw;
            }
            finally
            {
                SetupProblem = setupProblem;
            }
        }
    }
}
