// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Swarm.Agent.Tasks;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Internal;

namespace Swarm.Agent;

/// <summary>The metrics and activities shared by all agents in this process. See docs/reference/metrics.md.</summary>
internal static class AgentMeter
{
    // The large buckets allow for image pulls during task preparation.
    private static readonly InstrumentAdvice<double> Durations = new()
    {
        HistogramBucketBoundaries = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 600],
    };

    private static readonly ActivitySource Activities = new(SwarmTelemetry.Agent);
    private static readonly Meter Meter = new(SwarmTelemetry.Agent);

    public static Histogram<double> OperationDuration { get; } =
        Meter.CreateHistogram("swarm.agent.operation.duration", "s", "Duration of an executor's task operation", null, Durations);

    /// <summary>Starts an activity for a task operation.</summary>
    /// <returns>
    /// The activity, or null if there are no listeners or the operation is a wait, which would span the task's entire run.
    /// </returns>
    public static Activity? Start(TaskOperation operation, ClusterTask task)
    {
        if (operation == TaskOperation.Wait || !Activities.HasListeners())
        {
            return null;
        }

        // Only preparing and starting belong to the trace of the API call that created the task.
        ActivityContext cause = operation is TaskOperation.Prepare or TaskOperation.Start
            ? TraceLabel.Read(task.ServiceAnnotations?.Labels, task.Meta?.CreatedAt.ToTime() ?? default)
            : default;
        string name = operation switch
        {
            TaskOperation.Prepare => "swarm.task.prepare",
            TaskOperation.Start => "swarm.task.start",
            TaskOperation.Shutdown => "swarm.task.shutdown",
            _ => "swarm.task.terminate",
        };
        Activity? activity = Activities.StartActivity(name, ActivityKind.Internal, cause);
        return activity?.SetTag("swarm.task.id", task.Id).SetTag("swarm.service.id", task.ServiceId);
    }

    /// <summary>Records the result of an operation.</summary>
    /// <param name="activity">The operation's activity.</param>
    /// <param name="outcome">The result.</param>
    /// <param name="duration">How long the executor call took.</param>
    public static void Record(Activity? activity, TaskOutcome outcome, TimeSpan duration)
    {
        if (outcome.Kind is TaskOutcomeKind.Failed or TaskOutcomeKind.Temporary)
        {
            activity?.SetStatus(ActivityStatusCode.Error, outcome.Error);
        }

        if (outcome.Operation != TaskOperation.Wait && OperationDuration.Enabled)
        {
            OperationDuration.Measure(
                duration.TotalSeconds,
                new KeyValuePair<string, object?>("operation", outcome.Operation.ToString().ToLowerInvariant()),
                new KeyValuePair<string, object?>("outcome", outcome.Kind.ToString().ToLowerInvariant())
            );
        }
    }
}
