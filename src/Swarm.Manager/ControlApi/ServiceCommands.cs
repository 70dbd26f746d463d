// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Orchestration;
using Swarm.Store;

namespace Swarm.Manager.ControlApi;

/// <summary>Changes services on request. Each method runs in one transaction, and checks the rules that depend on other objects.</summary>
internal static class ServiceCommands
{
    /// <summary>Creates a service from a valid spec.</summary>
    /// <returns>The id of the new service.</returns>
    public static string Create(IStoreTransaction tx, ServiceSpec spec)
    {
        RequestedObjects.RequireFreeName<Service>(tx, spec.Annotations.Name);
        ServiceSpec resolved = ServiceReferences.Check(
            tx,
            ScaledReplicas.Resolve(DeployedReplicas.Deploy(spec, stored: null), stored: null),
            serviceId: ""
        );
        string id = tx.Ids.NewId();
        var service = new Service
        {
            Id = id,
            Spec = resolved,
            SpecVersion = new ObjectVersion { Index = tx.EntryIndex },
        };
        if (service.IsJob())
        {
            // The first run of a job with a schedule starts at its first planned time.
            service.JobStatus = JobRuns.CreateWaiting(run: 0);
            service.JobStatus = JobRuns.StartsOnChange(resolved) ? JobRuns.StartNext(service, tx.Now) : service.JobStatus;
        }

        tx.Create(service);
        return id;
    }

    /// <summary>Changes the spec of a service. The old spec becomes the previous spec.</summary>
    /// <returns>The changed service. The caller must write it.</returns>
    public static Service Update(IStoreTransaction tx, Service stored, ServiceSpec spec)
    {
        ControlRules.ServiceRename.Require(string.Equals(spec.Annotations.Name, stored.Spec.Annotations.Name, StringComparison.Ordinal));
        ControlRules.ServiceModeFixed.Require(spec.ModeCase == stored.Spec.ModeCase);
        spec = DeployedReplicas.Update(spec, stored.Spec, () => RevisionHistory.Read(tx, stored).Select(static r => r.Spec));
        ServiceSpec resolved = ServiceReferences.Check(tx, ScaledReplicas.Resolve(spec, stored.Spec), stored.Id).Clone();
        SpecForm.Keep(resolved, stored.Spec);
#pragma warning disable CS0612 // The field is deprecated on the wire, and this is the rule about it.
        ControlRules.ServiceNetworksMoved.Require(
            resolved.Networks.Equals(stored.Spec.Networks) || !resolved.Task.Networks.Equals(stored.Spec.Task.Networks)
        );
#pragma warning restore CS0612
        Service updated = RevisionHistory.ChangeSpec(tx, stored, resolved);
        updated.JobStatus = GetJobStatus(tx, stored, resolved);
        return updated;
    }

    /// <summary>Swaps the current and the previous spec of a service, with their versions.</summary>
    /// <returns>The changed service. The caller must write it.</returns>
    public static Service RollBack(IStoreTransaction tx, Service stored)
    {
        ControlRules.ServiceRollback.Require(stored.PreviousSpec is not null, stored.Id);
        return RollBack(tx, stored, stored.PreviousSpec!, stored.PreviousSpecVersion);
    }

    /// <summary>Returns a service to one of its revisions. The current spec becomes the previous spec.</summary>
    /// <returns>The changed service. The caller must write it. Null if the service already has this revision.</returns>
    public static Service? RollBack(IStoreTransaction tx, Service stored, ulong number)
    {
        IReadOnlyList<ServiceRevision> history = RevisionHistory.StoreAll(tx, stored);
        ServiceRevision? revision = history.FirstOrDefault(r => r.Number == number);
        ControlRules.ServiceRevision.Require(
            revision is not null,
            stored.Spec?.Annotations?.Name,
            number,
            $"its history has the revisions {string.Join(", ", history.Select(static r => r.Number))}"
        );
        ControlRules.ServiceRevision.Require(
            revision!.Spec is not null,
            stored.Spec?.Annotations?.Name,
            number,
            "its spec was too large for the history"
        );
        if (ServiceRevisions.FindCurrent(stored, history)?.Number == number)
        {
            return null;
        }

        // The history contains no credentials for registries. The current credentials are also the newest.
        ServiceSpec spec = revision.Spec!;
        if (spec.Task?.Container is { } container && stored.Spec?.Task?.Container?.PullOptions is { } credentials)
        {
            spec = spec.WithTask(spec.Task.WithContainer(container.WithPullOptions(credentials)));
        }

        return RollBack(tx, stored, spec, revision.SpecVersion > 0 ? new ObjectVersion { Index = revision.SpecVersion } : null);
    }

    private static Service RollBack(IStoreTransaction tx, Service stored, ServiceSpec spec, ObjectVersion? version)
    {
        Service updated = stored.WithSpec(ServiceReferences.Check(tx, ScaledReplicas.Resolve(spec, stored.Spec), stored.Id));

        // Keep the version of the earlier spec, as an automatic rollback does. Tasks that still use this spec are then up to date.
        updated.SpecVersion = version ?? new ObjectVersion { Index = tx.EntryIndex };
        updated.PreviousSpec = stored.Spec;
        updated.PreviousSpecVersion = stored.SpecVersion;
        updated.JobStatus = GetJobStatus(tx, stored, updated.Spec);

        // The tasks of a job are not updated: the next run uses the new spec.
        updated.UpdateStatus = stored.IsJob()
            ? null
            : new UpdateStatus
            {
                State = UpdateStatus.Types.UpdateState.RollbackStarted,
                Message = "manually requested rollback",
                StartedAt = tx.Now,
            };
        return updated;
    }

    // Each change of a job starts a run, as in SwarmKit. Other jobs wait for their schedule or a request, unless the user forces a run.
    private static JobStatus? GetJobStatus(IStoreTransaction tx, Service stored, ServiceSpec spec)
    {
        if (!stored.IsJob())
        {
            return stored.JobStatus;
        }

        bool isForced = spec.Task.ForceUpdate != stored.Spec.Task.ForceUpdate;

        // A person who removes a schedule wants no more runs.
        bool starts = JobRuns.StartsOnChange(spec) && !JobSchedule.Has(stored.Spec);
        return isForced || starts ? JobRuns.StartNext(stored, tx.Now) : stored.JobStatus;
    }
}
