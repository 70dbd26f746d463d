// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>
/// Records the span and metrics for one enqueue or attempt, following the OpenTelemetry messaging conventions. Not thread-safe.
/// </summary>
internal sealed class JobTelemetry : IDisposable
{
    private const string Send = "send";
    private const string Process = "process";
    private const string Listener = "a metrics or activity listener";

    private static readonly ActivitySource Activities = new(SwarmTelemetry.Hosting);
    private static readonly Meter Meter = new(SwarmTelemetry.Hosting);
    private static readonly InstrumentAdvice<double> Durations = new()
    {
        HistogramBucketBoundaries = [0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10],
    };

    private static readonly Counter<long> Sent = Meter.CreateCounter<long>(
        "messaging.client.sent.messages",
        "{message}",
        "Number of jobs that this host attempted to enqueue"
    );
    private static readonly Counter<long> Consumed = Meter.CreateCounter<long>(
        "messaging.client.consumed.messages",
        "{message}",
        "Number of job attempts that finished on this host"
    );
    private static readonly Histogram<double> SendDuration = Meter.CreateHistogram(
        "messaging.client.operation.duration",
        "s",
        "Time taken to enqueue a job",
        advice: Durations
    );
    private static readonly Histogram<double> ProcessDuration = Meter.CreateHistogram(
        "messaging.process.duration",
        "s",
        "Duration of a job attempt",
        advice: Durations
    );

    private readonly string _operation;
    private readonly string _kind;
    private readonly string? _queue;
    private readonly TimeProvider _time;
    private readonly long _started;
    private readonly ILogger _logger;
    private readonly Activity? _activity;
    private string? _errorType;

    private JobTelemetry(string operation, string work, string key, string? queue, string traceParent, ClaimRunner runner)
    {
        _logger = runner.Logger;
        _operation = operation;
        _kind = ClaimIds.GetName(work);
        _queue = queue;
        _time = runner.ApplicationTime;
        _started = _time.GetTimestamp();
        if (!Activities.HasListeners())
        {
            return;
        }

        _ = ActivityContext.TryParse(traceParent, traceState: null, isRemote: true, out ActivityContext parent);
        try
        {
            _activity = Activities.StartActivity(
                operation,
                operation == Send ? ActivityKind.Producer : ActivityKind.Consumer,
                parent,
                GetTags()
            );
        }
        catch (Exception e)
        {
            ClaimLog.CallbackFailed(_logger, Listener, e);
        }
        _activity?.DisplayName = $"{operation} {_kind}";
        _activity?.SetTag("messaging.operation.type", operation).SetTag("messaging.message.id", $"{_kind}:{key}");
    }

    /// <summary>Gets the W3C trace context of the current activity, or null if it has none.</summary>
    public static string? CurrentTraceParent => Activity.Current?.IdFormat == ActivityIdFormat.W3C ? Activity.Current.Id : null;

    /// <summary>Gets the trace ID, or null if there is no listener.</summary>
    public string? TraceId => _activity?.TraceId.ToHexString();

    /// <summary>Starts tracking an enqueue and propagates its trace context to the job.</summary>
    public static JobTelemetry StartSend(ClaimCommand command, ClaimRunner runner)
    {
        JobSpec job = command.Enqueue.Job;
        var send = new JobTelemetry(Send, command.Work, command.Key, queue: null, job.TraceParent, runner);

        // A job relayed from an outbox already carries the original caller's context.
        job.TraceParent = CurrentTraceParent ?? job.TraceParent;
        return send;
    }

    public static JobTelemetry StartProcess(Claim claim, string queue, ClaimRunner runner) =>
        new(Process, claim.Work, claim.Key, queue, claim.Job.TraceParent, runner);

    public void Fail(Exception error)
    {
        _errorType = error.GetType().FullName;
        _activity?.SetStatus(ActivityStatusCode.Error, ReadMessage(error)).SetTag("error.type", _errorType);
    }

    public void Dispose()
    {
        TagList tags = GetTags();
        Counter<long> count = _operation == Send ? Sent : Consumed;
        Histogram<double> duration = _operation == Send ? SendDuration : ProcessDuration;
        try
        {
            using (_activity)
            {
                count.Add(1, tags);
                duration.Record(_time.GetElapsedTime(_started).TotalSeconds, tags);
            }
        }
        catch (Exception e)
        {
            // The operation has already finished, and a faulty listener must not change its outcome.
            ClaimLog.CallbackFailed(_logger, Listener, e);
        }
    }

    // Exception.Message can be overridden and may throw. Attaching a listener must not change a job's outcome.
    private static string? ReadMessage(Exception error)
    {
        try
        {
            return error.Message;
        }
        catch (Exception)
        {
            return null;
        }
    }

    private TagList GetTags()
    {
        var tags = new TagList
        {
            { "messaging.system", "swarm" },
            { "messaging.operation.name", _operation },
            { "messaging.destination.name", _kind },
        };

        // The hosts that run a kind choose its queue, so a sender cannot know it.
        if (_queue is not null)
        {
            tags.Add("swarm.job.queue", _queue);
        }

        if (_errorType is not null)
        {
            tags.Add("error.type", _errorType);
        }

        return tags;
    }
}
