// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// A core orchestrator feature, which can take part in admission and runs without isolation. Each manager has one instance.
/// </summary>
/// <remarks>The rules run in the store's writer, so they must be pure functions of their arguments.</remarks>
internal abstract class BuiltInFeature : ManagerFeature
{
    public sealed override string Name => GetType().Name;

    /// <summary>Gets the resource kinds that only this feature can write. Read-only clients can see their payloads.</summary>
    public virtual IReadOnlyList<string> ResourceKinds => [];

    /// <summary>Gets the <see cref="ResourceKinds"/> that backups include.</summary>
    public virtual IReadOnlyList<string> BackupKinds => [];

    /// <summary>Gets the names that advertise this feature to other nodes in <c>Peer.Capabilities</c>.</summary>
    public virtual IReadOnlyList<string> Capabilities => [];

    /// <summary>Gets the metrics that the leader reports for this feature.</summary>
    public virtual IReadOnlyList<ClusterGauge> Gauges => [];

    public sealed override void Configure(FeatureBuilder builder)
    {
        builder.CopiesObjects = false;
        foreach (ClusterGauge gauge in Gauges)
        {
            builder.AddGauge(gauge);
        }

        foreach (string kind in ResourceKinds)
        {
            builder.AddKind(kind, isBackedUp: BackupKinds.Contains(kind), isPrivate: false);
        }
    }

    /// <summary>Gets a factory for each controller. These controllers run after <see cref="OrchestrationControllers"/>.</summary>
    /// <param name="admission">The admission pipeline, which controllers must use to change a service's spec.</param>
    public virtual IReadOnlyList<Func<IController>> GetControllers(ServiceAdmission admission) => [];

    /// <summary>Adjusts a service's spec before validation. Not called during a restore.</summary>
    /// <returns>The original request, or a copy with a different spec.</returns>
    public virtual SpecRequest AdjustSpec(IStoreReader state, SpecRequest change) => change;

    /// <summary>Validates a service's spec, including this feature's labels.</summary>
    /// <exception cref="SwarmException">The spec is rejected. Use a <see cref="SpecRule"/> to create the error.</exception>
    public virtual void CheckSpec(IStoreReader state, SpecRequest change) { }

    /// <summary>Validates a request to remove any object or to update an object other than a service.</summary>
    /// <param name="state">The state before the request.</param>
    /// <param name="caller">The API caller, or null for a direct in-process call.</param>
    /// <param name="changed">The updated object, or null for a removal.</param>
    /// <exception cref="SwarmException">The request is rejected.</exception>
    public virtual void CheckRequest(IStoreReader state, ICallerIdentity? caller, IStoreObject stored, IStoreObject? changed) { }

    /// <summary>
    /// Gets whether this feature made every change to a service since the given version. If so, updates based on that version are still
    /// accepted.
    /// </summary>
    public virtual bool MadeAllChangesSince(IStoreReader state, Service service, ulong since) => false;

    /// <summary>Finds a service's slots that have clients or work. Idle slots are removed first when scaling down.</summary>
    public virtual IEnumerable<ulong> FindBusySlots(IStoreReader state, Service service) => [];

    /// <summary>
    /// Adds background components and gRPC services to a new manager. Every method must be listed in <see cref="MethodPolicy.BuiltIn"/>.
    /// </summary>
    public virtual void AddTo(BuiltInContext manager) { }
}
