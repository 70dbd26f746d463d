// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Declares what a <see cref="ManagerFeature"/> adds to a manager. Use it only inside <c>Configure</c>.</summary>
/// <remarks>Callbacks run on any thread. The backup rules must be pure functions.</remarks>
public sealed class FeatureBuilder
{
    internal FeatureBuilder() { }

    /// <summary>
    /// Gets or sets the callback that adds services and background work. It runs each time the node starts as a manager, and an exception
    /// fails that start.
    /// </summary>
    public Action<FeatureContext>? OnStarting { get; set; }

    /// <summary>Gets or sets whether the feature's controllers and transactions work on private copies of objects. Default: true.</summary>
    /// <remarks>
    /// Turn it off only if copying is too slow. Modifying an object that you have read or written then corrupts the leader's state.
    /// </remarks>
    public bool CopiesObjects { get; set; } = true;

    /// <summary>Gets or sets a check that throws <c>SwarmException</c> if this node must not become a manager of a cluster.</summary>
    /// <remarks>
    /// It receives an invoker for one of the cluster's managers, the call options, and the bytes available to this process, if known.
    /// </remarks>
    public Func<CallInvoker, CallOptions, long?, Task>? CheckJoin { get; set; }

    /// <summary>Gets or sets the factory for a dry run that JIT-compiles the feature on a second core during single-host startup.</summary>
    /// <remarks>
    /// It receives a placeholder identity for the scratch store's only node. It is called at most once per process, and only on hosts with
    /// a host feature. The dry run must have no effects outside the scratch store. An exception is logged as a warning.
    /// </remarks>
    public Func<FeatureCaller, FeatureWarmup>? CreateWarmup { get; set; }

    /// <summary>Gets or sets the rule that returns a resource as it should be backed up, or null to omit it.</summary>
    /// <remarks>
    /// It must be idempotent, and must not modify its argument. A restore applies it again, in case a manager without this feature took the
    /// backup.
    /// </remarks>
    public Func<Resource, Resource?> ToBackup { get; set; } = static resource => resource;

    /// <summary>Gets or sets the rule that orders a restore, lowest first. Controllers keep running during a large restore.</summary>
    public Func<Resource, long> GetRestoreOrder { get; set; } = static _ => 0;

    /// <summary>Gets or sets the rule that merges a stored resource (first) with a restored one that has the same ID (second).</summary>
    /// <remarks>
    /// The default keeps the stored resource, and reports a different payload. Throw <c>SwarmException</c> to reject the backup.
    /// </remarks>
    public Func<Resource, Resource, RestoreMerge> Merge { get; set; } =
        static (stored, restored) =>
            Equals(stored.Payload, restored.Payload) ? RestoreMerge.None : new(difference: $"{stored.Annotations.Name} has changed");

    /// <summary>Gets or sets the callback that runs in the transaction that completes a restore, and receives the backup.</summary>
    /// <remarks>Only a few hundred bytes are reserved for its writes.</remarks>
    public Action<IStoreTransaction, IStoreReader> OnRestored { get; set; } = static (_, _) => { };

    /// <summary>Gets or sets the leader's check for problems that need an operator, for the <c>swarm.cluster.problems</c> metric.</summary>
    /// <remarks>It returns the <c>problem</c> and <c>service</c> tags. An exception is reported as <c>feature-failed</c>.</remarks>
    public Func<IStoreReader, IEnumerable<ManagerMember>, IEnumerable<(string Kind, string Subject)>>? FindProblems { get; set; }

    internal List<(string Name, bool IsBackedUp, bool IsPrivate)> Kinds { get; } = [];

    internal Dictionary<string, MethodPolicy> Methods { get; } = new(StringComparer.Ordinal);

    internal List<(Func<FeatureContext, IController> Create, int MaxBusyTurns)> Controllers { get; } = [];

    internal List<ClusterGauge> Gauges { get; } = [];

    /// <summary>Adds a resource kind that only this feature can write. It is created on its first write.</summary>
    /// <param name="kind">A unique name of 1 to 63 printable characters.</param>
    /// <param name="isBackedUp">Whether backups include its resources.</param>
    /// <param name="isPrivate">Whether its payloads are hidden from read-only clients.</param>
    public void AddKind(string kind, bool isBackedUp = true, bool isPrivate = true)
    {
        ArgumentNullException.ThrowIfNull(kind);
        Kinds.Add((kind, isBackedUp, isPrivate));
    }

    /// <summary>Declares a gRPC method. Methods that are not declared are denied to everyone.</summary>
    /// <param name="method">The full name: <c>/package.Service/Method</c>.</param>
    /// <param name="policy">Managers can call every declared method. <see cref="AllowedCallers.Anyone"/> is not supported.</param>
    /// <exception cref="ArgumentException">The method is already declared.</exception>
    public void AddMethod(string method, MethodPolicy policy)
    {
        ArgumentNullException.ThrowIfNull(method);
        ArgumentNullException.ThrowIfNull(policy);
        Methods.Add(method, policy);
    }

    /// <summary>Adds a controller, which runs on the leader.</summary>
    /// <param name="create">Called for each leadership term, and after each failure.</param>
    /// <param name="maxBusyTurns">How many consecutive turns the controller may stay busy before it counts as failing. At least 1.</param>
    public void AddController(Func<FeatureContext, IController> create, int maxBusyTurns = IsolatedController.MaxBusyTurns)
    {
        ArgumentNullException.ThrowIfNull(create);
        ArgumentOutOfRangeException.ThrowIfLessThan(maxBusyTurns, 1);
        Controllers.Add((create, maxBusyTurns));
    }

    /// <summary>Adds a metric that the leader reports.</summary>
    public void AddGauge(ClusterGauge gauge)
    {
        ArgumentNullException.ThrowIfNull(gauge);
        Gauges.Add(gauge);
    }
}
