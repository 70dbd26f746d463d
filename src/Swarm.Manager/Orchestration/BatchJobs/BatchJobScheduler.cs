// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Starts runs for services that have a <see cref="BatchJobSchedule"/>. Not thread-safe.</summary>
/// <remarks>
/// Each occurrence is recorded in the transaction that starts its run, so a new leader never starts a run twice and can start a missed one
/// whose deadline has not passed. Multiple missed runs are coalesced into one.
/// </remarks>
internal sealed class BatchJobScheduler : IController
{
    private const string TimerKey = "next";

    private readonly WorkQueue<string> _work = new();
    private readonly TimerQueue<string> _due = new();

    // The batch jobs that are waiting for their current run to finish.
    private readonly HashSet<string> _waiting = new(StringComparer.Ordinal);

    public string Name => "batch-job-schedule";

    public void Initialize(IControllerInitContext context)
    {
        context.ForEach<Service>(Enqueue);
        context.ForEachResource(ManagerRecords.ScheduleKind, Enqueue);
    }

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        if (change.Subject is Service service)
        {
            Enqueue(service);
        }
        else if (change.Action == ChangeAction.Create && change.New is Resource resource)
        {
            Enqueue(resource);
        }
        else if (change.Subject is ClusterTask task && _waiting.Contains(task.ServiceId))
        {
            _work.Add(task.ServiceId);
        }
    }

    public bool Reconcile(IControllerContext context)
    {
        while (_due.TryTakeDue(context.Now, out string? due))
        {
            _work.Add(due);
        }

        while (_work.TryPeek(out string? id))
        {
            if (!Check(context, id))
            {
                return true;
            }

            _work.TryTake(out _);
        }

        if (_due.Next is { } next)
        {
            context.SetTimer(TimerKey, next);
        }
        else
        {
            context.CancelTimer(TimerKey);
        }

        return false;
    }

    // Returns false if the turn has no budget left.
    private bool Check(IControllerContext context, string id)
    {
        if (context.Head.Get<Service>(id) is not { } batchJob || !BatchJobSchedule.Has(batchJob.Spec))
        {
            _due.Set(id, null);
            _waiting.Remove(id);
            return RemoveStatus(context, id);
        }

        ScheduleStatus stored = ManagerRecords.ReadSchedule(
            context.Head.GetByName<Resource>(ManagerRecords.GetName(ManagerRecords.ScheduleKind, id))
        );
        var plan = new ScheduledService(batchJob, context.Head);
        plan.Plan(stored, context.Now);
        if (plan.HasChanged && !Store(context, batchJob, plan))
        {
            return false;
        }

        _due.Set(id, plan.Due);
        if (plan.WaitsForCompletion)
        {
            _waiting.Add(id);
        }
        else
        {
            _waiting.Remove(id);
        }

        return true;
    }

    private static bool Store(IControllerContext context, Service batchJob, ScheduledService plan)
    {
        bool isWritten = context.TryUpdateOrSkip(batchJob, tx =>
        {
            ManagedKinds.Write(
                tx,
                ManagerRecords.ScheduleKind,
                "The outcome of each scheduled batch job occurrence. Maintained by the managers.",
                ManagerRecords.GetName(ManagerRecords.ScheduleKind, batchJob.Id),
                plan.Status
            );
            if (plan.Starting is not null)
            {
                tx.Update(batchJob.WithJobStatus(BatchJobRuns.StartNext(batchJob, tx.Now)));
            }
        });
        if (isWritten)
        {
            if (plan.Report(context) is { } problems)
            {
                context.Log($"schedule of batch job {batchJob.Spec.Annotations.Name}: {problems}");
            }
        }

        return isWritten;
    }

    private static bool RemoveStatus(IControllerContext context, string id) =>
        context.Head.GetByName<Resource>(ManagerRecords.GetName(ManagerRecords.ScheduleKind, id)) is not { } old
        || context.TryUpdateOrSkip(old, tx => tx.Remove<Resource>(old.Id));

    private void Enqueue(Resource resource)
    {
        if (ManagerRecords.GetKey(ManagerRecords.ScheduleKind, resource) is { } id)
        {
            _work.Add(id);
        }
    }

    private void Enqueue(Service service)
    {
        if (service.IsBatchJob())
        {
            _work.Add(service.Id);
        }
    }
}
