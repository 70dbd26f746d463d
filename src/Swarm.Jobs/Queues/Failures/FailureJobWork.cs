// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Ext;

namespace Swarm.Jobs;

/// <summary>The job kind for a failure handler. The leader enqueues one of these jobs whenever a job of the handled kind fails.</summary>
internal sealed class FailureJobWork<TJob, THandler>(
    WorkOffer offer,
    JobOptions options,
    IServiceProvider services,
    JsonTypeInfo<TJob> json
) : JobWork(offer, options, services)
    where THandler : class, IJobHandler<FailedJob<TJob>>
{
    public override object Read(JobRecord job)
    {
        Claim.Types.Failure failure = job.Failure ?? new();
        return new FailedJob<TJob>
        {
            Job = TypedJobWork<TJob>.Deserialize(job.Arguments, json),
            Id = $"{Name[..^ClaimIds.FailureSuffix.Length]}:{failure.Key}",
            Error = new JobError { Message = failure.Error, ExceptionType = failure.ErrorType.Length == 0 ? null : failure.ErrorType },
        };
    }

    protected override Task CallHandlerAsync(IServiceProvider scope, object job, JobAttempt attempt, CancellationToken stop) =>
        scope.GetRequiredService<THandler>().HandleAsync((FailedJob<TJob>)job, attempt, stop);
}
