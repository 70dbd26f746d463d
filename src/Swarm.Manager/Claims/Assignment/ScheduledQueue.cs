// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using Outcome = Swarm.Api.Ext.PlannedRun.Types.Outcome;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Manager;

/// <summary>The queue of an application with a schedule. Each planned time adds a job, whose id is this time.</summary>
internal sealed class ScheduledQueue(WorkIndex work, WorkStatus status, IStoreReader head) : ICronTarget
{
    private static readonly TimeSpan Retention = TimeSpan.FromHours(1);

    public string Rule => CronRule.Format(status.Cron.Expression, status.Cron.TimeZone);

    public bool IsPaused => status.IsPaused;

    public DateTimeOffset? ChangedAt => null;

    public bool IsRunning => work.Count(State.Waiting) + work.Count(State.Running) > 0;

    public bool LacksHost => work.UnusedSince is not null;

    public (ulong Number, DateTimeOffset Start)? LastRun => null;

    public ulong NextRunNumber => status.PlannedRuns + 1;

    /// <summary>Stores the schedule of the newest host, starts the run that is due, and records the end of the last run.</summary>
    /// <param name="context">The turn.</param>
    /// <param name="work">A queue with a stored status.</param>
    /// <param name="hosts">All hosts.</param>
    /// <param name="due">The time of the next check.</param>
    /// <returns>False if the turn has no room for more writes.</returns>
    public static bool TryAdvance(IControllerContext context, WorkIndex work, IEnumerable<HostIndex> hosts, out DateTimeOffset? due)
    {
        due = null;
        HostIndex? newest = hosts.Where(host => host.Offers(work)).MaxBy(static host => host.Lease.Position);
        CronSchedule? cron = newest is null ? work.Status!.Cron : newest.GetOffer(work).Cron;
        if (cron is null)
        {
            return work.Status!.Cron is null
                || context.TryUpdate(tx => ClaimRecords.Write(tx, work.Status.WithCron(null).WithSchedule(null)));
        }

        WorkStatus status = work.Status!.Clone();
        status.Cron = cron;
        status.Schedule ??= new ScheduleStatus();
        var queue = new ScheduledQueue(work, status, context.Head);
        queue.RecordRetries();
        var plan = new NextRunPlan(queue, status.Schedule, context.Now);
        due = plan.Due;
        if (!plan.HasChanged && status.Equals(work.Status))
        {
            return true;
        }

        if (!context.TryUpdate(tx => ClaimTransaction.Run(tx, claims => queue.Store(claims, plan))))
        {
            return false;
        }

        plan.Report(context, $"the job {ClaimIds.GetName(work.Id)}");
        return true;
    }

    public bool TryReadRule(TimeZoneInfo? zone, [NotNullWhen(true)] out CronRule? rule, [NotNullWhen(false)] out string? error) =>
        CronRule.TryCreate(status.Cron.Expression, status.Cron.TimeZone, out rule, out error, zone);

    public DateTimeOffset GetLastEnd(DateTimeOffset now) => DateTimeOffset.MinValue;

    public bool HasEnded(PlannedRun run, out string? error)
    {
        Claim? request = FindRequest(run);
        error = request?.State switch
        {
            null => "the job was deleted",
            State.Cancelled => "the job was cancelled",
            State.Failed => request.Error,
            _ => null,
        };
        return request is not { State: State.Waiting or State.Running };
    }

    private static string GetKey(PlannedRun run) => ClaimIds.FormatPlannedTime(run.Times.First.ToDateTimeOffset());

    private Claim? FindRequest(PlannedRun run) => ClaimRecords.FindClaim(head, ClaimIds.Of(work.Id, GetKey(run)));

    // An operator has repeated a failed run, so its alert must end.
    private void RecordRetries()
    {
        foreach (PlannedRun run in status.Schedule.History)
        {
            if (run.Outcome == Outcome.Failed && FindRequest(run) is { State: State.Succeeded })
            {
                run.Outcome = Outcome.Ran;
                run.Reason = "";
            }
        }
    }

    private void Store(ClaimTransaction claims, NextRunPlan plan)
    {
        // Otherwise a handler that always fails would fill its queue.
        IEnumerable<PlannedRun> forgotten = status.Schedule.History.ExceptBy(plan.Status.History.Select(GetKey), GetKey);
        foreach (Claim failed in forgotten.Select(FindRequest).OfType<Claim>().Where(static request => request.State == State.Failed))
        {
            claims.Remove(failed);
        }

        WorkStatus changed = status.WithSchedule(plan.Status);
        if (plan.Starting is { } run)
        {
            changed.PlannedRuns = run.Run;
            if (FindRequest(run) is null)
            {
                claims.Enqueue(
                    new Claim
                    {
                        Work = work.Id,
                        Key = GetKey(run),
                        Group = ClaimIds.ScheduleGroup,
                        KeepMs = (long)Retention.TotalMilliseconds,
                    }
                );
            }
        }

        ClaimRecords.Write(claims.Store, changed);
    }
}
