// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Decides what changes together with the spec of a service: its version, its previous spec, its update and its run.</summary>
internal static class SpecVersions
{
    /// <summary>Gets the service with an admitted spec. Only <see cref="ServiceAdmission"/> calls this method.</summary>
    public static Service Advance(IStoreTransaction tx, SpecRequest change) =>
        change.Cause switch
        {
            SpecCause.Create => Create(tx, change.NewId ?? tx.Ids.NewId(), change.Spec),
            SpecCause.Update when ContinuesUpdate(change) => Continue(change.Service, change.Spec),
            SpecCause.Update => Update(tx, change.Service, change.Spec).WithJobStatus(GetJobStatus(tx, change)),
            SpecCause.Rollback => RollBack(tx, change).WithJobStatus(GetJobStatus(tx, change)),
            SpecCause.AutomaticRollback => RollBack(tx, change).WithPreviousSpec(null).WithPreviousSpecVersion(null),
            SpecCause.NewVersion when IsNew(tx, change.Service) && !LeavesZero(change.Service, change.Spec) => change.Service.WithSpec(
                change.Spec
            ),
            SpecCause.NewVersion => Update(tx, change.Service, change.Spec),
            SpecCause.Scaling => change.Service.WithSpec(change.Spec),
            SpecCause.Restore => Restore(change.Service, tx.EntryIndex),
            _ => throw new ArgumentOutOfRangeException(nameof(change)),
        };

    /// <summary>Gets whether a service has nothing that an update could replace.</summary>
    public static bool IsNew(IStoreReader state, Service service) =>
        service.PreviousSpec is null && !state.TasksByService(service.Id).Any();

    private static Service Create(IStoreTransaction tx, string id, ServiceSpec spec)
    {
        var service = new Service
        {
            Id = id,
            Spec = spec,
            SpecVersion = new ObjectVersion { Index = tx.EntryIndex },
        };
        if (!service.IsBatchJob())
        {
            return service;
        }

        // The first run of a batch job with a schedule starts at its first planned time.
        service.JobStatus = BatchJobRuns.CreateWaiting(run: 0);
        if (!BatchJobSchedule.Has(spec))
        {
            service.JobStatus = BatchJobRuns.StartNext(service, tx.Now);
        }

        return service;
    }

    private static Service Update(IStoreTransaction tx, Service stored, ServiceSpec spec)
    {
        Service updated = Replace(stored, spec, new ObjectVersion { Index = tx.EntryIndex });
        updated.UpdateStatus = null;
        RevisionHistory.Add(tx, stored, updated);

        // A rollback must return to the spec of the other tasks, and not to that of the canaries.
        bool wasUnproven = Canaries.AreActiveOrFailed(stored) && stored.PreviousSpec is not null;
        if (wasUnproven)
        {
            updated.PreviousSpec = stored.PreviousSpec;
            updated.PreviousSpecVersion = stored.PreviousSpecVersion;
        }

        if (wasUnproven && spec.HasSameTasks(stored.PreviousSpec!))
        {
            // Who deploys the earlier file again needs no canaries: most tasks already have this spec.
            updated.UpdateStatus = StartUpdate(tx, StatusReason.CanariesPromoted);
        }
        else if (LeavesZero(stored, spec))
        {
            // No task is outdated, so the orchestrator would start no update, and notice no failure.
            updated.UpdateStatus = StartUpdate(tx, Canaries.GetCount(spec) > 0 ? StatusReason.CanariesStart : StatusReason.UpdateFromZero);
        }
        else if (spec.Global is not null && Canaries.GetCount(spec) > 0 && !spec.HasSameTasks(stored.Spec))
        {
            // Otherwise new constraints would stop the old tasks before the orchestrator starts the update.
            updated.UpdateStatus = StartUpdate(tx, StatusReason.CanariesStart);
        }

        return updated;
    }

    private static UpdateStatus StartUpdate(IStoreTransaction tx, StatusReason reason) =>
        new()
        {
            State = UpdateStatus.Types.UpdateState.Updating,
            StartedAt = tx.Now,
            Message = StatusText.Create(reason),
        };

    private static bool LeavesZero(Service stored, ServiceSpec spec) =>
        stored.Spec.Replicated?.Replicas == 0 && spec.Replicated.Replicas > 0 && !spec.HasSameTasks(stored.Spec);

    // A change of the replicas or the labels must not lose what these updates have stored in their status.
    private static bool ContinuesUpdate(SpecRequest change) =>
        (change.Service.TestsAllNewTasks() || Canaries.ArePromoted(change.Service)) && change.Spec.HasSameTasks(change.Service.Spec);

    // Who scales a service during a canary needs this number of replicas also after a rollback.
    private static Service Continue(Service stored, ServiceSpec spec)
    {
        Service updated = stored.WithSpec(spec);
        bool isScaled = !Equals(spec.Replicated, stored.Spec.Replicated);
        if (isScaled && stored.PreviousSpec is { } previous)
        {
            updated.PreviousSpec = previous.WithReplicated(spec.Replicated);
        }

        return updated;
    }

    private static Service RollBack(IStoreTransaction tx, SpecRequest change)
    {
        // With the version of the earlier spec, the tasks that still use this spec are up to date.
        Service updated = Replace(change.Service, change.Spec, change.Version ?? new ObjectVersion { Index = tx.EntryIndex });
        if (Canaries.AreActiveOrFailed(change.Service))
        {
            // Otherwise a second rollback would give the rejected spec to all tasks.
            updated.PreviousSpec = updated.Spec;
            updated.PreviousSpecVersion = updated.SpecVersion;
        }

        var status = new UpdateStatus
        {
            State = UpdateStatus.Types.UpdateState.RollbackStarted,
            Message = change.Message,
            StartedAt = tx.Now,
        };

        // The tasks of a batch job are not updated: the next run uses the new spec.
        updated.UpdateStatus = updated.IsBatchJob() ? null : status;
        return updated;
    }

    private static Service Replace(Service stored, ServiceSpec spec, ObjectVersion version)
    {
        Service updated = stored.WithSpec(spec);
        updated.SpecVersion = version;
        updated.PreviousSpec = stored.Spec;
        updated.PreviousSpecVersion = stored.SpecVersion;
        return updated;
    }

    // Versions are log indexes. An index of the old log could refer to a different version in the new log. A batch job must not do its work
    // again only because it was restored. The number of its next run shows whether it was complete.
    private static Service Restore(Service service, ulong index)
    {
        Service restored = service.WithSpecVersion(new ObjectVersion { Index = index });
        restored.PreviousSpecVersion = service.PreviousSpec is null ? null : new ObjectVersion { Index = index - 1 };
        restored.JobStatus = null;
        if (service.UpdateStatus is { State: UpdateStatus.Types.UpdateState.RollbackCompleted } status)
        {
            restored.UpdateStatus = status.WithMessage(StatusText.Create(StatusReason.RolledBackBeforeBackup));
        }

        if (service.IsBatchJob())
        {
            restored.JobStatus = BatchJobRuns.CreateWaiting(BatchJobRuns.HasStarted(service) ? 0 : service.GetRun());
        }

        return restored;
    }

    // Each change of a batch job starts a run, as in SwarmKit. Other batch jobs wait for their schedule or a request, unless the user
    // forces a run.
    private static JobStatus? GetJobStatus(IStoreTransaction tx, SpecRequest change)
    {
        Service stored = change.Service;
        if (!stored.IsBatchJob())
        {
            return stored.JobStatus;
        }

        if (BatchJobRuns.KeepsRun(stored.Spec) || BatchJobRuns.KeepsRun(change.Spec))
        {
            // A rollback or a rebuilt spec can change the counter too, but neither is a request to run again.
            bool isRequested = change.Cause == SpecCause.Update && change.Spec.Task.ForceUpdate > stored.Spec.Task.ForceUpdate;
            return isRequested ? BatchJobRuns.StartNext(stored, tx.Now) : stored.JobStatus;
        }

        bool isForced = change.Spec.Task.ForceUpdate != stored.Spec.Task.ForceUpdate;

        // A person who removes a schedule wants no more runs.
        bool starts = !BatchJobSchedule.Has(change.Spec) && !BatchJobSchedule.Has(stored.Spec);
        return isForced || starts ? BatchJobRuns.StartNext(stored, tx.Now) : stored.JobStatus;
    }
}
