// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Orchestration.Jobs;
using Swarm.Orchestration.Work;
using Swarm.Store;

namespace Swarm.Orchestration;

/// <summary>
/// Starts the runs of jobs that have a schedule (<see cref="JobSchedule"/>), and the runs that programs have requested
/// (<see cref="JobRequests"/>). Not thread-safe.
/// </summary>
/// <remarks>
/// The time of the last run is stored in the job. So a new leader starts no run twice, and starts a missed run if its deadline has not
/// passed. If several runs were missed, it starts one run.
/// </remarks>
internal sealed class JobScheduler : IController
{
    private const string TimerKey = "next";

    private readonly WorkQueue<string> _work = new();
    private readonly TimerQueue<string> _due = new();

    // The jobs with a planned run that waits for the end of the previous run, or with a requested run that has not ended.
    private readonly HashSet<string> _waiting = new(StringComparer.Ordinal);

    public string Name => "job-schedule";

    public void Initialize(IControllerInitContext context)
    {
        context.ForEach<Service>(Enqueue);
        context.ForEach<Resource>(Enqueue);
    }

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        if (change.Subject is Service service)
        {
            Enqueue(service);
        }
        else if (change is { Action: ChangeAction.Create, New: Resource resource })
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
        if (context.Head.Get<Service>(id) is not { } job)
        {
            _due.Set(id, null);
            _waiting.Remove(id);
            return JobRequests
                .GetResources(context.Head, id)
                .TrueForAll(old => context.TryUpdateOrSkip(old, tx => tx.Remove<Resource>(old.Id)));
        }

        if (JobRequests.PlanResult(job, context.Head) is { } result && !context.TryUpdateOrSkip(job, result))
        {
            return false;
        }

        // A planned run has a deadline, so it starts before the requested runs.
        SchedulePlan plan = JobSchedule.Find(job.Spec) is { } schedule
            ? SchedulePlan.Of(job, schedule, context.Head, context.Now)
            : default;
        Action<IStoreTransaction>? start = plan.StartsNow
            ? tx => tx.Update(job.WithJobStatus(JobRuns.StartNext(job, tx.Now)))
            : JobRequests.PlanStart(job, context.Head);
        if (start is not null)
        {
            if (!context.TryUpdateOrSkip(job, start))
            {
                return false;
            }

            context.CountEvent("run");
        }

        _due.Set(id, plan.Next);
        if (plan.Waits || JobRequests.HasOpen(context.Head, id))
        {
            _waiting.Add(id);
        }
        else
        {
            _waiting.Remove(id);
        }

        return true;
    }

    private void Enqueue(Resource resource)
    {
        if (JobRequests.GetJobId(resource) is { } id)
        {
            _work.Add(id);
        }
    }

    private void Enqueue(Service service)
    {
        if (service.IsJob())
        {
            _work.Add(service.Id);
        }
    }
}
