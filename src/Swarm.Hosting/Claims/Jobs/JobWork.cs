// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using ClaimAction = Swarm.Api.Ext.ClaimCommand.Types.Action;

namespace Swarm.Hosting;

/// <summary>Runs the attempts of one job, and decides about their retries.</summary>
internal abstract class JobWork(string id, JobOptions options, IServiceScopeFactory scopes, CronSchedule? cron = null)
    : ClaimWork(
        new WorkOffer
        {
            Work = id,
            Concurrency = (uint)options.Concurrency,
            Cron = cron,
        }
    )
{
    /// <summary>Gets the type with which callers select the job.</summary>
    public abstract Type Type { get; }

    public JobOptions Options => options;

    public override TimeSpan ShutdownGrace => options.ShutdownGrace;

    public override async Task<ClaimCommand> RunAsync(ClaimRun run, ClaimRunner runner)
    {
        TimeProvider time = runner.Mailbox.Time;
        var attempt = new JobAttempt
        {
            Id = run.Claim.Key,
            Number = (int)run.Claim.Failures + 1,
            FencingToken = run.Claim.FencingToken,
            Run = run,
            PlannedTime = Offer.Cron is null ? null : ClaimIds.ParsePlannedTime(run.Claim.Key),
        };
        using ITimer? timer = options.Timeout is { } timeout
            ? time.CreateTimer(_ => runner.OnTimeout(run), null, timeout, Timeout.InfiniteTimeSpan)
            : null;
        try
        {
            await runner.RunApplicationCodeAsync(run, () => HandleAsync(run, attempt, runner));
            ClaimCommand report = run.CreateReport(ClaimAction.Succeeded);
            report.Claim.Data = attempt.Data;
            report.Claim.Error = "";
            return report;
        }
        catch (Exception e) when (e is not ClaimLostException && run.Stop == StopReason.TimedOut)
        {
            var error = new TimeoutException(
                $"the attempt has exceeded its timeout of {GoDuration.Format(options.Timeout.GetValueOrDefault())}",
                e
            );
            return await runner.ReportFailureAsync(run, () => Fail(run, error, runner.Logger, canRetry: true));
        }
        catch (Exception e) when (e is not ClaimLostException)
        {
            // Some libraries report a cancellation with an exception of their own. A deployment must not use up the retries.
            return run.Stop is null
                ? await runner.ReportFailureAsync(run, () => Fail(run, e, runner.Logger, canRetry: e != attempt.ResultError))
                : run.CreateReport(ClaimAction.Released);
        }
    }

    /// <summary>Calls the code of the application.</summary>
    protected abstract Task InvokeAsync(IServiceProvider scope, Claim request, JobAttempt attempt, CancellationToken stop);

    private async Task HandleAsync(ClaimRun run, JobAttempt attempt, ClaimRunner runner)
    {
        using JobTelemetry operation = JobTelemetry.StartProcess(run.Claim, runner);
        try
        {
            await using AsyncServiceScope scope = scopes.CreateAsyncScope();
            await InvokeAsync(scope.ServiceProvider, run.Claim, attempt, run.Cancellation.Token);
        }
        catch (Exception e)
        {
            operation.Fail(e);
            throw;
        }
    }

    private ClaimCommand Fail(ClaimRun run, Exception error, ILogger logger, bool canRetry)
    {
        uint failures = run.Claim.Failures + 1;
        TimeSpan delay = ExponentialBackoff.GetDelay(options.RetryDelay, options.MaxRetryDelay, (int)failures);
        ClaimCommand report = run.CreateFailure(error, failures, delay);
        report.IsFinal = !canRetry || failures > options.Retries;
        if (report.IsFinal)
        {
            ClaimLog.RequestFailed(logger, ClaimIds.Describe(run.Claim), failures, error);
        }
        else
        {
            ClaimLog.AttemptFailed(logger, failures, ClaimIds.Describe(run.Claim), GoDuration.Format(delay), error);
        }

        return report;
    }
}
