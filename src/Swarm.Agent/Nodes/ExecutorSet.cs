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
/// Combines the executors of the node. Merges their descriptions into one, and sends them the changes from the manager one after the other.
/// If an executor throws, the error is logged and the other executors continue. No method waits long for an executor that does not respond.
/// Runs only in the agent's mailbox. The code of each executor runs in another mailbox, because it can block.
/// </summary>
internal sealed partial class ExecutorSet(
    SwarmAgentOptions options,
    IReadOnlyList<MonitoredExecutor> executors,
    Mailbox mailbox,
    ExecutorMailboxes executorMailboxes,
    ILogger logger
)
{
    // A busy machine can need longer than one description of the node may take. Then the call continues, and the next description uses its
    // result.
    private const int DescribeTimeouts = 3;

    private static readonly TimeSpan FirstRetryDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromMinutes(1);

    private readonly Entry[] _entries =
    [
        .. executors.Select(executor => new Entry(
            executor,
            new(executor.Executor, executorMailboxes.Next(), mailbox.Time, (what, reason) =>
                LogFailed(logger, executor.Name, what, reason)
            ),
            options.RpcTimeout * DescribeTimeouts
        )),
    ];

    private readonly SortedSet<string> _reconciling = new(StringComparer.Ordinal);
    private Task _configured = Task.CompletedTask;
    private Node? _stored;

    /// <summary>
    /// Called if the problem of an executor changes. The arguments are the runtime name and the error message, or "" for success.
    /// </summary>
    internal Action<string, string> OnProblemChanged { get; init; } = static (_, _) => { };

    /// <summary>Called when an executor has removed the leftovers of old tasks. Now it can get tasks.</summary>
    internal Action OnReconciled { get; init; } = static () => { };

    /// <summary>Gets the ids of the agent's current tasks, whose work a retried cleanup must keep.</summary>
    internal required Func<IEnumerable<string>> GetTaskIds { get; init; }

    /// <summary>
    /// Describes what the networks add to the node. The token ends the wait for them. Returns null if they have not described themselves yet.
    /// </summary>
    internal Func<CancellationToken, Task<NodeDescription?>> DescribeNetworks { get; init; } =
        static _ => Task.FromResult<NodeDescription?>(new NodeDescription());

    /// <summary>
    /// Describes the storage plugins of the node. The token ends the wait for them. Returns null if the agent has none.
    /// </summary>
    internal Func<CancellationToken, Task<NodeDescription?>> DescribeVolumes { get; init; } =
        static _ => Task.FromResult<NodeDescription?>(null);

    /// <summary>Returns why the node cannot run new tasks now, or an empty string.</summary>
    internal Func<string> Problem { get; init; } = static () => "";

    /// <summary>
    /// Describes the node. If an executor fails or does not respond in time, its previous description is used. The wait for networks and
    /// storage plugins has the same limit.
    /// </summary>
    /// <returns>
    /// The description. What is not known since the start of the agent is as the managers stored it. Null if the agent does not know this
    /// either, because it had no session yet. Then the managers keep what they stored.
    /// </returns>
    internal async Task<NodeDescription?> DescribeAsync()
    {
        Array.ForEach(_entries, static entry => entry.Calls.RetryFailedChanges());

        // The session also needs a part of this time.
        using var limit = new CancellationTokenSource(options.RpcTimeout / 2, mailbox.Time);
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

    /// <summary>Stops and removes what unknown tasks left behind. Failures are retried in the background, with backoff.</summary>
    /// <param name="knownTaskIds">The ids of all tasks that the agent knows.</param>
    /// <param name="stopping">
    /// Cancelled when the agent stops. Otherwise an executor that is still busy could remove the tasks of the next agent.
    /// </param>
    /// <returns>
    /// Completes when all executors have ended this, or after <see cref="SwarmAgentOptions.RpcTimeout"/>. Then <see cref="IsReady"/> is
    /// false for the executors that are still busy.
    /// </returns>
    internal Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken stopping) =>
        LimitedWait.ForAllAsync(
            [.. _entries.Select(entry => ReconcileAsync(entry, knownTaskIds, attempt: 1, stopping))],
            options.RpcTimeout,
            mailbox.Time
        );

    /// <summary>Gets whether an executor can get tasks. False while it removes old tasks, because it could also remove new ones.</summary>
    internal bool IsReady(MonitoredExecutor executor) => !_reconciling.Contains(executor.Name);

    /// <summary>
    /// Gives the executors the id and the name of the node before the first task continues, because there may be no session yet.
    /// </summary>
    internal Task ConfigureOwnNodeAsync()
    {
        Configure(new Node { Id = options.NodeId, Description = DescribeAgent() });
        return WhenConfiguredAsync();
    }

    /// <summary>Applies the node as the managers stored it.</summary>
    internal void NodeChanged(Node node)
    {
        _stored = node;
        Configure(node);
    }

    internal void KeysChanged(IReadOnlyList<EncryptionKey> keys) =>
        Change("apply the network keys", (executor, token) => executor.SetNetworkBootstrapKeysAsync(keys, token));

    /// <summary>Waits until all executors have processed the changes sent so far.</summary>
    /// <returns>
    /// Completes at the latest <see cref="SwarmAgentOptions.RpcTimeout"/> after the last change. So an executor that does not respond does
    /// not stop the tasks of other executors.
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
        string problem = Problem();
        if (problem.Length == 0 && Array.Find(_entries, static entry => entry.Problem is { Length: > 0 }) is { } failed)
        {
            // The scheduler then prefers other nodes. If there are none, the tasks wait here and show the reason.
            problem = $"the executor '{failed.Name}' does not work: {failed.Problem}";
        }
        else if (problem.Length == 0 && _reconciling.Min is { } busy)
        {
            problem = $"the executor '{busy}' has not yet removed the leftovers of old tasks";
        }

        if (problem.Length > 0)
        {
            own.Engine.Labels[NodeProblems.Label] = problem;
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
            "remove leftovers of old tasks",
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
            await LimitedWait.DelayAsync(ExponentialBackoff.GetDelay(FirstRetryDelay, MaxRetryDelay, attempt), mailbox.Time, stopping);
            if (!stopping.IsCancellationRequested)
            {
                await ReconcileAsync(entry, initialIds, attempt + 1, stopping);
            }
        }
    }

    private void Change(string what, Func<IExecutor, CancellationToken, Task> call)
    {
        Array.ForEach(_entries, entry => entry.Calls.Change(what, call, options.RpcTimeout));
        _configured = LimitedWait.ForAllAsync([.. _entries.Select(static entry => entry.Calls.Changes)], options.RpcTimeout, mailbox.Time);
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

        /// <summary>Reads <see cref="Description"/>. Its value is the error text, or "" for success.</summary>
        public LatestValue<string> Describing =>
            field ??= new(async () =>
                await calls.CallAsync(
                    "describe its part of the node",
                    async (executor, token) =>
                        Description = await executor.DescribeAsync(token)
                            ?? throw new InvalidOperationException("DescribeAsync returned null"),
                    describeTimeout
                )
            );

        public NodeDescription? Description { get; private set; }

        /// <summary>The last reported value of <see cref="Describing"/>.</summary>
        public string? Problem { get; set; }

        /// <summary>Why the latest cleanup of old tasks failed. Empty if it did not.</summary>
        public string CleanupProblem { get; set; } = "";

        /// <summary>The last reported result of <see cref="FindProblem"/>.</summary>
        public string? ReportedProblem { get; set; }

        /// <summary>Gets the most fundamental problem. Empty if there is none, and null if nothing is known yet.</summary>
        public string? FindProblem()
        {
            string? described = Description?.Engine?.Labels.GetValueOrDefault(NodeProblems.Label);
            string?[] problems = [Problem, described, calls.Problem, monitored.Problem, CleanupProblem];
            return Array.Find(problems, static problem => problem?.Length > 0) ?? Problem;
        }
    }
}
