// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>A <see cref="HostFeature"/>'s access to its node. <c>AddHostFeature</c> registers it as a singleton. Thread-safe.</summary>
[Experimental("SWARM001")]
public sealed class HostFeatureContext
{
    private const int MaxStateNameLength = 63;
    private const int MaxStateLength = 65_536;

    private readonly Lock _stateGate = new();
    private readonly IServiceProvider _services;
    private readonly SwarmNode _node;
    private readonly StopTimes _stopTimes;

    internal HostFeatureContext(IServiceProvider services)
    {
        _services = services;
        _node = services.GetRequiredService<SwarmNode>();
        _stopTimes = StopTimes.Of(services);
        Loggers = services.GetRequiredService<DeferredLoggerFactory>();
    }

    /// <summary>Gets a logger factory that is safe to use in vital mailboxes, because a slow log sink cannot block them.</summary>
    public ILoggerFactory Loggers { get; }

    /// <summary>Gets the latest load sample. The node takes one every second.</summary>
    /// <remarks>An idle single node stops sampling. Reading this property returns its last sample and resumes sampling.</remarks>
    public HostLoad Load => _node.Life.Load.Current;

    /// <summary>Gets the time allowed for the whole shutdown, from <see cref="HostFeature.BeginStop"/>. Null if unlimited.</summary>
    public TimeSpan? ShutdownTimeout => _stopTimes.Timeout;

    /// <summary>Gets how much of <see cref="ShutdownTimeout"/> draining should use at most, so other services can still stop.</summary>
    public TimeSpan? DrainTimeout => _stopTimes.DrainTimeout;

    /// <summary>Gets whether this node's storage is ephemeral and managers are missing, so a crash could lose the cluster state.</summary>
    public bool IsClusterFragile =>
        _node.Context.IsEphemeral
        && _node.StatusWithoutFeatures is { ExpectedManagers: > 1 } status
        && status.Managers.Count - status.MissingManagers.Count < status.ExpectedManagers;

    /// <summary>Gets whether the cluster has stopped in favor of another one among its peers. The node's health already says so.</summary>
    public bool IsClusterSuperseded => _node.Context.State.OtherCluster is { Wins: true };

    /// <summary>Starts the node if necessary, so that the application can use a feature before the host has started.</summary>
    /// <remarks>Do not call this from a feature's constructor or <see cref="HostFeature.OnNodeStartedAsync"/>: it waits for both.</remarks>
    /// <exception cref="SwarmException">The node cannot start.</exception>
    public Task EnsureNodeStartedAsync() => _services.GetRequiredService<SwarmNodeHostedService>().StartNodeOnce();

    /// <summary>Returns <see cref="Load"/>, first taking a sample if one is overdue because the process was just paused.</summary>
    public HostLoad RefreshLoad() => _node.Life.Load.Refresh();

    /// <summary>Checks whether a feature can stop its timers because this node is the whole cluster, and arranges to wake it.</summary>
    /// <param name="wake">
    /// Called once, just before the next commit becomes visible or the manager stops, and therefore before a second node is admitted. It
    /// can run on the store's thread, so it must not block or throw. Pass the same method each time: equal delegates are registered once.
    /// </param>
    /// <returns>True if <paramref name="wake"/> is registered. False if the node is not alone, not ready or not leading.</returns>
    public bool TrySleep(Action wake)
    {
        ArgumentNullException.ThrowIfNull(wake);
        return _node.Context.Quiescence.TrySleep(wake);
    }

    /// <summary>Gets a feature of the manager in this process. Null if no manager is running here, or it lacks the feature.</summary>
    [Experimental("SWARM001")]
    public T? FindManagerFeature<T>()
        where T : ManagerFeature => _node.Manager?.FindFeature<T>();

    /// <summary>
    /// Connects to a manager, preferably the one in this process. Calls are not retried, and calls to
    /// <see cref="ManagerFeature.VitalMethods"/> do not need the thread pool. Dispose the connection when done.
    /// </summary>
    /// <param name="failures">The number of failed attempts so far, 0 or more. Each increment selects the next remote manager.</param>
    /// <exception cref="SwarmException">Unavailable: the node has failed, is not in a cluster, or knows no running manager.</exception>
    [Experimental("SWARM001")]
    public IRpcConnection Connect(int failures)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(failures);
        return _node.Life.Router.Connect(failures, isVital: true);
    }

    /// <summary>Connects to up to two managers that <see cref="Connect"/> did not select, to hedge a request. Dispose each one.</summary>
    /// <param name="failures">The value passed to <see cref="Connect"/>.</param>
    [Experimental("SWARM001")]
    public IReadOnlyList<IRpcConnection> ConnectToAlternatives(int failures)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(failures);
        return _node.Life.Router.ConnectToAlternatives(failures);
    }

    /// <summary>Checks whether a connection should be replaced, for example because the node's role or identity has changed.</summary>
    /// <exception cref="ArgumentException">The connection was not opened through a <see cref="HostFeatureContext"/>.</exception>
    [Experimental("SWARM001")]
    public bool IsOutdated(IRpcConnection connection)
    {
        ArgumentNullException.ThrowIfNull(connection);
        return _node.Life.Router.IsOutdated(connection);
    }

    /// <summary>Reads the lines that <see cref="SaveState"/> last saved under a name, or none. Blocks on disk I/O.</summary>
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

    /// <summary>Atomically saves a few lines on this node, unencrypted, until it leaves its cluster. Blocks on disk I/O.</summary>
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
