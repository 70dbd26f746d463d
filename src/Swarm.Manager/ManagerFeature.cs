// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>What a restore does with an object that exists. By default it does nothing, because the object is the same as in the backup.</summary>
/// <param name="Write">Gives the object its data from the backup. Null if it lacks nothing.</param>
/// <param name="Difference">Names the object, and what it keeps although the backup differs. Null if there is nothing.</param>
internal readonly record struct RestoreMerge(Action<IStoreTransaction>? Write = null, string? Difference = null);

/// <summary>
/// Everything that one feature adds to a manager: kinds of resources, rules, controllers, background parts and gRPC services.
/// <see cref="SwarmManager.DefaultFeatures"/> lists the features. A feature has no state, so all managers of a process share it. Thread-safe.
/// </summary>
/// <remarks>The rules run in the writer of the store. So they must be pure functions of their arguments.</remarks>
internal abstract class ManagerFeature
{
    /// <summary>Gets the names by which other nodes recognize this feature in <c>Peer.Capabilities</c>.</summary>
    public virtual IReadOnlyList<string> Capabilities => [];

    /// <summary>Gets the kinds of resources that only this feature writes. Users cannot change them.</summary>
    public virtual IReadOnlyList<string> ResourceKinds => [];

    /// <summary>Gets those of the <see cref="ResourceKinds"/> that backups contain.</summary>
    public virtual IReadOnlyList<string> BackupKinds => [];

    /// <summary>Gets those of the <see cref="ResourceKinds"/> that contain data of applications. Clients that may only read get no payload.</summary>
    public virtual IReadOnlyList<string> PrivateKinds => [];

    /// <summary>Gets the form in which a backup contains a resource of the <see cref="BackupKinds"/>. Null omits the resource.</summary>
    public virtual Resource? ToBackup(Resource resource) => resource;

    /// <summary>Gets the place of a resource of the <see cref="BackupKinds"/> in a restore that needs several entries. Lower ones come first.</summary>
    public virtual long GetRestoreOrder(Resource resource) => 0;

    /// <summary>Decides what a restore does with a resource of the <see cref="BackupKinds"/> that the cluster has already created.</summary>
    /// <exception cref="SwarmException">The backup does not fit into this cluster.</exception>
    public virtual RestoreMerge Merge(Resource stored, Resource restored) =>
        Equals(stored.Payload, restored.Payload) ? default : new RestoreMerge(Difference: $"{stored.Annotations.Name} has changed");

    /// <summary>Runs in the transaction that completes a restore.</summary>
    public virtual void OnRestored(IStoreTransaction tx, IStoreReader backup) { }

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
    /// <param name="stored">The stored object.</param>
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
