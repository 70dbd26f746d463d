// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using GoDuration = Swarm.Specs.GoDuration;

namespace Swarm.Samples.Swarmctl;

/// <summary>The output of <c>inspect</c> for the run and the schedule of a job.</summary>
internal static class JobFields
{
    /// <summary>Adds the last runs and the schedule of a job. Adds nothing for other services.</summary>
    /// <param name="fields">The list of fields.</param>
    /// <param name="service">The service.</param>
    /// <param name="tasks">The tasks of the service, including ended tasks.</param>
    /// <param name="now">The current time.</param>
    public static void Add(FieldList fields, Service service, IReadOnlyCollection<ClusterTask> tasks, DateTimeOffset now)
    {
        if (!service.IsJob())
        {
            return;
        }

        fields.AddHeading("Job");
        fields.Add(" Run", JobRuns.HasStarted(service) ? service.GetRun().ToString(CultureInfo.InvariantCulture) : "not started");
        fields.AddIfSet(" Started", Human.Ago(service.JobStatus?.LastExecution, now));
        foreach (string run in ServiceStory.Of(service, tasks, [], now).Runs)
        {
            fields.Add(" History", run);
        }

        ulong max = service.Spec.ReplicatedJob?.MaxConcurrent ?? 0;
        fields.AddIfSet(" Max Concurrent", max > 0 ? max.ToString(CultureInfo.InvariantCulture) : "");
        if (JobSchedule.Find(service.Spec) is not { } schedule)
        {
            return;
        }

        fields.Add(" Schedule", $"{schedule.Expression} ({schedule.TimeZone.Id})");
        string next = schedule.GetNext(now)?.ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture) ?? "";
        fields.AddIfSet(" Next Run", next.Length > 0 ? next + " UTC" : "");
        fields.Add(" Overlap", JobSchedule.Format(schedule.Overlap));
        fields.Add(" Deadline", GoDuration.Format(schedule.Deadline));
    }
}
