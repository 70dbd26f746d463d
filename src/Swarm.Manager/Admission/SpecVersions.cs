// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Updates the service fields that change along with the spec: version, previous spec, update status and job status.</summary>
internal static class SpecVersions
{
    /// <summary>Returns the service with an admitted spec applied. Called only by <see cref="ServiceAdmission"/>.</summary>
    public static Service Advance(IStoreTransaction tx, SpecRequest change) =>
        change.Cause switch
        {
            SpecCause.Create => Create(tx, change.NewId ?? tx.Ids.NewId(), change.Spec),
            SpecCause.Update when ContinuesUpdate(change) => Continue(change.Service, change.Spec),
            SpecCause.Update => Update(tx, change.Service, change.Spec).WithJobStatus(GetJobStatus(tx, change)),
            SpecCause.Rollback => RollBack(tx, change).WithJobStatus(GetJobStatus(tx, change)),
            SpecCause.AutomaticRollback => RollBack(tx, change).WithPreviousSpec(null).WithPreviousSpecVersion(null),
            SpecCause.NewVersion when IsNew(tx, change.Service) && !ScalesFromZero(change.Service, change.Spec) => change.Service.WithSpec(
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

        // A scheduled batch job doesn't run until its first occurrence.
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

        // A rollback must restore the stable tasks' spec, not the canaries'.
        bool wasUnproven = Canaries.AreActiveOrFailed(stored) && stored.PreviousSpec is not null;
        if (wasUnproven)
        {
            updated.PreviousSpec = stored.PreviousSpec;
            updated.PreviousSpecVersion = stored.PreviousSpecVersion;
        }

        if (wasUnproven && spec.HasSameTasks(stored.PreviousSpec!))
        {
            // Redeploying the previous spec needs no canaries, because most tasks already run it.
            updated.UpdateStatus = StartUpdate(tx, StatusReason.CanariesPromoted);
        }
        else if (ScalesFromZero(stored, spec))
        {
            // With no outdated tasks, the orchestrator wouldn't start an update, so failures would go unnoticed.
            updated.UpdateStatus = StartUpdate(
                tx,
                Canaries.GetCount(spec) > 0 ? StatusReason.CanariesStarting : StatusReason.UpdateFromZero
            );
        }
        else if (spec.Global is not null && Canaries.GetCount(spec) > 0 && !spec.HasSameTasks(stored.Spec))
        {
            // Otherwise new constraints would stop the old tasks before the orchestrator starts the update.
            updated.UpdateStatus = StartUpdate(tx, StatusReason.CanariesStarting);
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

    private static bool ScalesFromZero(Service stored, ServiceSpec spec) =>
        stored.Spec.Replicated?.Replicas == 0 && spec.Replicated.Replicas > 0 && !spec.HasSameTasks(stored.Spec);

    // These updates keep state in their status, which must survive a change to the replica count or labels.
    private static bool ContinuesUpdate(SpecRequest change) =>
        (change.Service.MonitorsAllNewTasks() || Canaries.ArePromoted(change.Service)) && change.Spec.HasSameTasks(change.Service.Spec);

    // If a service is scaled during a canary deployment, the new replica count must survive a rollback.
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
        // Reuse the earlier spec's version, so that tasks still running it count as up to date.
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

        // Batch job tasks aren't updated. The new spec takes effect on the next run.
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

    // Reassign versions, because they are log indexes and could mean something else in the new log. Restoring must not rerun a batch job;
    // its next run number records whether it had completed.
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

    // By default, any change to a batch job starts a run, as in SwarmKit. Jobs that run on a schedule or on request start only if forced.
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

        // Removing a schedule must not trigger a run.
        bool starts = !BatchJobSchedule.Has(change.Spec) && !BatchJobSchedule.Has(stored.Spec);
        return isForced || starts ? BatchJobRuns.StartNext(stored, tx.Now) : stored.JobStatus;
    }
}
