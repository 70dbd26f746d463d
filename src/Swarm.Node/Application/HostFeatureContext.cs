// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>
/// Gives a <see cref="HostFeature"/> access to its node. <c>AddHostFeature</c> registers it as a singleton. This type is thread-safe.
/// </summary>
public sealed class HostFeatureContext
{
    private const int MaxStateNameLength = 63;
    private const int MaxStateLength = 65_536;

    private readonly Lock _stateGate = new();
    private readonly IServiceProvider _services;
    private readonly SwarmNode _node;
    private readonly ShutdownBudget _shutdownBudget;

    internal HostFeatureContext(IServiceProvider services)
    {
        _services = services;
        _node = services.GetRequiredService<SwarmNode>();
        _shutdownBudget = ShutdownBudget.Of(services);
        Loggers = services.GetRequiredService<DeferredLoggerFactory>();
    }

    /// <summary>Gets a logger factory that never blocks on a slow log sink, making it safe to use in latency-critical mailboxes.</summary>
    public ILoggerFactory Loggers { get; }

    /// <summary>Gets the latest load sample. The node takes one every second.</summary>
    /// <remarks>An idle single node stops sampling. Reading this property returns its last sample and resumes sampling.</remarks>
    public HostLoad Load => _node.Lifecycle.Load.Current;

    /// <summary>Gets the number of CPUs that the process's container allowed at startup, such as 0.5, or null if there is no limit.</summary>
    public double? CpuLimit => _services.GetRequiredService<IMailboxFactory>().ReadUsage(includeThreads: false)?.CpuLimit;

    /// <summary>
    /// Gets the total time allowed for shutdown, measured from <see cref="HostFeature.BeginStop"/>, or null if unlimited.
    /// </summary>
    public TimeSpan? ShutdownTimeout => _shutdownBudget.Timeout;

    /// <summary>
    /// Gets the portion of <see cref="ShutdownTimeout"/> available for draining, which leaves other services time to stop.
    /// </summary>
    public TimeSpan? DrainTimeout => _shutdownBudget.DrainTimeout;

    /// <summary>Gets whether this node's storage is ephemeral and managers are missing, so a crash could lose the cluster state.</summary>
    public bool IsClusterFragile =>
        _node.Context.IsEphemeral
        && _node.StatusWithoutFeatures is { ExpectedManagers: > 1 } status
        && status.Managers.Count - status.MissingManagers.Count < status.ExpectedManagers;

    /// <summary>
    /// Gets whether this cluster has stopped in favor of another cluster found among its peers. The node's health check already reports
    /// this.
    /// </summary>
    public bool IsClusterSuperseded => _node.Context.State.OtherCluster is { Wins: true };

    /// <summary>
    /// Gets whether this node is a reserved worker. Managers then deny it every feature method that doesn't allow
    /// <see cref="Api.AllowedCallers.ReservedWorker"/>.
    /// </summary>
    public bool IsReservedWorker => _node.Context.IsReservedWorker;

    /// <summary>Starts the node if necessary, so that the application can use a feature before the host has started.</summary>
    /// <remarks>Do not call this from a feature's constructor or <see cref="HostFeature.OnNodeStartedAsync"/>: it waits for both.</remarks>
    /// <exception cref="SwarmException">The node cannot start.</exception>
    public Task EnsureNodeStartedAsync() => _services.GetRequiredService<SwarmNodeHostedService>().StartNodeOnce();

    /// <summary>Returns <see cref="Load"/>, first taking a sample if one is overdue because the process was just paused.</summary>
    public HostLoad RefreshLoad() => _node.Lifecycle.Load.Refresh();

    /// <summary>
    /// Checks whether a feature can pause its timers because this is a single-node cluster and, if so, registers a wake-up callback.
    /// </summary>
    /// <param name="wake">
    /// Called once, just before the next commit becomes visible or the manager stops, and therefore before a second node is admitted. It
    /// can run on the store's thread, so it must not block or throw. Pass the same method each time: equal delegates are registered once.
    /// </param>
    /// <returns>
    /// True if <paramref name="wake"/> was registered; false if there are other nodes, or this node is not ready or not the leader.
    /// </returns>
    public bool TrySleep(Action wake)
    {
        ArgumentNullException.ThrowIfNull(wake);
        return _node.Context.Quiescence.TrySleep(wake);
    }

    /// <summary>Gets a feature of the in-process manager, or null if no manager is running here or it lacks the feature.</summary>
    public T? FindManagerFeature<T>()
        where T : ManagerFeature => _node.Manager?.FindFeature<T>();

    /// <summary>
    /// Connects to a manager, preferably the one in this process. Calls are not retried, and calls to critical methods
    /// (<c>MethodPolicy.IsCritical</c>) do not need the thread pool. Dispose the connection when done.
    /// </summary>
    /// <param name="failures">The number of failed attempts so far, 0 or more. Each increment selects the next remote manager.</param>
    /// <exception cref="SwarmException">
    /// The node has failed, is not in a cluster, or knows of no running manager (<c>Unavailable</c>).
    /// </exception>
    public IRpcConnection Connect(int failures)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(failures);
        return _node.Lifecycle.Router.Connect(failures, isCritical: true);
    }

    /// <summary>Connects to up to two managers that <see cref="Connect"/> did not select, to hedge a request. Dispose each one.</summary>
    /// <param name="failures">The value passed to <see cref="Connect"/>.</param>
    public IReadOnlyList<IRpcConnection> ConnectToAlternatives(int failures)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(failures);
        return _node.Lifecycle.Router.ConnectToAlternatives(failures);
    }

    /// <summary>Checks whether a connection should be replaced, for example because the node's role or identity has changed.</summary>
    /// <exception cref="ArgumentException">The connection was not opened through a <see cref="HostFeatureContext"/>.</exception>
    public bool IsOutdated(IRpcConnection connection)
    {
        ArgumentNullException.ThrowIfNull(connection);
        return _node.Lifecycle.Router.IsOutdated(connection);
    }

    /// <summary>
    /// Reads the lines last saved under a name by <see cref="SaveState"/>, or an empty list if there are none. Blocks on disk I/O.
    /// </summary>
    /// <exception cref="ArgumentException">The name is invalid.</exception>
    /// <exception cref="SwarmException">The state directory cannot be read.</exception>
    public IReadOnlyList<string> LoadState(string name)
    {
        ValidateStateName(name);
        lock (_stateGate)
        {
            return _node.Context.Dependencies.Identity.LoadFeatureState(name);
        }
    }

    /// <summary>
    /// Atomically saves a small amount of local state, which is kept unencrypted until the node leaves its cluster. Blocks on disk I/O.
    /// </summary>
    /// <param name="name">1 to 63 lowercase ASCII letters, digits or hyphens. All features share these names, so use a prefix.</param>
    /// <param name="lines">Lines without line feeds or surrounding white space. At most 65,536 characters, including separators.</param>
    /// <exception cref="ArgumentException">The name or the lines are invalid.</exception>
    /// <exception cref="SwarmException">The state directory cannot be written.</exception>
    public void SaveState(string name, IReadOnlyList<string> lines)
    {
        ValidateStateName(name);
        ArgumentNullException.ThrowIfNull(lines);
        if (lines.Any(static line => line is null || line.Contains('\n', StringComparison.Ordinal) || line != line.Trim()))
        {
            throw new ArgumentException("A line cannot be null, contain a line feed, or start or end with white space.", nameof(lines));
        }

        if (lines.Sum(static line => line.Length + 1L) > MaxStateLength)
        {
            throw new ArgumentException($"State '{name}' exceeds {MaxStateLength} characters. Store large data elsewhere.", nameof(lines));
        }

        lock (_stateGate)
        {
            _node.Context.Dependencies.Identity.SaveFeatureState(name, lines);
        }
    }

    // The name becomes part of a file name.
    private static void ValidateStateName(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        if (name.Length > MaxStateNameLength || !name.All(static c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c == '-'))
        {
            throw new ArgumentException($"Invalid state name '{name}'. Use 1 to 63 lowercase letters, digits or hyphens.", nameof(name));
        }
    }
}
