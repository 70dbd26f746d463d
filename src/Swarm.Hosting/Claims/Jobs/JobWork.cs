// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using ClaimAction = Swarm.Api.Ext.ClaimCommand.Types.Action;

namespace Swarm.Hosting;

/// <summary>Runs the attempts of one job, and decides about their retries.</summary>
/// <typeparam name="TRequest">The type of the requests.</typeparam>
internal sealed class JobWork<TRequest>(string id, JobOptions options, JsonTypeInfo<TRequest> json, IServiceScopeFactory scopes)
    : ClaimWork(new WorkOffer { Work = id, Concurrency = (uint)options.Concurrency })
{
    public JobOptions Options => options;

    public override TimeSpan ShutdownGrace => options.ShutdownGrace;

    /// <exception cref="ArgumentException">The request is too large.</exception>
    public ByteString Serialize(TRequest request)
    {
        byte[] data = JsonSerializer.SerializeToUtf8Bytes(request, json);
        if (data.Length > ClaimLimits.MaxArgumentBytes)
        {
            throw new ArgumentException(
                $"The JSON of the request has {data.Length} bytes, but the limit is {ClaimLimits.MaxArgumentBytes}. "
                    + "Store larger data in your database, and pass its key.",
                nameof(request)
            );
        }

        return UnsafeByteOperations.UnsafeWrap(data);
    }

    public override async Task<ClaimCommand> RunAsync(ClaimRun run, ClaimRunner runner)
    {
        TimeProvider time = runner.Mailbox.Time;
        var attempt = new JobAttempt
        {
            Id = run.Claim.Key,
            Number = (int)run.Claim.Failures + 1,
            FencingToken = run.Claim.FencingToken,
        };
        using ITimer? timer = options.Timeout is { } timeout
            ? time.CreateTimer(_ => runner.OnTimeout(run), null, timeout, Timeout.InfiniteTimeSpan)
            : null;
        try
        {
            await runner.RunApplicationCodeAsync(run, () => HandleAsync(run, attempt, time));
            ClaimCommand report = run.CreateReport(ClaimAction.Succeeded);
            report.Claim.Data = attempt.Data;
            report.Claim.Error = "";
            return report;
        }
        catch (Exception e) when (run.Stop == StopReason.TimedOut)
        {
            var error = new TimeoutException(
                $"the attempt has exceeded its timeout of {GoDuration.Format(options.Timeout.GetValueOrDefault())}",
                e
            );
            return Fail(run, error, runner.Logger);
        }
        catch (Exception e)
        {
            // Some libraries report a cancellation with an exception of their own. A deployment must not use up the retries.
            return run.Stop is null ? Fail(run, e, runner.Logger) : run.CreateReport(ClaimAction.Released);
        }
    }

    private async Task HandleAsync(ClaimRun run, JobAttempt attempt, TimeProvider time)
    {
        using JobTelemetry operation = JobTelemetry.StartProcess(run.Claim, time);
        try
        {
            TRequest request = Deserialize(run.Claim.Data);
            await using AsyncServiceScope scope = scopes.CreateAsyncScope();
            await scope.ServiceProvider.GetRequiredService<IJobHandler<TRequest>>().HandleAsync(request, attempt, run.Cancellation.Token);
        }
        catch (Exception e)
        {
            operation.Fail(e);
            throw;
        }
    }

    private TRequest Deserialize(ByteString data)
    {
        try
        {
            return JsonSerializer.Deserialize(data.Span, json) ?? throw new JsonException("The JSON is null.");
        }
        catch (JsonException e)
        {
            throw new JsonException(
                $"This version cannot read the request as {typeof(TRequest).Name}. Deploy one that can, then retry it. {e.Message}",
                e
            );
        }
    }

    private ClaimCommand Fail(ClaimRun run, Exception error, ILogger logger)
    {
        uint failures = run.Claim.Failures + 1;
        TimeSpan delay = ExponentialBackoff.GetDelay(options.RetryDelay, options.MaxRetryDelay, (int)failures);
        ClaimCommand report = run.CreateFailure(error, failures, delay);
        report.IsFinal = failures > options.Retries;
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
