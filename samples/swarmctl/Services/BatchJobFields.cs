// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Builds the <c>inspect</c> output for a batch job's runs and schedule.</summary>
internal static class BatchJobFields
{
    /// <summary>Adds a batch job's recent runs and schedule. Does nothing for other services.</summary>
    /// <param name="fields">The field list to add to.</param>
    /// <param name="tasks">The service's tasks, including finished ones.</param>
    /// <param name="scheduleStatus">The schedule status: the next occurrence and the outcomes of recent ones.</param>
    public static void Add(
        FieldList fields,
        Service service,
        IReadOnlyCollection<ClusterTask> tasks,
        ScheduleStatus scheduleStatus,
        DateTimeOffset now
    )
    {
        if (!service.IsBatchJob())
        {
            return;
        }

        fields.AddHeading("Batch job");
        fields.Add(" Run", BatchJobRuns.HasStarted(service) ? service.GetRun().ToString(CultureInfo.InvariantCulture) : "not started");
        fields.AddIfSet(" Started", Human.Ago(service.JobStatus?.LastExecution, now));
        foreach (string run in ServiceExplanation.Of(service, tasks, [], now).Runs)
        {
            fields.Add(" History", run);
        }

        ulong max = service.Spec.ReplicatedJob?.MaxConcurrent ?? 0;
        fields.AddIfSet(" Max Concurrent", max > 0 ? max.ToString(CultureInfo.InvariantCulture) : "");
        fields.AddIfSet(" Schedule", BatchJobSchedule.Describe(service.Spec));
        string next = scheduleStatus.Next?.ToDateTimeOffset().ToString("yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture) ?? "";
        fields.AddIfSet(" Next Run", BatchJobSchedule.IsPaused(service.Spec.Annotations) ? "none, the schedule is paused" : next);
        fields.AddIfSet(" Problem", scheduleStatus.Problem);
        foreach (ScheduleOccurrence entry in scheduleStatus.History.Reverse())
        {
            fields.Add(" Scheduled", BatchJobSchedule.Describe(entry));
        }

        if (BatchJobSchedule.Find(service.Spec) is { } schedule)
        {
            fields.Add(" Overlap", BatchJobSchedule.Format(schedule.Overlap));
            fields.Add(" Deadline", GoDuration.Format(schedule.Deadline));
        }
    }
}
