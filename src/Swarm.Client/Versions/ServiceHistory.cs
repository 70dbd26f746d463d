// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>The specs that a service has now and had before. Immutable and thread-safe.</summary>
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

    /// <summary>Gets the revisions, ordered by number. Do not change them.</summary>
    public IReadOnlyList<ServiceRevision> Revisions { get; }

    /// <summary>Gets the number of the revision with the current spec. After a rollback, it is not the highest number.</summary>
    public ulong Current { get; }

    /// <summary>
    /// Gets the number of the revision that the service had before its last change. After a rollback, it is higher than
    /// <see cref="Current"/>. It is equal to <see cref="Current"/> if the service never changed.
    /// </summary>
    public ulong Previous { get; }

    /// <summary>Gets the last decisions and the problem of automatic scaling. Decisions are not revisions. Do not change them.</summary>
    public ScalingStatus Scaling { get; }

    /// <summary>
    /// Gets the next time of a batch job with a schedule, and what became of its last times. Empty for other services. Do not change it.
    /// </summary>
    public ScheduleStatus Schedule { get; }

    /// <summary>Reads the history from stored objects.</summary>
    /// <param name="resources">The resources of the cluster. Only those of this service are used.</param>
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
        var records = ChangeRecords.Read(resources).Where(r => r.Record.ObjectId == service.Id).ToList();
        foreach (ServiceRevision revision in revisions)
        {
            // A service that never changed has no stored revision. Only the record of its creation has the author and the time.
            revision.Author = ChangeRecords.FindAuthor(records, revision.SpecVersion, isRollback: false) ?? revision.Author;
            revision.RestoredBy = ChangeRecords.FindAuthor(records, revision.SpecVersion, isRollback: true) ?? "";
            revision.CreatedAt ??= records
                .Find(r => r.Record.SpecVersion == revision.SpecVersion && r.Record.Action == ChangeRecord.Types.Action.Created)
                .Resource?.Meta?.CreatedAt;
        }

        ScalingStatus scaling = ScalingRecords.Read(Array.Find(all, r => ScalingRecords.GetServiceId(r) == service.Id));
        ScheduleStatus schedule = ScheduleRecords.Read(Array.Find(all, r => ScheduleRecords.GetServiceId(r) == service.Id));
        return new ServiceHistory(service, revisions, scaling, schedule);
    }

    /// <summary>Finds a revision.</summary>
    /// <exception cref="SwarmException">NotFound: the history does not contain this number.</exception>
    public ServiceRevision Get(ulong number) =>
        Revisions.FirstOrDefault(r => r.Number == number)
        ?? throw new SwarmException(
            SwarmErrorCode.NotFound,
            $"service {Service.Spec?.Annotations?.Name} has no revision {number}: "
                + $"its history has the revisions {string.Join(", ", Revisions.Select(static r => r.Number))}"
        );

    /// <summary>Gets the differences between the specs of two revisions.</summary>
    /// <param name="before">The number of the first revision.</param>
    /// <param name="after">The number of the second revision.</param>
    /// <param name="names">The names of secrets, configs and volumes by their ids. See <see cref="SpecDifference.Between"/>.</param>
    /// <returns>The differences, in the order of the fields. Empty if the specs are equal.</returns>
    /// <exception cref="SwarmException">NotFound: the history does not contain one of the specs.</exception>
    public IReadOnlyList<SpecChange> Compare(ulong before, ulong after, IReadOnlyDictionary<string, string>? names = null) =>
        SpecDifference.Between(GetSpec(before), GetSpec(after), names);

    private ulong FindPrevious()
    {
        // If a client wrote the same spec again, the previous spec has the current revision.
        if (ServiceRevisions.FindPrevious(Service, Revisions) is { } previous && previous.Number != Current)
        {
            return previous.Number;
        }

        // An automatic rollback removes the previous spec from the service. The revision that failed is then the newest.
        return Revisions.Count > 0 && Revisions[^1].Number > Current
            ? Revisions[^1].Number
            : Revisions.LastOrDefault(r => r.Number < Current)?.Number ?? Current;
    }

    private Api.ServiceSpec GetSpec(ulong number) =>
        Get(number).Spec
        ?? throw new SwarmException(SwarmErrorCode.NotFound, $"the spec of revision {number} was too large for the history");
}
