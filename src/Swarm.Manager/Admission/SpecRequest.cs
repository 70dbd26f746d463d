// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>A request to give a service a spec. <see cref="ServiceAdmission"/> checks and writes it. Immutable.</summary>
/// <param name="Cause">The reason.</param>
/// <param name="Service">The stored service. For a restore, the service in the backup. For a creation, an object without an id.</param>
/// <param name="Spec">The requested spec.</param>
internal sealed record SpecRequest(SpecCause Cause, Service Service, ServiceSpec Spec)
{
    /// <summary>Gets the spec that the service has now. Null if the service is not in the cluster yet.</summary>
    public ServiceSpec? StoredSpec => Cause is SpecCause.Create or SpecCause.Restore ? null : Service.Spec;

    /// <summary>Gets whether a user has selected the spec, and so can correct it.</summary>
    public bool IsFromUser => Cause is SpecCause.Create or SpecCause.Update or SpecCause.Rollback;

    /// <summary>Gets the id for a new service. Null generates one.</summary>
    public string? NewId { get; init; }

    /// <summary>Gets the caller of the API. Null if the managers make the change.</summary>
    public ICallerIdentity? Caller { get; init; }

    /// <summary>Gets the version that the spec of a rollback had before. Null gives the spec a new version.</summary>
    public ObjectVersion? Version { get; init; }

    /// <summary>Gets the text for the update status of a rollback.</summary>
    public string Message { get; init; } = "";

    /// <summary>Gets all objects of the backup, for a restore.</summary>
    public IStoreReader? Backup { get; init; }

    /// <summary>Gets the managers of the cluster. <see cref="ServiceAdmission"/> sets them.</summary>
    public IReadOnlyList<ManagerMember> Managers { get; init; } = [];
}
