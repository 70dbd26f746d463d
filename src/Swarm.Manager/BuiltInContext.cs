// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Manager.Internal;
using Swarm.Scheduler;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The manager components available to a <see cref="BuiltInFeature"/>. Valid only while the manager is being constructed.
/// </summary>
internal sealed record BuiltInContext : ManagerContext
{
    public BuiltInContext(ManagerContext context)
        : base(context) { }

    /// <summary>Gets the cluster's managers.</summary>
    public required ManagerGroup Group { get; init; }

    /// <summary>Gets the roles allowed to call each method.</summary>
    public required FeatureRoles Roles { get; init; }

    /// <summary>Gets a check that throws if a call's client has since been revoked, or its node reserved.</summary>
    public required Action<ServerCallContext> Reauthorize { get; init; }

    /// <summary>Gets the scheduler's options, including the application's plugins.</summary>
    public required PlacementOptions Placement { get; init; }

    /// <summary>Gets the switchboard that opens streams to nodes.</summary>
    public required NodeSwitchboard Nodes { get; init; }

    /// <summary>Gets the feed that tells nodes which services are autoscaled.</summary>
    public required ScaledServicesFeed ScaledServices { get; init; }

    /// <summary>
    /// Gets or sets the delegate that waits for a log entry and returns the resulting state, or null if it is no longer available.
    /// </summary>
    public Func<ulong, CancellationToken, Task<StoreView?>> FindState { get; set; } = static (_, _) => Task.FromResult<StoreView?>(null);

    /// <summary>Gets the gRPC services that run only on the leader. Other managers forward calls to it.</summary>
    public ServiceCatalog LeaderServices { get; } = new();

    /// <summary>Gets the gRPC services that every manager serves locally.</summary>
    public ServiceCatalog PerManagerServices { get; } = new();
}
