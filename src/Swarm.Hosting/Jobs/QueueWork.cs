// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using ClaimAction = Swarm.Api.Ext.ClaimCommand.Types.Action;

namespace Swarm.Hosting;

/// <summary>Runs the attempts of the jobs of one queue, and decides about their retries.</summary>
internal abstract class QueueWork(string id, JobQueueOptions options, IServiceScopeFactory scopes, CronSchedule? cron)
    : ClaimWork(
        new WorkOffer
        {
            Work = id,
            Concurrency = (uint)options.Concurrency,
            Cron = cron,
            KeepFailedMs = (long)(options.FailedRetention?.TotalMilliseconds ?? 0),
        }
    )
{
    // The timeouts of the handler's own calls fire right after a pause.
    private static readonly TimeSpan AfterPause = TimeSpan.FromSeconds(2);

    /// <summary>Gets the type with which callers select the queue. Null for the queue of a schedule.</summary>
    public Type? Type { get; init; }

    public JobQueueOptions Options => options;

    public override bool IsOffered => options.Concurrency > 0;

    public override TimeSpan ShutdownGrace => options.ShutdownGrace;

    public override async Task<ClaimCommand> RunAsync(ClaimRun run, ClaimRunner runner)
    {
        long started = runner.Mailbox.Time.GetTimestamp();
        var attempt = new JobAttempt
        {
            JobId = run.Claim.Key,
            Number = (int)run.Claim.Failures + 1,
            FencingToken = run.Claim.FencingToken,
            Run = run,
            PlannedTime = Offer.Cron is null ? null : ClaimIds.ParsePlannedTime(run.Claim.Key),
        };
        using AttemptTimer? timer = options.Timeout is { } timeout ? new AttemptTimer(run, runner, timeout) : null;
        try
        {
            await runner.RunApplicationCodeAsync(run, () => HandleAsync(run, attempt, runner));
            return await ReportSuccessAsync(run, attempt.Result, runner);
        }
        catch (Exception e) when (e is not ClaimLostException && run.Stop == StopReason.TimedOut)
        {
            var error = new TimeoutException(
                $"the attempt has exceeded its timeout of {GoDuration.Format(options.Timeout.GetValueOrDefault())}",
                e
            );
            return await runner.ReportFailureAsync(run, () => Fail(run, error, runner.Logger, canRetry: true));
        }
        catch (UnreadableJobException e) when (run.Stop is null)
        {
            return await runner.ReportFailureAsync(run, () =>
            {
                ClaimLog.JobUnreadable(runner.Logger, ClaimIds.Describe(run.Claim), e.InnerException!);
                ClaimCommand report = CreateFailure(run, e.InnerException!, canRetry: true);
                report.Action = ClaimAction.Unreadable;
                return report;
            });
        }
        catch (Exception e) when (e is not ClaimLostException)
        {
            // Some libraries report a cancellation with an exception of their own. A deployment must not use up the retries.
            if (run.Stop is not null || !run.IsHeld)
            {
                return run.CreateReport(ClaimAction.Released);
            }

            string? circumstance = FindCircumstance(run, runner, e, started);
            bool isStopping = runner.IsStopping;
            return await runner.ReportFailureAsync(run, () =>
                circumstance is null ? Fail(run, e, runner.Logger, canRetry: true) : Repeat(run, e, runner.Logger, circumstance, isStopping)
            );
        }
    }

    /// <summary>Calls the code of the application.</summary>
    protected abstract Task InvokeAsync(IServiceProvider scope, Claim job, JobAttempt attempt, CancellationToken stop);

    private async ValueTask<ClaimCommand> ReportSuccessAsync(ClaimRun run, JobResult result, ClaimRunner runner)
    {
        ClaimCommand report = run.CreateReport(ClaimAction.Succeeded);
        report.Claim.Error = "";
        report.Claim.ErrorType = "";
        try
        {
            report.Claim.Data = ClaimArguments.ToData(result.Text, nameof(result));
            return report;
        }
        catch (ArgumentException e)
        {
            return await runner.ReportFailureAsync(run, () => Fail(run, e, runner.Logger, canRetry: false));
        }
    }

    private ClaimCommand Repeat(ClaimRun run, Exception error, ILogger logger, string circumstance, bool isStopping)
    {
        ClaimLog.AttemptInterrupted(logger, ClaimIds.Describe(run.Claim), circumstance, error);
        ClaimCommand report = run.CreateReport(ClaimAction.Released);

        // An overloaded host must not get the job back at once.
        report.Claim.DelayMs = isStopping ? 0 : (long)options.Retry.Delay.TotalMilliseconds;
        return report;
    }

    // Finds the event of the host that can have caused an exception of a handler.
    private string? FindCircumstance(ClaimRun run, ClaimRunner runner, Exception error, long started)
    {
        if (error is ObjectDisposedException && IsHostDisposed())
        {
            runner.BeginStop();
            return "after the host was disposed";
        }

        if (runner.IsStopping)
        {
            return "during the stop of the host";
        }

        // A long job outlives its locks and its calls, and can notice this much later. So an outage excuses the rest of the attempt.
        bool isOfCluster = error is OperationCanceledException or SwarmException { Code: SwarmErrorCode.Unavailable };
        if (run.KeptUntil is not null || (run.HasSeenOutage && isOfCluster))
        {
            return "during an outage of the cluster";
        }

        Standstill standstill = runner.Load?.ReadStandstill() ?? default;
        if (HasJustEnded(standstill.LastPause))
        {
            return "after a pause of the process";
        }

        // A handler that blocks the pool itself must still be able to fail.
        return HasJustEnded(standstill.LastBlock) && IsTimeout(error) ? "while the thread pool was blocked" : null;

        bool HasJustEnded(long? timestamp) => timestamp is { } end && end > started && runner.Mailbox.Time.GetElapsedTime(end) < AfterPause;
    }

    private static bool IsTimeout(Exception? error) =>
        error is TimeoutException or OperationCanceledException || (error is not null && IsTimeout(error.InnerException));

    private bool IsHostDisposed()
    {
        try
        {
            scopes.CreateScope().Dispose();
            return false;
        }
        catch (ObjectDisposedException)
        {
            return true;
        }
    }

    private async Task HandleAsync(ClaimRun run, JobAttempt attempt, ClaimRunner runner)
    {
        ClaimRun.Current = run;
        using JobTelemetry operation = JobTelemetry.StartProcess(run.Claim, runner);
        try
        {
            await using AsyncServiceScope scope = scopes.CreateAsyncScope();
            scope.ServiceProvider.GetRequiredService<ScopeValue<JobAttempt>>().Value = attempt;
            await InvokeAsync(scope.ServiceProvider, run.Claim, attempt, run.Cancellation.Token);
        }
        catch (Exception e)
        {
            operation.Fail(e);
            throw;
        }
    }

    private ClaimCommand CreateFailure(ClaimRun run, Exception error, bool canRetry)
    {
        uint failures = run.Claim.Failures + 1;
        ClaimCommand report = run.CreateFailure(
            error,
            failures,
            ExponentialBackoff.GetDelay(options.Retry.Delay, options.Retry.MaxDelay, (int)failures)
        );
        report.IsFinal = !canRetry || failures > options.Retry.MaxRetries;
        return report;
    }

    private ClaimCommand Fail(ClaimRun run, Exception error, ILogger logger, bool canRetry)
    {
        ClaimCommand report = CreateFailure(run, error, canRetry);
        if (report.IsFinal)
        {
            ClaimLog.JobFailed(logger, ClaimIds.Describe(run.Claim), report.Claim.Failures, error);
        }
        else
        {
            string delay = GoDuration.Format(TimeSpan.FromMilliseconds(report.Claim.DelayMs));
            ClaimLog.AttemptFailed(logger, report.Claim.Failures, ClaimIds.Describe(run.Claim), delay, error);
        }

        return report;
    }
}

/// <summary>This version of the application cannot read a job. Its handler has not run.</summary>
#pragma warning disable CA1032, CA1064 // Only the jobs throw and catch it.
internal sealed class UnreadableJobException(Exception cause) : Exception(cause.Message, cause);
