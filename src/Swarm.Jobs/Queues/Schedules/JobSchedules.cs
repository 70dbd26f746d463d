// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Ext;
using Swarm.Jobs.Internal;

namespace Swarm.Jobs;

/// <summary>Manages schedules through the application's job sink. Thread-safe.</summary>
internal sealed class JobSchedules(IServiceProvider scope) : JobScheduleClient(new SinkJobConnection(scope.GetRequiredService<JobSink>()))
{
    // An application that only manages schedules registers no job kinds, so it has no catalog.
    private readonly JobClient _client = new(
        scope.GetService<JobCatalog>() ?? new JobCatalog(scope),
        scope,
        scope.GetRequiredService<JobSink>()
    );

    private readonly ScheduleParser _parser = ScheduleParser.From(scope);

    public override async Task SetAsync<TJob>(
        string id,
        string cron,
        TJob job,
        JobScheduleOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        id = CheckId(id);
        options ??= new JobScheduleOptions();
        ScheduleRule rule = _parser.Parse(id, cron, options);
        TypedJobWork<TJob> kind = _client.Catalog.GetKind<TJob>();
        ArgumentNullException.ThrowIfNull(job);
        var jobOptions = new EnqueueOptions { Partition = options.Partition, Priority = options.Priority };
        await _client.RunMiddlewareAsync<TJob>(job, kind, jobOptions, SendAsync, cancellationToken);

        async Task<EnqueueResult> SendAsync(TJob finalJob, EnqueueOptions finalOptions, CancellationToken token)
        {
            JobSpec spec = _client.CreateCommand(kind, kind.Serialize(finalJob), finalOptions).Enqueue.Job;
            var command = new ClaimCommand
            {
                Work = kind.Offer.Work,
                ScheduleId = id,
                SetSchedule = new() { Rule = rule, Job = spec },
            };
            await _client.Sink.SendAsync(command, token);
            return new EnqueueResult { Id = id };
        }
    }

    protected override string CreateJobKey() => _client.Catalog.CreateId();

    protected override string CheckId(string id)
    {
        ScheduleParser.CheckId(id);
        return id;
    }
}
