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

    public sealed override bool CopiesObjects => false;

    public override IReadOnlyList<string> BackupKinds => [];

    public override IReadOnlyList<string> PrivateKinds => [];

    /// <summary>Gets the names that advertise this feature to other nodes in <c>Peer.Capabilities</c>.</summary>
    public virtual IReadOnlyList<string> Capabilities => [];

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
    /// Adds background components and gRPC services to a new manager. Every method must be listed in <see cref="MethodRoles"/>.
    /// </summary>
    public virtual void AddTo(BuiltInContext manager) { }
}
