// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>Measures runs, commands and sandbox creation. Sandbox IDs, arguments and messages are user data, and are left out.</summary>
internal static class SandboxTelemetry
{
    public const string Run = "swarm.sandbox.run";
    public const string Exec = "swarm.sandbox.exec";
    public const string Create = "swarm.sandbox.create";
    public const string Claim = "swarm.sandbox.claim";
    public const string TaskIdTag = "swarm.task.id";

    private static readonly ActivitySource Activities = new(SwarmTelemetry.Client);
    private static readonly Meter Meter = new(SwarmTelemetry.Client);
    private static readonly Histogram<double> Duration = Meter.CreateHistogram(
        "swarm.sandbox.operation.duration",
        "s",
        "Time spent waiting for a run, a command or a ready sandbox",
        advice: new InstrumentAdvice<double>
        {
            HistogramBucketBoundaries = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 600, 3600],
        }
    );

    public static async Task<T> MeasureAsync<T>(string name, TimeProvider time, Func<Activity?, Task<T>> operation)
    {
        using Activity? activity = Activities.StartActivity(name, ActivityKind.Client);
        long start = time.GetTimestamp();
        string outcome = "ready";
        try
        {
            T result = await operation(activity);
            if (result is RunResult run)
            {
                outcome = Describe(run.Outcome);
                activity?.SetTag("process.exit.code", run.ExitCode);
                activity?.SetStatus(run.Outcome == RunOutcome.Exited ? ActivityStatusCode.Unset : ActivityStatusCode.Error);
            }

            return result;
        }
        catch (Exception e)
        {
            outcome = e switch
            {
                SandboxStoppedException { Outcome: RunOutcome.FailedToStart } => Describe(RunOutcome.FailedToStart),
                SandboxStoppedException => "sandbox-stopped",
                OperationCanceledException => Describe(RunOutcome.Canceled),
                _ => "error",
            };
            activity?.SetTag("error.type", (e as SwarmException)?.Code.ToString() ?? e.GetType().FullName);
            activity?.SetStatus(ActivityStatusCode.Error);
            throw;
        }
        finally
        {
            activity?.SetTag("swarm.sandbox.outcome", outcome);
            var tags = new TagList { { "operation", name[(name.LastIndexOf('.') + 1)..] }, { "outcome", outcome } };
            Duration.Record(time.GetElapsedTime(start).TotalSeconds, tags);
        }
    }

    private static string Describe(RunOutcome outcome) =>
        outcome switch
        {
            RunOutcome.Exited => "exited",
            RunOutcome.TimedOut => "timed-out",
            RunOutcome.OutOfMemory => "out-of-memory",
            RunOutcome.FailedToStart => "failed-to-start",
            RunOutcome.Canceled => "canceled",
            RunOutcome.NodeLost => "node-lost",
            _ => "error",
        };
}
