// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Orchestration;
using Swarm.Orchestration.Jobs;

namespace Swarm.Manager.ControlApi;

/// <summary>
/// The kinds of resources that only the managers write: host names, clients, leases, former root certificates, earlier specs of services, moves of
/// tasks, requested and planned runs of jobs, and decisions of scaling. Users cannot change them with the control API, and backups do not contain them.
/// </summary>
internal static class ReservedKinds
{
    private static readonly string[] Kinds =
    [
        ClientRecords.Kind,
        LeaseObjects.Kind,
        FormerRoots.Kind,
        ServiceRevisions.Kind,
        RebalanceRequests.Kind,
        JobRequests.Kind,
        ScheduleRecords.Kind,
        ScalingRecords.Kind,
        ChangeRecords.Kind,
        HostRecords.Kind,
    ];

    /// <summary>Checks whether only the managers write the resources of a kind.</summary>
    /// <param name="kind">The kind. Upper and lower case do not matter.</param>
    public static bool Contains(string kind) => Kinds.Contains(kind, StringComparer.OrdinalIgnoreCase);

    /// <summary>Checks whether an object belongs to a reserved kind.</summary>
    /// <returns>True for the extension that defines the kind, and for its resources.</returns>
    public static bool Contains(IStoreObject o) =>
        Contains(
            o is Resource resource ? resource.Kind
            : o is Extension ? o.Name
            : ""
        );
}
