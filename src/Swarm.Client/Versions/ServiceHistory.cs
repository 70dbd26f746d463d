// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>A service's current and previous specs. Immutable and thread-safe.</summary>
public sealed class ServiceHistory
{
    private ServiceHistory(Service service, IReadOnlyList<ServiceRevision> revisions, ScalingStatus scaling, ScheduleStatus schedule)
    {
        Scaling = scaling;
        Schedule = schedule;
        Service = service;
        Revisions = revisions;
        Current = ServiceRevisions.FindCurrent(service, revisions)?.Number ?? 0;
        Previous = FindPrevious();
    }

    /// <summary>Gets the service.</summary>
    public Service Service { get; }

    /// <summary>Gets the revisions, ordered by number. Do not modify them.</summary>
    public IReadOnlyList<ServiceRevision> Revisions { get; }

    /// <summary>Gets the current revision number. After a rollback, this is not the highest number.</summary>
    public ulong Current { get; }

    /// <summary>
    /// Gets the revision number in effect before the last change. It is higher than <see cref="Current"/> after a rollback, and equals
    /// <see cref="Current"/> if the service has never changed.
    /// </summary>
    public ulong Previous { get; }

    /// <summary>
    /// Gets the recent autoscaling decisions and any current problem. Scaling decisions do not create revisions. Do not modify this object.
    /// </summary>
    public ScalingStatus Scaling { get; }

    /// <summary>
    /// Gets a scheduled batch job's next occurrence and recent outcomes, or an empty status for other services. Do not modify it.
    /// </summary>
    public ScheduleStatus Schedule { get; }

    /// <summary>Reads the history from stored objects.</summary>
    /// <param name="resources">The cluster's resources. Those that do not belong to this service are ignored.</param>
    internal static ServiceHistory Of(Service service, IReadOnlyCollection<Resource> resources)
    {
        ArgumentNullException.ThrowIfNull(service);
        ArgumentNullException.ThrowIfNull(resources);
        Resource[] all = [.. resources];
        IEnumerable<ServiceRevision> stored = all.Where(r =>
                r.Kind == ServiceRevisions.Kind && ServiceRevisions.GetServiceId(r) == service.Id
            )
            .Select(ServiceRevisions.Read)
            .OfType<ServiceRevision>();
        IReadOnlyList<ServiceRevision> revisions = ServiceRevisions.Complete(service, stored);
        var records = ManagerRecords.ReadChanges(resources).Where(r => r.Record.ObjectId == service.Id).ToList();
        foreach (ServiceRevision revision in revisions)
        {
            // A service that has never changed has no stored revision, so its author and timestamp come from the creation record.
            revision.Author = ManagerRecords.FindAuthor(records, revision.SpecVersion, isRollback: false) ?? revision.Author;
            revision.RestoredBy = ManagerRecords.FindAuthor(records, revision.SpecVersion, isRollback: true) ?? "";
            revision.CreatedAt ??= records
                .Find(r => r.Record.SpecVersion == revision.SpecVersion && r.Record.Action == ChangeRecord.Types.Action.Created)
                .Resource?.Meta?.CreatedAt;
        }

        ScalingStatus scaling = ManagerRecords.ReadScaling(
            Array.Find(all, r => ManagerRecords.GetKey(ManagerRecords.ScalingKind, r) == service.Id)
        );
        ScheduleStatus schedule = ManagerRecords.ReadSchedule(
            Array.Find(all, r => ManagerRecords.GetKey(ManagerRecords.ScheduleKind, r) == service.Id)
        );
        return new ServiceHistory(service, revisions, scaling, schedule);
    }

    /// <summary>Gets a revision by number.</summary>
    /// <exception cref="SwarmException">The revision is not in the history (NotFound).</exception>
    public ServiceRevision Get(ulong number) =>
        Revisions.FirstOrDefault(r => r.Number == number)
        ?? throw new SwarmException(
            SwarmErrorCode.NotFound,
            $"service {Service.Spec?.Annotations?.Name} has no revision {number}: the available revisions are "
                + $"{string.Join(", ", Revisions.Select(static r => r.Number))}"
        );

    /// <summary>Compares the specs of two revisions.</summary>
    /// <param name="before">The revision number to compare from.</param>
    /// <param name="after">The revision number to compare to.</param>
    /// <param name="names">Maps secret, config and volume IDs to names. See <see cref="SpecDifference.Between"/>.</param>
    /// <returns>The differences in field order, or an empty list if the specs are equal.</returns>
    /// <exception cref="SwarmException">One of the specs is not in the history (NotFound).</exception>
    public IReadOnlyList<SpecChange> Compare(ulong before, ulong after, IReadOnlyDictionary<string, string>? names = null) =>
        SpecDifference.Between(GetSpec(before), GetSpec(after), names);

    private ulong FindPrevious()
    {
        // If a client resubmitted the same spec, the previous spec maps to the current revision.
        if (ServiceRevisions.FindPrevious(Service, Revisions) is { } previous && previous.Number != Current)
        {
            return previous.Number;
        }

        // An automatic rollback clears the service's previous spec. In that case, the newest revision is the one that failed.
        return Revisions.Count > 0 && Revisions[^1].Number > Current
            ? Revisions[^1].Number
            : Revisions.LastOrDefault(r => r.Number < Current)?.Number ?? Current;
    }

    private Api.ServiceSpec GetSpec(ulong number) =>
        Get(number).Spec
        ?? throw new SwarmException(SwarmErrorCode.NotFound, $"the spec of revision {number} was too large for the history");
}
