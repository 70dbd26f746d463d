// SPDX-License-Identifier: Apache-2.0
using Swarm.Manager.Internal;
using Swarm.Scheduler;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>What a <see cref="BuiltInFeature"/> can use of a new manager. Use it only while the manager is created.</summary>
internal sealed record BuiltInContext : ManagerContext
{
    public BuiltInContext(ManagerContext context)
        : base(context) { }

    /// <summary>Gets the managers of the cluster.</summary>
    public required ManagerGroup Group { get; init; }

    /// <summary>Gets who may call each method.</summary>
    public required FeatureRoles Roles { get; init; }

    /// <summary>Gets the scheduler's options, including the application's plugins.</summary>
    public required PlacementOptions Placement { get; init; }

    /// <summary>Gets the service that sends requests to the nodes.</summary>
    public required NodeRequestsService NodeRequests { get; init; }

    /// <summary>Gets or sets the function that waits for a log entry, and returns the state after it. Null if that is no longer known.</summary>
    public Func<ulong, CancellationToken, Task<StoreView?>> FindState { get; set; } = static (_, _) => Task.FromResult<StoreView?>(null);

    /// <summary>Gets the gRPC services that only the leader executes. The other managers forward their calls.</summary>
    public ServiceCatalog LeaderServices { get; } = new();

    /// <summary>Gets the gRPC services that each manager executes itself.</summary>
    public ServiceCatalog OwnServices { get; } = new();
}
