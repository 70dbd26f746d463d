// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;
using Swarm.Dashboard.Rows;
using Swarm.Jobs;
using JobList = Swarm.Api.Ext.ListJobsRequest.Types.List;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Dashboard.Jobs;

/// <summary>Finds a schedule's unfinished jobs, which its history does not have yet. Thread-safe.</summary>
internal static class ScheduleJobs
{
    /// <summary>Finds the running jobs, then the waiting ones.</summary>
    /// <remarks>The leader can't filter by schedule, so in a backlog of over 1,000 this may find only the last job.</remarks>
    public static async Task<IReadOnlyList<Claim>> FindOpenAsync(SwarmClient client, JobSchedule schedule, CancellationToken cancel)
    {
        // In this order, a job that starts between the calls is not missed.
        List<Claim> jobs = [.. await ListAsync(JobList.Waiting), .. await ListAsync(JobList.Running)];
        string last = schedule.LastJobKey;
        if (last.Length > 0 && !jobs.Exists(job => job.Key == last) && schedule.LastRuns.All(run => run.Key != last))
        {
            jobs.AddRange(await ReadAsync(last));
        }

        return
        [
            .. jobs.Where(job => job.Job?.Occurrence?.ScheduleId == schedule.Id && job.State is State.Waiting or State.Running)
                .OrderBy(static job => job.State == State.Waiting)
                .DistinctBy(static job => job.Key),
        ];

        async Task<IEnumerable<Claim>> ListAsync(JobList list)
        {
            var request = new ListJobsRequest
            {
                Work = schedule.Work,
                List = list,
                Limit = ClaimLimits.MaxBatch,
            };
            return (await client.ReadHistoryAsync((api, call) => api.ListJobsAsync(request, call), cancel)).Jobs;
        }

        async Task<Claim[]> ReadAsync(string key)
        {
            var request = new GetJobRequest { Work = schedule.Work, Key = key };
            try
            {
                return [(await client.ReadHistoryAsync((api, call) => api.GetJobAsync(request, call), cancel)).Job];
            }
            catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound)
            {
                return [];
            }
        }
    }
}
