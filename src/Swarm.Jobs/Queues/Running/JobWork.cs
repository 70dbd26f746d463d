// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Hosting;

namespace Swarm.Jobs;

/// <summary>Runs attempts for one job kind and decides whether to retry them.</summary>
internal abstract class JobWork(WorkOffer offer, JobOptions options, IServiceProvider services) : ClaimWork(offer)
{
    // Timeouts inside a handler fire right after a process pause, so failures within this window are blamed on the pause.
    private static readonly TimeSpan AfterPause = TimeSpan.FromSeconds(2);

    // The longest we allow for a handler to make its rate-limited call. It is usually quick, but the first call in a process is slow.
    private static readonly TimeSpan MaxStartTime = TimeSpan.FromSeconds(1);

    private readonly IServiceScopeFactory _scopes = services.GetRequiredService<IServiceScopeFactory>();
    private readonly bool _hasMiddleware = services.GetService<JobCatalog.MiddlewareMarker>() is not null;
    private readonly ExceptionText _exceptions = services.GetService<ExceptionText>() ?? ExceptionText.Default;
    private readonly ILogger? _scopeLogger = services.GetService<ILogger<JobAttempt>>();

    public string Name { get; } = ClaimIds.GetName(offer.Work);

    /// <summary>Gets the type that identifies this kind to callers, or null for failure handlers and schedules without arguments.</summary>
    public Type? Type { get; init; }

    public IServiceProvider Services { get; } = services;

    public JobOptions Options => options;

    public override bool IsOffered => Offer.Concurrency > 0;

    public override TimeSpan ShutdownGrace => options.ShutdownGrace;

    public override async Task<ClaimCommand> RunAsync(ClaimRun run, ClaimRunner runner)
    {
        long started = runner.Mailbox.Time.GetTimestamp();
        using AttemptTimer? timer = options.Timeout is { } timeout ? new AttemptTimer(run, runner, timeout) : null;
        try
        {
            HostedAttempt attempt = HostedAttempt.Of(run.Claim, this, (run, runner));
            await runner.RunApplicationCodeAsync(run, () => HandleAsync(run, attempt, runner));
            return CreateSuccess(run, attempt.ResultText);
        }
        catch (Exception e) when (Unwrap(e) is JobDeferredException deferred)
        {
            return run.CreateRelease((long)Math.Ceiling(deferred.Delay.TotalMilliseconds));
        }
        catch (Exception e) when (Unwrap(e) is PermanentJobException permanent)
        {
            return await runner.ReportFailureAsync(run, () => Fail(run, permanent, runner.Logger, canRetry: false));
        }
        catch (Exception e) when (e is not ClaimLostException && run.Stop == StopReason.TimedOut)
        {
            var error = new TimeoutException(
                $"the attempt exceeded its timeout of {GoDuration.Describe(options.Timeout.GetValueOrDefault())}",
                e
            );
            return await runner.ReportFailureAsync(run, () => Fail(run, error, runner.Logger, canRetry: true));
        }
        catch (UnreadableJobException e) when (run.Stop is null)
        {
            return await runner.ReportFailureAsync(run, () =>
            {
                ClaimLog.JobUnreadable(runner.Logger, ClaimIds.Describe(run.Claim), e.InnerException!);
                ClaimCommand report = CreateFailure(run, e.InnerException!, runner.Logger, canRetry: true);
                return report.WithUnreadable(report.Failed);
            });
        }
        catch (Exception e) when (e is not ClaimLostException)
        {
            // Some libraries report cancellation with a custom exception type. Release the job so that a deployment doesn't use up its
            // retries.
            if (run.Stop is not null || !run.IsHeld)
            {
                return run.CreateRelease();
            }

            string? circumstance = FindHostCondition(run, runner, e, started);
            bool isStopping = runner.IsStopping;
            return await runner.ReportFailureAsync(run, () =>
                circumstance is null
                    ? Fail(run, e, runner.Logger, canRetry: true)
                    : ReleaseForRetry(run, e, runner.Logger, circumstance, isStopping)
            );
        }
    }

    /// <summary>Deserializes a job's arguments.</summary>
    /// <exception cref="UnreadableJobException">This version of the application cannot deserialize them.</exception>
    public abstract object Read(JobRecord job);

    /// <summary>Invokes the middleware and the handler in a new scope.</summary>
    public async Task InvokeAsync(Claim claim, HostedAttempt attempt, CancellationToken stop)
    {
        object job = Read(claim.Job);
        using IDisposable? logScope = _scopeLogger?.BeginScope(new JobLogScope(attempt));
        await using AsyncServiceScope scope = _scopes.CreateAsyncScope();
        scope.ServiceProvider.GetRequiredService<CurrentJob>().Attempt = attempt;
        JobMiddleware[] middleware = _hasMiddleware ? [.. scope.ServiceProvider.GetServices<JobMiddleware>()] : [];
        HandlerCalls? calls = _hasMiddleware ? new HandlerCalls(attempt, stop) : null;
        try
        {
            await using (calls)
            {
                await CallAsync(0, new JobContext(job, attempt), stop);
            }
        }
        catch (OperationCanceledException e) when (attempt.CancellationReason == JobCancellationReason.Middleware)
        {
            // A canceled task would lose this message on its way to the runner.
            throw new TimeoutException("job middleware canceled the attempt", e);
        }

        Task CallAsync(int index, JobContext context, CancellationToken token)
        {
            ArgumentNullException.ThrowIfNull(context);
            if (context.Attempt != attempt)
            {
                throw new ArgumentException("Middleware cannot replace the attempt. Pass on the one you received.", nameof(context));
            }

            if (index < middleware.Length)
            {
                return middleware[index].HandleAsync(context, (next, nextToken) => CallAsync(index + 1, next, nextToken), token)
                    ?? throw new InvalidOperationException(
                        $"{middleware[index].GetType().Name}.HandleAsync returned null. Return the task from calling next."
                    );
            }

            // Only the handler runs on the dedicated thread, because an await in middleware would switch away from it.
            return options.UseDedicatedThreads && attempt.Holder is var (run, runner)
                ? runner.RunBlockingCodeAsync(run, () => StartAsync(context.Job, token))
                : StartAsync(context.Job, token);
        }

        Task StartAsync(object arguments, CancellationToken token) =>
            calls is null ? RunHandlerAsync(arguments, token) : calls.RunAsync(linked => RunHandlerAsync(arguments, linked), token);

        async Task RunHandlerAsync(object arguments, CancellationToken token)
        {
            using ITimer? started = attempt.Holder is var (run, runner) ? ReportStartLater(run, runner) : null;
            await CallHandlerAsync(scope.ServiceProvider, arguments, attempt, token);
        }
    }

    /// <summary>Creates and calls the handler.</summary>
    protected abstract Task CallHandlerAsync(IServiceProvider scope, object job, JobAttempt attempt, CancellationToken stop);

    // Handlers that block with Wait or Result throw their exceptions wrapped in an AggregateException.
    private static Exception Unwrap(Exception error) =>
        error is AggregateException aggregate && aggregate.InnerExceptions.Count == 1 ? Unwrap(aggregate.InnerExceptions[0]) : error;

    // The leader can't see when a handler starts, so the attempt holds its rate limit permit until this report arrives or it finishes.
    private static ITimer? ReportStartLater(ClaimRun run, ClaimRunner runner)
    {
        if (run.Claim.Job.Permit is not { } permit)
        {
            return null;
        }

        long shortestPeriodMs = permit is { PeriodMs: > 0, PartitionPeriodMs: > 0 }
            ? Math.Min(permit.PeriodMs, permit.PartitionPeriodMs)
            : permit.PeriodMs + permit.PartitionPeriodMs;
        var delay = TimeSpan.FromMilliseconds(Math.Min(shortestPeriodMs / 4.0, MaxStartTime.TotalMilliseconds));
        return runner.ApplicationTime.CreateTimer(
            _ => runner.Report(run.CreateReport().WithStarted(new())),
            null,
            delay,
            Timeout.InfiniteTimeSpan
        );
    }

    private static ClaimCommand CreateSuccess(ClaimRun run, string result) =>
        run.CreateReport().WithSucceeded(new() { Result = ClaimArguments.ToData(result), Run = run.Measured });

    private ClaimCommand ReleaseForRetry(ClaimRun run, Exception error, ILogger logger, string circumstance, bool isStopping)
    {
        ClaimLog.AttemptInterrupted(logger, ClaimIds.Describe(run.Claim), circumstance, error);

        // Delay the retry so that an overloaded host doesn't get the job straight back.
        return run.CreateRelease(isStopping ? 0 : (long)options.Retry.Delay.TotalMilliseconds);
    }

    // Describes a host condition that could explain the handler's exception, or returns null if there is none.
    private string? FindHostCondition(ClaimRun run, ClaimRunner runner, Exception error, long started)
    {
        if (error is ObjectDisposedException && IsHostDisposed())
        {
            runner.BeginStop();
            return "after the host was disposed";
        }

        if (runner.IsStopping)
        {
            return "during host shutdown";
        }

        // A long-running job may notice a lost lock or failed call well after an outage, so the outage covers the rest of the attempt.
        bool isOfCluster = error is OperationCanceledException or SwarmException { Code: SwarmErrorCode.Unavailable };
        if (run.KeptUntil is not null || (run.HasSeenOutage && isOfCluster))
        {
            return "during a cluster outage";
        }

        HostLoad? load = runner.Host?.RefreshLoad();
        if (HasJustEnded(load?.LastPauseTimestamp))
        {
            return "after a process pause";
        }

        // Only timeouts are excused, so that a handler that starves the thread pool itself can still fail.
        return HasJustEnded(load?.LastBlockTimestamp) && IsTimeout(error) ? "while the thread pool was blocked" : null;

        bool HasJustEnded(long? timestamp) => timestamp is { } end && end > started && runner.Mailbox.Time.GetElapsedTime(end) < AfterPause;
    }

    private static bool IsTimeout(Exception? error) =>
        error is TimeoutException or OperationCanceledException || (error is not null && IsTimeout(error.InnerException));

    private bool IsHostDisposed()
    {
        try
        {
            _scopes.CreateScope().Dispose();
            return false;
        }
        catch (ObjectDisposedException)
        {
            return true;
        }
    }

    private async Task HandleAsync(ClaimRun run, HostedAttempt attempt, ClaimRunner runner)
    {
        ClaimRun.Current = run;
        using JobTelemetry operation = JobTelemetry.StartProcess(run.Claim, Offer.Queue, runner);
        long started = runner.ApplicationTime.GetTimestamp();
        try
        {
            await InvokeAsync(run.Claim, attempt, run.Cancellation.Token);
        }
        catch (Exception e) when (Unwrap(e) is not JobDeferredException)
        {
            operation.Fail(e);
            throw;
        }
        finally
        {
            string traceOfCaller = run.Claim.Job.TraceParent.Split('-').ElementAtOrDefault(1) ?? "";
            run.Measured = new JobRun
            {
                DurationMs = (long)runner.ApplicationTime.GetElapsedTime(started).TotalMilliseconds,
                TraceId = operation.TraceId ?? traceOfCaller,
                HasData = options.KeepArgumentsInHistory,
            };
        }
    }

    private ClaimCommand CreateFailure(ClaimRun run, Exception error, ILogger logger, bool canRetry)
    {
        uint failures = run.Claim.Failures + 1;
        bool isFinal = !canRetry || failures > options.Retry.MaxRetries;
        ClaimCommand report = run.CreateFailure(
            error,
            failures,
            isFinal ? TimeSpan.Zero : GetRetryDelay(run, error, (int)failures, logger)
        );
        report.Failed.IsFinal = isFinal;
        report.Failed.Run ??= new JobRun();
        report.Failed.Run.Error = ExceptionText.GetMessages(error);
        report.Failed.StackTrace = _exceptions.GetStackTraces(error);
        return report;
    }

    private TimeSpan GetRetryDelay(ClaimRun run, Exception error, int retry, ILogger logger)
    {
        TimeSpan? generated = null;
        try
        {
            generated = options.Retry.DelayGenerator?.Invoke(new JobRetryContext { Exception = error, RetryNumber = retry });
        }
        catch (Exception e)
        {
            ClaimLog.CallbackFailed(logger, $"the DelayGenerator of {ClaimIds.Describe(Offer.Work)}", e);
        }

        TimeSpan delay = generated ?? options.Retry.GetDelay(retry, seed: run.Claim.FencingToken);
        return TimeSpan.FromTicks(Math.Clamp(delay.Ticks, 0, ClaimLimits.MaxDelay.Ticks));
    }

    private ClaimCommand Fail(ClaimRun run, Exception error, ILogger logger, bool canRetry)
    {
        ClaimCommand report = CreateFailure(run, error, logger, canRetry);
        if (report.Failed.IsFinal)
        {
            ClaimLog.JobFailed(logger, ClaimIds.Describe(run.Claim), report.Failed.Failures, error);
        }
        else
        {
            string delay = GoDuration.Describe(TimeSpan.FromMilliseconds(report.Failed.DelayMs));
            ClaimLog.AttemptFailed(logger, report.Failed.Failures, ClaimIds.Describe(run.Claim), delay, error);
        }

        return report;
    }
}

/// <summary>Thrown when this version of the application cannot deserialize a job. The handler has not run.</summary>
#pragma warning disable CA1032, CA1064 // Internal to the job system.
internal sealed class UnreadableJobException(Exception cause) : Exception(cause.Message, cause);
