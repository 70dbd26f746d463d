// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Store;
using Outcome = Swarm.Api.Ext.JobRun.Types.Outcome;

namespace Swarm.Jobs;

/// <summary>Maintains queue statistics. The current minute is kept in the queue's status, which every job rewrites anyway.</summary>
internal static class JobPeriods
{
    /// <summary>
    /// Gets the current minute's statistics, first moving any earlier minute to the history. The caller must write the status.
    /// </summary>
    public static JobPeriod Advance(IStoreTransaction tx, WorkStatus status, long nowMs)
    {
        long start = nowMs - (nowMs % HistoryRecords.MinuteMs);
        JobPeriod? last = status.Minute;
        if (last?.StartMs == start)
        {
            return last;
        }

        if (last is not null)
        {
            Store(tx, status.Work, HistorySeries.Minutes, last);
            Store(tx, status.Work, HistorySeries.Hours, ToHour(last));
        }

        uint waiting = last?.Waiting ?? 0;
        status.Minute = new JobPeriod
        {
            StartMs = start,
            PreviousMs = last?.StartMs ?? 0,
            WaitingBefore = waiting,
            Waiting = waiting,
            MaxWaiting = waiting,
        };
        return status.Minute;
    }

    public static JobPeriod ToHour(JobPeriod minute) => minute.WithStartMs(minute.StartMs - (minute.StartMs % HistoryRecords.HourMs));

    public static void Count(JobPeriod period, JobRun run)
    {
        period.Succeeded += run.Outcome == Outcome.Succeeded ? 1 : 0;
        period.Failed += run.Outcome == Outcome.Failed ? 1 : 0;
        period.Canceled += run.Outcome == Outcome.Canceled ? 1 : 0;
        period.Retried += run.Outcome == Outcome.Retried ? 1 : 0;
        if (run.StartedMs > 0 && run.Outcome is not (Outcome.Lost or Outcome.Released))
        {
            period.Attempts++;
            period.WaitedMs += run.WaitedMs;
            period.DurationMs += run.DurationMs;
            period.MaxWaitedMs = Math.Max(period.MaxWaitedMs, run.WaitedMs);
            period.MaxDurationMs = Math.Max(period.MaxDurationMs, run.DurationMs);
        }
    }

    /// <summary>Merges in another period's statistics for the same queue.</summary>
    public static void Add(JobPeriod sum, JobPeriod part)
    {
        sum.Succeeded += part.Succeeded;
        sum.Failed += part.Failed;
        sum.Canceled += part.Canceled;
        sum.Retried += part.Retried;
        sum.Attempts += part.Attempts;
        sum.WaitedMs += part.WaitedMs;
        sum.DurationMs += part.DurationMs;
        sum.MaxWaitedMs = Math.Max(sum.MaxWaitedMs, part.MaxWaitedMs);
        sum.MaxDurationMs = Math.Max(sum.MaxDurationMs, part.MaxDurationMs);
        sum.MaxWaiting = Math.Max(sum.MaxWaiting, part.MaxWaiting);
    }

    // The same minute can occur twice if the clock is set back.
    private static void Store(IStoreTransaction tx, string work, HistorySeries series, JobPeriod period)
    {
        string id = HistoryRecords.GetId(series, work, period.StartMs);
        JobPeriod? stored = HistoryRecords.Find(tx, id)?.Period;
        if (stored is not null)
        {
            Add(stored, period);
        }

        HistoryRecords.Write(tx, id, new JobHistoryRecord { Period = stored ?? period });
    }
}
