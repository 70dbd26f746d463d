// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store.Writer;

namespace Swarm.Store;

/// <summary>Metrics and tracing shared by all writers in the process. See docs/reference/metrics.md.</summary>
internal static class StoreMeter
{
    // Buckets from 0.1 ms to 10 s. The default boundaries assume milliseconds, but these histograms record seconds.
    private static readonly InstrumentAdvice<double> Durations = new()
    {
        HistogramBucketBoundaries = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
    };

    private static readonly Meter Meter = new(SwarmTelemetry.Store);

    public static ActivitySource Activities { get; } = new(SwarmTelemetry.Store);

    public static Histogram<double> TurnDuration { get; } =
        Meter.CreateHistogram("swarm.store.turn.duration", "s", "Duration of a writer turn", null, Durations);

    public static Histogram<double> ControllerDuration { get; } =
        Meter.CreateHistogram("swarm.store.controller.duration", "s", "Duration of a controller run", null, Durations);

    public static Counter<long> ControllerEvents { get; } =
        Meter.CreateCounter<long>("swarm.store.controller.events", "{event}", "Events counted by a controller, such as restarts");

    public static Counter<long> EntriesProposed { get; } =
        Meter.CreateCounter<long>("swarm.store.entries.proposed", "{entry}", "Log entries proposed by this manager");

    public static Counter<long> ChangesCommitted { get; } =
        Meter.CreateCounter<long>("swarm.store.changes.committed", "{change}", "Committed object changes");

    public static Counter<long> CommandsCompleted { get; } =
        Meter.CreateCounter<long>("swarm.store.commands.completed", "{command}", "Commands that returned a result");

    public static Counter<long> CommandsFailed { get; } =
        Meter.CreateCounter<long>(
            "swarm.store.commands.failed",
            "{command}",
            "Commands that were rejected, or interrupted by a loss of leadership"
        );

    public static Counter<long> Errors { get; } =
        Meter.CreateCounter<long>("swarm.store.alarms", "{alarm}", "Unexpected errors; see the log for details");
}

/// <summary>Records controller metrics. Use only from the writer's mailbox.</summary>
internal sealed class ControllerMeter(TimeProvider time) : IControllerObserver
{
    private long? _started;

    public void OnStarted() => _started = StoreMeter.ControllerDuration.Enabled ? time.GetTimestamp() : null;

    public void OnCompleted(string controller)
    {
        // There is no start time if the metric had no listeners when the run began.
        if (_started is { } started)
        {
            StoreMeter.ControllerDuration.Measure(time.GetElapsedTime(started).TotalSeconds, Label(controller));
        }
    }

    public void OnEventCounted(string controller, string name) =>
        StoreMeter.ControllerEvents.Measure(1, Label(controller), new KeyValuePair<string, object?>("event", name));

    private static KeyValuePair<string, object?> Label(string controller) => new("controller", controller);
}

/// <summary>Traces a command, including the wait for its commit, as part of the calling request. This type is thread-safe.</summary>
internal static class CommandActivity
{
    /// <summary>Gets whether the caller is being traced and the store's activity source has listeners.</summary>
    public static bool IsRequested => Activity.Current is not null && StoreMeter.Activities.HasListeners();

    /// <summary>Runs a command in its own activity.</summary>
    /// <param name="command">The name of the command.</param>
    /// <param name="run">Submits the command and returns its result.</param>
    public static async Task<T> RunAsync<T>(string command, Func<Task<T>> run)
    {
        using Activity? activity = StoreMeter.Activities.StartActivity("swarm.store.command");
        activity?.SetTag("swarm.store.command.name", command);
        try
        {
            return await run();
        }
        catch (Exception e)
        {
            activity?.SetStatus(ActivityStatusCode.Error, e.Message);
            throw;
        }
    }
}
