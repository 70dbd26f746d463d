// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>A feature of the orchestrator itself. It can take part in admission, and its code is not isolated. One per manager.</summary>
/// <remarks>The rules run in the store's writer, so they must be pure functions of their arguments.</remarks>
internal abstract class BuiltInFeature : ManagerFeature
{
    public sealed override string Name => GetType().Name;

    public sealed override bool CopiesObjects => false;

    public override IReadOnlyList<string> BackupKinds => [];

    public override IReadOnlyList<string> PrivateKinds => [];

    /// <summary>Gets the names by which other nodes recognize this feature in <c>Peer.Capabilities</c>.</summary>
    public virtual IReadOnlyList<string> Capabilities => [];

    /// <summary>Gets a factory for each controller. These controllers run after <see cref="OrchestrationControllers"/>.</summary>
    /// <param name="admission">The only way for a controller to change the spec of a service.</param>
    public virtual IReadOnlyList<Func<IController>> GetControllers(ServiceAdmission admission) => [];

    /// <summary>Changes the spec of a service before it is checked. Does not run for a restore.</summary>
    /// <returns>The change, or a copy with another spec.</returns>
    public virtual SpecRequest AdjustSpec(IStoreReader state, SpecRequest change) => change;

    /// <summary>Checks the spec of a service, including the labels of this feature.</summary>
    /// <exception cref="SwarmException">The spec is rejected. Use a <see cref="SpecRule"/> to create the error.</exception>
    public virtual void CheckSpec(IStoreReader state, SpecRequest change) { }

    /// <summary>Checks a request that removes an object, or changes an object that is not a service.</summary>
    /// <param name="state">The state before the request.</param>
    /// <param name="caller">The caller of the API. Null if code in this process calls the service without a server.</param>
    /// <param name="changed">The object after the request. Null for a removal.</param>
    /// <exception cref="SwarmException">The request is rejected.</exception>
    public virtual void CheckRequest(IStoreReader state, ICallerIdentity? caller, IStoreObject stored, IStoreObject? changed) { }

    /// <summary>Gets whether only this feature has changed a service since a version. A user can then still update this version.</summary>
    public virtual bool HasMadeAllChanges(IStoreReader state, Service service, ulong since) => false;

    /// <summary>Finds the slots of a service that have clients or work. If the service has too many slots, the others are removed first.</summary>
    public virtual IEnumerable<ulong> FindBusySlots(IStoreReader state, Service service) => [];

    /// <summary>Adds background parts and gRPC services to a new manager. <see cref="MethodRoles"/> must list each method.</summary>
    public virtual void AddTo(BuiltInContext manager) { }
}
