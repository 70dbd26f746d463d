// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Api.Ext;

namespace Swarm.Hosting;

/// <summary>A job that runs a background service at planned times.</summary>
/// <typeparam name="T">The service.</typeparam>
internal sealed class ScheduledJob<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>(
    string id,
    JobOptions options,
    CronSchedule cron,
    IServiceScopeFactory scopes
) : JobWork(id, options, scopes, cron)
    where T : BackgroundService
{
    public override Type Type => typeof(T);

    protected override async Task InvokeAsync(IServiceProvider scope, Claim request, JobAttempt attempt, CancellationToken stop)
    {
        scope.GetRequiredService<ScopeValue<JobAttempt>>().Value = attempt;
        await HostedWork.RunAsync<T>(scope, onStarted: null, stop);

        // A background service usually returns when its token is cancelled, although its work is not done.
        stop.ThrowIfCancellationRequested();
    }
}
