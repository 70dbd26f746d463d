// SPDX-License-Identifier: Apache-2.0
using System.Collections.ObjectModel;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Adds resource kinds, controllers, gRPC methods and backup rules to a manager. Register it on every manager.</summary>
/// <remarks>
/// Members are called from any thread. Properties must always return the same values, and the backup rules must be pure functions.
/// </remarks>
public abstract class ManagerFeature
{
    /// <summary>Gets the unique name, of 1 to 63 printable characters. It is stored with the feature's data, so never change it.</summary>
    public abstract string Name { get; }

    /// <summary>Gets the resource kinds that only this feature can write. Each is created on its first write. Default: none.</summary>
    public virtual IReadOnlyList<string> ResourceKinds => [];

    /// <summary>Gets the <see cref="ResourceKinds"/> that backups include. Default: all of them.</summary>
    public virtual IReadOnlyList<string> BackupKinds => ResourceKinds;

    /// <summary>Gets the <see cref="ResourceKinds"/> whose payloads are hidden from read-only clients. Default: all of them.</summary>
    public virtual IReadOnlyList<string> PrivateKinds => ResourceKinds;

    /// <summary>Gets who may call each gRPC method, keyed by <c>/package.Service/Method</c>. Unlisted methods are denied to everyone.</summary>
    /// <remarks>Managers can call every listed method. <see cref="AllowedCallers.Anyone"/> is not supported.</remarks>
    public virtual IReadOnlyDictionary<string, AllowedCallers> Roles => ReadOnlyDictionary<string, AllowedCallers>.Empty;

    /// <summary>Gets the methods in <see cref="Roles"/> that nodes can call while the thread pool is starved. Default: none.</summary>
    /// <remarks>
    /// Their handlers share dedicated threads with Raft, so they must never block. Register the feature on calling workers too. A manager
    /// that does not list a method rejects such calls with <c>Unimplemented</c>.
    /// </remarks>
    public virtual IReadOnlyList<string> CriticalMethods => [];

    /// <summary>Gets the unary methods in <see cref="Roles"/> that a follower may resend to a new leader. Default: none.</summary>
    /// <remarks>Methods named <c>Get…</c> or <c>List…</c> are always treated as idempotent.</remarks>
    public virtual IReadOnlyList<string> IdempotentMethods => [];

    /// <summary>Gets the controller factories, which the leader calls for each term and after each failure. Default: none.</summary>
    public virtual IReadOnlyList<Func<FeatureContext, IController>> Controllers => [];

    /// <summary>Gets whether the feature's controllers and transactions work on private copies of stored objects. Default: true.</summary>
    /// <remarks>
    /// Return false only if copying is too slow. Modifying an object that you have read or written then corrupts the leader's state.
    /// </remarks>
    public virtual bool CopiesObjects => true;

    /// <summary>Gets how many consecutive turns a controller may stay busy before it counts as failing. At least 1. Default: 1,000.</summary>
    public virtual int MaxBusyTurns => IsolatedController.MaxBusyTurns;

    /// <summary>Adds services and background work. Called each time the node starts as a manager; an exception fails that start.</summary>
    public virtual void Configure(FeatureContext context) { }

    /// <summary>
    /// Creates a dry run that JIT-compiles this feature's code on a second core during single-host startup. Returns null by default.
    /// </summary>
    /// <param name="caller">A placeholder identity for the scratch store's only node.</param>
    /// <remarks>
    /// Called at most once per process, and only on hosts with a host feature. The dry run must have no effects outside the scratch store.
    /// An exception is logged as a warning.
    /// </remarks>
    public virtual FeatureWarmup? CreateWarmup(FeatureCaller caller) => null;

    /// <summary>Checks whether this node can become a manager of an existing cluster.</summary>
    /// <param name="cluster">Calls one of the cluster's managers.</param>
    /// <param name="options">The deadline and cancellation token for those calls.</param>
    /// <param name="memoryLimit">The bytes available to this process, or null if unknown.</param>
    /// <exception cref="SwarmException">The node must not join.</exception>
    public virtual Task CheckJoinAsync(CallInvoker cluster, CallOptions options, long? memoryLimit) => Task.CompletedTask;

    /// <summary>Returns a resource as it should be backed up, or null to omit it. Do not modify the argument.</summary>
    /// <remarks>Must be idempotent. A restore applies it again, in case a manager without this feature took the backup.</remarks>
    public virtual Resource? ToBackup(Resource resource) => resource;

    /// <summary>Returns a resource's position in a restore, lowest first. Controllers keep running during a large restore.</summary>
    public virtual long GetRestoreOrder(Resource resource) => 0;

    /// <summary>Decides how to restore a resource whose id already exists. By default, keeps it and reports a different payload.</summary>
    /// <exception cref="SwarmException">The backup is incompatible with this cluster.</exception>
    public virtual RestoreMerge Merge(Resource stored, Resource restored) =>
        Equals(stored.Payload, restored.Payload) ? RestoreMerge.None : new(difference: $"{stored.Annotations.Name} has changed");

    /// <summary>Runs in the transaction that completes a restore. Only a few hundred bytes are reserved for its writes.</summary>
    public virtual void OnRestored(IStoreTransaction tx, IStoreReader backup) { }

    /// <summary>Lists the feature's metrics. Called once for each node. Default: none.</summary>
    public virtual IEnumerable<ClusterGauge> CreateGauges() => [];

    /// <summary>Finds problems that need an operator, for the <c>swarm.cluster.problems</c> metric. Called on the leader.</summary>
    /// <returns>The values of the metric's <c>problem</c> and <c>service</c> tags. An exception is reported as <c>feature-failed</c>.</returns>
    public virtual IEnumerable<(string Kind, string Subject)> FindProblems(IStoreReader state, IEnumerable<ManagerMember> managers) => [];
}
