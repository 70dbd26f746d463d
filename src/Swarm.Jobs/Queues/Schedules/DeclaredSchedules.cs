// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Ext;

namespace Swarm.Jobs;

/// <summary>Adds an application's <c>AddSchedule</c> calls to the offers of their job kinds at startup. Thread-safe.</summary>
internal sealed class DeclaredSchedules(IServiceProvider services)
{
    private int _bytes;

    /// <exception cref="ArgumentException">A schedule is not valid.</exception>
    /// <exception cref="InvalidOperationException">A schedule has no cron expression, or the schedules are too large.</exception>
    public void AddTo<TJob>(TypedJobWork<TJob> kind)
    {
        if (kind.Offer.RenamedTo.Length > 0)
        {
            return;
        }

        IEnumerable<Entry> entries = services.GetServices<Entry>().Where(e => e.JobType == kind.Type);
        foreach (Entry entry in entries.Where(e => e.Job is not null || e.Id.Equals(kind.Name, StringComparison.OrdinalIgnoreCase)))
        {
            string? cron = entry.GetCron(services);
            if (string.IsNullOrEmpty(cron))
            {
                throw new InvalidOperationException($"The schedule '{entry.Id}' has no cron expression. Check the setting that it reads.");
            }

            var schedule = new DeclaredSchedule
            {
                Id = entry.Id,
                Rule = ScheduleParser.From(services).Parse(entry.Id, cron, entry.Options),
                Job = new JobSpec
                {
                    Arguments = entry.Job is TJob job ? kind.Serialize(job) : ByteString.Empty,
                    Partition = entry.Options.Partition ?? "",
                    Priority = entry.Options.Priority ?? kind.Options.Priority,
                    KeepMs = (long)kind.Options.Retention.TotalMilliseconds,
                },
            };
            if (Interlocked.Add(ref _bytes, schedule.CalculateSize()) > ClaimLimits.MaxDeclaredScheduleBytes)
            {
                throw new InvalidOperationException(
                    $"The schedule '{entry.Id}' pushes the declared schedules over their size limit of "
                        + $"{ClaimLimits.MaxDeclaredScheduleBytes} bytes. Pass smaller jobs, or use IJobSchedules.SetAsync."
                );
            }

            kind.Offer.Schedules.Add(schedule);
        }
    }

    /// <summary>One <c>AddSchedule</c> call. The job and its type are null if the handler takes no arguments.</summary>
    public sealed record Entry(string Id, Func<IServiceProvider, string?> GetCron, JobScheduleOptions Options, Type? JobType, object? Job);
}
