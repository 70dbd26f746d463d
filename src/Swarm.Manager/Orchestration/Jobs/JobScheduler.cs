// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Orchestration.Jobs;
using Swarm.Orchestration.Work;
using Swarm.Store;
using ApiTask = Swarm.Api.Objects.Task;

namespace Swarm.Orchestration;

/// <summary>Starts the runs of jobs that have a schedule (<see cref="JobSchedule"/>). Not thread-safe.</summary>
/// <remarks>
/// The time of the last run is stored in the job. So a new leader starts no run twice, and starts a missed run if its deadline has not
/// passed. If several runs were missed, it starts one run.
/// </remarks>
internal sealed class JobScheduler : IController
{
    private const string TimerKey = "next";

    private readonly WorkQueue<string> _work = new();
    private readonly TimerQueue<string> _due = new();

    // The jobs with a planned run that waits for the end of the previous run.
    private readonly HashSet<string> _waiting = new(StringComparer.Ordinal);

    public string Name => "job-schedule";

    public void Initialize(IControllerInitContext context) => context.ForEach<Service>(Enqueue);

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        if (change.Subject is Service service)
        {
            Enqueue(service);
        }
        else if (change.Subject is ApiTask task && _waiting.Contains(task.ServiceId))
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
        Service? job = context.Head.Get<Service>(id);
        if (job is null || JobSchedule.Find(job.Spec) is not { } schedule)
        {
            _due.Set(id, null);
            _waiting.Remove(id);
            return true;
        }

        SchedulePlan plan = SchedulePlan.Of(job, schedule, context.Head, context.Now);
        if (plan.StartsNow)
        {
            if (!context.TryUpdateOrSkip(job, tx => tx.Update(job.WithJobStatus(JobRuns.StartNext(job, tx.Now)))))
            {
                return false;
            }

            context.CountEvent("run");
        }

        _due.Set(id, plan.Next);
        if (plan.Waits)
        {
            _waiting.Add(id);
        }
        else
        {
            _waiting.Remove(id);
        }

        return true;
    }

    private void Enqueue(Service service)
    {
        if (service.IsJob())
        {
            _work.Add(service.Id);
        }
    }
}
