// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Specs;

/// <content>Schedules and history of jobs.</content>
public sealed partial class ServiceBuilder
{
    /// <summary>Starts a job at planned times, and not when it is created or changed.</summary>
    /// <param name="expression">
    /// The cron expression: minute, hour, day of the month, month and day of the week. Example: <c>30 3 * * *</c> for each day at 3:30.
    /// Macros such as <c>@hourly</c> are also valid.
    /// </param>
    /// <param name="timeZone">The time zone, for example <c>Europe/Vienna</c>. Null means UTC.</param>
    /// <param name="overlap">What happens if the previous run has not ended. Default: the planned run is skipped.</param>
    /// <param name="deadline">
    /// How much too late a run can start, for example after a failure of all managers: from 1 second to 7 days. Null means 5 minutes.
    /// </param>
    /// <returns>This builder.</returns>
    /// <exception cref="InvalidOperationException">The service is not a job.</exception>
    /// <exception cref="SwarmException">A value is invalid. The message contains the valid values.</exception>
    public ServiceBuilder Schedule(
        string expression, string? timeZone = null, JobOverlap overlap = JobOverlap.Skip, TimeSpan? deadline = null)
    {
        RequireJob();
        JobSchedule.Write(_spec.Annotations ??= new Annotations(), expression, timeZone, overlap, deadline);
        return this;
    }

    /// <summary>Sets the number of runs of a job whose tasks and logs are kept.</summary>
    /// <param name="runs">The number, including the current run: from 1 to 1,000. Default: the task history limit of the cluster.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The number is out of range.</exception>
    /// <exception cref="InvalidOperationException">The service is not a job.</exception>
    public ServiceBuilder KeepRuns(int runs)
    {
        RequireJob();
        return Label(JobRuns.HistoryLabel, JobRuns.FormatHistory(runs));
    }

    private void RequireJob()
    {
        if (!JobRuns.IsJob(_spec))
        {
            throw new InvalidOperationException("Only a job has runs. Create it with Service.ReplicatedJob or Service.GlobalJob.");
        }
    }
}
