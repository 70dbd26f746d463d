// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>A request to set a service's spec, validated and written by <see cref="ServiceAdmission"/>. Immutable.</summary>
/// <param name="Cause">The reason for the change.</param>
/// <param name="Service">The stored service, the backed-up service for a restore, or an object without an ID for a new service.</param>
/// <param name="Spec">The requested spec.</param>
internal sealed record SpecRequest(SpecCause Cause, Service Service, ServiceSpec Spec)
{
    /// <summary>Gets the service's current spec, or null if the service is not in the cluster yet.</summary>
    public ServiceSpec? StoredSpec => Cause is SpecCause.Create or SpecCause.Restore ? null : Service.Spec;

    /// <summary>Gets whether the spec was chosen by a user, who can correct it.</summary>
    public bool IsFromUser => Cause is SpecCause.Create or SpecCause.Update or SpecCause.Rollback;

    /// <summary>Gets the ID for a new service, or null to generate one.</summary>
    public string? NewId { get; init; }

    /// <summary>Gets the API caller, or null if the managers initiated the change.</summary>
    public ICallerIdentity? Caller { get; init; }

    /// <summary>Gets the original version of the spec being rolled back to, or null to assign a new version.</summary>
    public ObjectVersion? Version { get; init; }

    /// <summary>Gets the update status message for a rollback.</summary>
    public string Message { get; init; } = "";

    /// <summary>Gets the contents of the backup being restored.</summary>
    public IStoreReader? Backup { get; init; }

    /// <summary>Gets the cluster's managers. Set by <see cref="ServiceAdmission"/>.</summary>
    public IReadOnlyList<ManagerMember> Managers { get; init; } = [];
}
