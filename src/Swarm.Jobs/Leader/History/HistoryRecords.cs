// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Jobs;

/// <summary>The categories of queue history. Each gets an equal share of space, so successes cannot crowd out failures.</summary>
internal enum HistorySeries
{
    Minutes,
    Hours,
    Successes,

    /// <summary>Failed, retried, lost and canceled runs.</summary>
    Failures,
    StackTraces,

    /// <summary>Each schedule's recent runs.</summary>
    Schedules,

    /// <summary>Deferred and interrupted attempts, kept apart so that a polling job cannot evict failures.</summary>
    Releases,
}

/// <summary>
/// Stores queue history as resources. An id consists of the series, the queue, and a number that sorts newer records first.
/// </summary>
internal static class HistoryRecords
{
    public const string Kind = "swarm.ext.v1.queue-history";
    public const long MinuteMs = TimeSpan.MillisecondsPerMinute;
    public const long HourMs = TimeSpan.MillisecondsPerHour;

    // Indexed by HistorySeries.
    private static readonly string[] Prefixes = ["minute/", "hour/", "done/", "fail/", "stack/", "runs/", "release/"];

    public static string GetPrefix(HistorySeries series, string work) => $"{Prefixes[(int)series]}{ClaimIds.GetName(work)}/";

    public static string GetId(HistorySeries series, string work, long number) =>
        string.Create(CultureInfo.InvariantCulture, $"{GetPrefix(series, work)}{long.MaxValue - number:x16}");

    public static string GetStackTraceId(string work, ulong id) =>
        string.Create(CultureInfo.InvariantCulture, $"{GetPrefix(HistorySeries.StackTraces, work)}{id:x16}");

    public static string GetScheduleId(string work, string scheduleId) => GetPrefix(HistorySeries.Schedules, work) + scheduleId;

    /// <summary>Parses an id into its series and prefix, or returns null for an unrecognized id from a newer version.</summary>
    public static (HistorySeries Series, string Prefix)? Parse(string id)
    {
        int series = Array.FindIndex(Prefixes, prefix => id.StartsWith(prefix, StringComparison.Ordinal));
        int end = series < 0 ? -1 : id.IndexOf('/', Prefixes[series].Length);
        return end < 0 ? null : ((HistorySeries)series, id[..(end + 1)]);
    }

    public static JobHistoryRecord? Read(Resource? resource) => ClaimRecords.Read(resource, Kind, JobHistoryRecord.Parser);

    public static JobHistoryRecord? Find(IStoreReader state, string id) => Read(state.Get<Resource>(id));

    public static void Write(IStoreTransaction tx, string id, JobHistoryRecord record) => ClaimRecords.Write(tx, Kind, id, record);

    /// <summary>Gets a schedule's recent runs, newest first.</summary>
    public static IEnumerable<JobRun> FindRuns(IStoreReader state, JobSchedule schedule) =>
        Find(state, GetScheduleId(schedule.Work, schedule.Id))?.Runs.Reverse() ?? [];
}
