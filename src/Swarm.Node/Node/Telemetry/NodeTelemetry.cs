// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Hosting;

/// <summary>
/// A node's metrics and activities, listed in docs/reference/metrics.md. Node state is read at collection time and never modified.
/// Thread-safe.
/// </summary>
internal sealed class NodeTelemetry : IDisposable
{
    public static readonly ActivitySource Activities = new(SwarmTelemetry.Hosting);

    // Task startup may include pulling an image.
    private static readonly InstrumentAdvice<double> StartDurations = new()
    {
        HistogramBucketBoundaries = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 600],
    };

    private readonly SwarmNode _node;
    private readonly Meter _meter;
    private readonly Meter _swarmKitMeter;
    private readonly bool _ownsMeter;

    public NodeTelemetry(SwarmNode node, IMeterFactory? meters)
    {
        _node = node;
        _ownsMeter = meters is null;
        _meter = meters?.Create(new MeterOptions(SwarmTelemetry.Hosting)) ?? new Meter(SwarmTelemetry.Hosting);
        _swarmKitMeter = meters?.Create(new MeterOptions(SwarmTelemetry.SwarmKit)) ?? new Meter(SwarmTelemetry.SwarmKit);
        TaskStarts = new TaskStarts(
            _meter.CreateHistogram(
                "swarm.cluster.task.start.duration",
                "s",
                "Time from task creation until the task is running",
                null,
                StartDurations
            ),
            NodeTags
        );
    }

    /// <summary>Gets the recorder that measures task startup latency on the leader.</summary>
    public TaskStarts TaskStarts { get; }

    private LoadMonitor Load => _node.Lifecycle.Load;

    /// <summary>Adds the observable instruments. Call once the node is fully constructed.</summary>
    public void Observe()
    {
        _meter.CreateObservableCounter(
            "swarm.node.sessions.opened",
            () => Count(_node.Context.State.SessionsOpened),
            "{session}",
            "Sessions with a manager"
        );
        _meter.CreateObservableCounter(
            "swarm.node.sessions.lost",
            () => Count(_node.Context.State.SessionsLost),
            "{session}",
            "Sessions that failed or could not be opened"
        );
        _meter.CreateObservableCounter("swarm.node.certificate.renewals", Renewals, "{renewal}", "Certificate renewals");
        _meter.CreateObservableGauge("swarm.node.ready", Ready, "{node}", "1 if the node can run tasks and accept requests, otherwise 0");
        _meter.CreateObservableGauge("swarm.node.certificate.remaining", CertificateRemaining, "s", "Time until the certificate expires");
        _meter.CreateObservableGauge("swarm.node.tasks", Tasks, "{task}", "Tasks on the node by state, counted until they are deleted");
        AddLoadMetrics();
        new SwarmKitMetrics(() => _node.Manager, () => (_node.ClusterId, _node.NodeId)).AddTo(_swarmKitMeter);
        new ClusterMetrics(
            () => _node.Context.State.Phase == SwarmNodePhase.Running ? _node.Manager : null,
            NodeTags,
            _node.Context.Time
        ).AddTo(_meter, _node.Context.Dependencies.Manager.GetGauges());
    }

    public void Dispose()
    {
        // A factory disposes its own meters.
        if (_ownsMeter)
        {
            _meter.Dispose();
            _swarmKitMeter.Dispose();
        }
    }

    private void AddLoadMetrics()
    {
        Add(
            "swarm.node.thread_pool.delay",
            static last => last.PoolDelay.TotalSeconds,
            "s",
            "Time that work waits in the thread pool queue"
        );
        Add("swarm.node.disk.write.age", static last => last.WriteAge.TotalSeconds, "s", "Age of the oldest pending log write");
        Add(
            "swarm.node.gc.pause.ratio",
            static last => last.Used.GcPauseTime / last.Interval,
            "1",
            "Fraction of the last second spent in garbage collection pauses"
        );
        _meter.CreateObservableGauge("swarm.node.overloaded", Overloads, "{node}", "1 if this cause is overloading the host, otherwise 0");

        void Add(string name, Func<LoadSample, double> read, string unit, string description) =>
            _meter.CreateObservableGauge<double>(
                name,
                () =>
                    Load is { IsRunning: true } load && load.Current.Last is { } last && last.Interval > TimeSpan.Zero
                        ? [new Measurement<double>(read(last), NodeTags())]
                        : [],
                unit,
                description
            );
    }

    private IEnumerable<Measurement<long>> Overloads()
    {
        (Overload Cause, string Name)[] causes =
        [
            (Overload.ThreadPool, "thread_pool"),
            (Overload.Cpu, "cpu"),
            (Overload.Memory, "gc"),
            (Overload.Disk, "disk"),
        ];
        Overload current = Load.Current.Cause;
        return Load.IsRunning
            ? causes.Select(c => new Measurement<long>(c.Cause == current ? 1 : 0, [.. NodeTags(), new("cause", c.Name)]))
            : [];
    }

    private KeyValuePair<string, object?>[] NodeTags() =>
        [new("swarm.node.id", _node.NodeId), new("swarm.node.name", _node.Context.Options.NodeName)];

    // Skip zero counts. The node may have no ID before its first event, which would leave an orphaned time series.
    private IEnumerable<Measurement<long>> Count(long count, params KeyValuePair<string, object?>[] tags) =>
        count == 0 ? [] : [new Measurement<long>(count, [.. NodeTags(), .. tags])];

    private IEnumerable<Measurement<long>> Renewals() =>
        [
            .. Count(_node.Context.State.Renewals, KeyValuePair.Create<string, object?>("outcome", "renewed")),
            .. Count(_node.Context.State.FailedRenewals, KeyValuePair.Create<string, object?>("outcome", "failed")),
        ];

    private IEnumerable<Measurement<long>> Ready()
    {
        SwarmNodeStatus status = _node.Status;
        return status.Phase != SwarmNodePhase.Stopped ? [new Measurement<long>(status.IsReady ? 1 : 0, NodeTags())] : [];
    }

    private IEnumerable<Measurement<long>> Tasks() =>
        _node.Lifecycle.Agent is not { } agent
            ? []
            : agent.TaskCounts.Select(c => new Measurement<long>(
                c.Value,
                [.. NodeTags(), new("state", c.Key.ToString().ToLowerInvariant())]
            ));

    private IEnumerable<Measurement<double>> CertificateRemaining() =>
        _node.Status.CertificateRemaining is { } rest ? [new Measurement<double>(rest.TotalSeconds, NodeTags())] : [];
}
