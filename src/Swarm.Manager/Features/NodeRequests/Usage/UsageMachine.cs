// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The deterministic state machine that merges the nodes' resource usage into reports for readers. Nodes sample only while there are
/// readers. Active only on the leader. Not thread-safe.
/// </summary>
internal sealed class UsageMachine : ILeaderMachine
{
    public const int MaxReaders = 100;

    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    /// <summary>How long a reader's first report waits for all nodes.</summary>
    public static readonly TimeSpan FirstReportTimeout = TimeSpan.FromSeconds(5);

    // Lets a slow node miss a few reports before its tasks are dropped from the results.
    private static readonly TimeSpan MaxAge = (3 * Interval) + FirstReportTimeout;

    private readonly HashSet<string> _sampledNodes = new(StringComparer.Ordinal);
    private readonly TimerQueue<long> _usageReports = new();
    private readonly SortedDictionary<long, UsageReader> _usageReaders = [];

    // Each node's latest report and its arrival time.
    private readonly SortedDictionary<string, (DateTimeOffset At, IReadOnlyList<TaskUsage> Tasks, TaskUsage? Machine)> _measurements = new(
        StringComparer.Ordinal
    );

    private IStoreReader? _view;

    public IReadOnlyCollection<ObjectKind> Kinds => [ObjectKind.Task, ObjectKind.Node];

    public DateTimeOffset? NextTimer => _usageReports.Next;

    public MachineOutputs Outputs { get; } = new();

    public void StartLeading(IStoreReader view, DateTimeOffset now)
    {
        StopLeading();
        _view = view;
    }

    public void StopLeading()
    {
        foreach (long stream in _usageReaders.Keys.ToList())
        {
            Outputs.Close(stream, LeaderErrors.NotLeader());
            RemoveReader(stream);
        }

        _view = null;
    }

    public void OnChanges(IStoreReader view, IEnumerable<StoreChange> changes, DateTimeOffset now) => _view = _view is null ? null : view;

    public void OnDrained(long stream, DateTimeOffset now)
    {
        if (_usageReaders.TryGetValue(stream, out UsageReader? reader))
        {
            reader.Busy = false;
        }
    }

    public void OnStreamClosed(long stream, DateTimeOffset now) => RemoveReader(stream);

    public void OnTimer(DateTimeOffset now)
    {
        while (_usageReports.TryTakeDue(now, out long stream))
        {
            OnUsageTimer(stream, now);
        }
    }

    /// <summary>Records that a node's stream has failed. The node is tried again with the next report.</summary>
    public void OnSamplingFailed(string nodeId) => _sampledNodes.Remove(nodeId);

    /// <summary>Subscribes a client to task usage reports.</summary>
    /// <param name="stream">The reader's stream ID.</param>
    /// <param name="request">Selects the tasks.</param>
    public void ReadUsage(long stream, ReadUsageRequest request, DateTimeOffset now)
    {
        if (_view is null)
        {
            Outputs.Close(stream, LeaderErrors.NotLeader());
            return;
        }

        if (_usageReaders.Count >= MaxReaders)
        {
            Outputs.Close(
                stream,
                new SwarmException(
                    SwarmErrorCode.ResourceExhausted,
                    $"the limit of {_usageReaders.Count} resource usage readers has been reached. Close a reader and try again"
                )
            );
            return;
        }

        var reader = new UsageReader(request);
        _usageReaders.Add(stream, reader);
        SampleNodes(reader);
        _usageReports.Set(stream, now + FirstReportTimeout);
        SendFirstReports(now);
    }

    /// <summary>Records a node's usage samples.</summary>
    /// <param name="nodeId">The node whose stream delivered the samples.</param>
    /// <param name="tasks">The per-task samples.</param>
    /// <param name="machine">The machine-wide usage, or null if unknown.</param>
    public void ReportUsage(string nodeId, IEnumerable<TaskUsage> tasks, DateTimeOffset now, TaskUsage? machine = null)
    {
        if (_usageReaders.Count == 0)
        {
            return;
        }

        // A node can report only its own tasks.
        var known = new List<TaskUsage>();
        foreach (TaskUsage usage in tasks)
        {
            if (_view!.Get<ClusterTask>(usage.TaskId) is { } task && task.NodeId == nodeId)
            {
                usage.NodeId = nodeId;
                usage.ServiceId = task.ServiceId;
                known.Add(usage);
            }
        }

        if (machine is not null)
        {
            machine.NodeId = nodeId;
            machine.TaskId = "";
            machine.ServiceId = "";
        }

        _measurements[nodeId] = (now, known, machine);
        SendFirstReports(now);
    }

    private void OnUsageTimer(long stream, DateTimeOffset now)
    {
        UsageReader reader = _usageReaders[stream];
        SampleNodes(reader);
        _usageReports.Set(stream, now + Interval);

        // Skip this report for a slow reader. The next one will have the latest values.
        if (!reader.Busy)
        {
            Send(stream, reader, CreateReport(reader, now));
        }
    }

    // Nodes take a few seconds to produce their first sample, so hold a reader's first report until they have all reported.
    private void SendFirstReports(DateTimeOffset now)
    {
        foreach ((long stream, UsageReader reader) in _usageReaders)
        {
            if (reader.HasReport || IsWaiting(reader))
            {
                continue;
            }

            UsageReport report = CreateReport(reader, now);
            if (report.MissingNodeIds.Count == 0)
            {
                _usageReports.Set(stream, now + Interval);
                Send(stream, reader, report);
            }

            foreach (string nodeId in report.MissingNodeIds)
            {
                reader.AwaitedNodes.Enqueue(nodeId);
            }
        }
    }

    // Stops at the first missing node, to avoid scanning every task each time a node reports.
    private bool IsWaiting(UsageReader reader)
    {
        while (reader.AwaitedNodes.TryPeek(out string? nodeId))
        {
            if (IsMissing(_view!.Get<Node>(nodeId), reader))
            {
                return true;
            }

            reader.AwaitedNodes.Dequeue();
        }

        return false;
    }

    // True if the node is running tasks that the reader selected but has not reported yet.
    private bool IsMissing(Node? node, UsageReader reader) =>
        node is not null
        && !_measurements.ContainsKey(node.Id)
        && _view!.TasksByNode(node.Id).Any(task => task.ObservedState() == TaskState.Running && reader.Matches(task));

    private void Send(long stream, UsageReader reader, UsageReport report)
    {
        reader.Busy = true;
        reader.HasReport = true;
        Outputs.Send(stream, report);
    }

    private UsageReport CreateReport(UsageReader reader, DateTimeOffset now)
    {
        foreach (string nodeId in _measurements.Where(m => m.Value.At + MaxAge < now).Select(static m => m.Key).ToList())
        {
            _measurements.Remove(nodeId);
        }

        var report = new UsageReport();
        report.Tasks.AddRange(
            _measurements
                .Values.SelectMany(static m => m.Tasks)
                .Where(reader.Matches)
                .OrderBy(static usage => usage.TaskId, StringComparer.Ordinal)
        );
        report.Machines.AddRange(_measurements.Values.Select(static m => m.Machine).OfType<TaskUsage>().Where(reader.Matches));
        report.MissingNodeIds.AddRange(_view!.All<Node>().Where(node => IsMissing(node, reader)).Select(static node => node.Id));
        return report;
    }

    private void SampleNodes(UsageReader reader)
    {
        foreach (Node node in _view!.All<Node>())
        {
            if (
                _sampledNodes.Contains(node.Id)
                || node.Status?.State == NodeStatus.Types.State.Down
                || NodeSwitchboard.IsUnsupported(node.Description)
            )
            {
                continue;
            }

            if (reader.Matches(node) || _view.TasksByNode(node.Id).Any(reader.Matches))
            {
                _sampledNodes.Add(node.Id);
                Outputs.Add(new StartSampling(node.Id));
            }
        }
    }

    private void RemoveReader(long stream)
    {
        _usageReports.Cancel(stream);
        if (_usageReaders.Remove(stream) && _usageReaders.Count == 0)
        {
            _measurements.Clear();
            _sampledNodes.Clear();
            Outputs.Add(new StopSampling());
        }
    }
}

/// <summary>Opens a usage stream to a node.</summary>
internal sealed record StartSampling(string NodeId) : MachineOutput;

/// <summary>Closes the usage streams to all nodes.</summary>
internal sealed record StopSampling : MachineOutput;

/// <summary>A client subscribed to task usage reports.</summary>
internal sealed class UsageReader(ReadUsageRequest request)
{
    private readonly HashSet<string> _services = new(request.ServiceIds, StringComparer.Ordinal);
    private readonly HashSet<string> _nodes = new(request.NodeIds, StringComparer.Ordinal);
    private readonly HashSet<string> _tasks = new(request.TaskIds, StringComparer.Ordinal);

    /// <summary>True while a message is being written.</summary>
    public bool Busy { get; set; }

    /// <summary>True if the reader has received a report.</summary>
    public bool HasReport { get; set; }

    /// <summary>The IDs of the nodes that the first report is waiting for. Some may have reported since.</summary>
    public Queue<string> AwaitedNodes { get; } = new();

    /// <summary>Checks whether the reader selected a task.</summary>
    public bool Matches(ClusterTask task) => Matches(task.Id, task.ServiceId, task.NodeId);

    /// <summary>Checks whether the reader selected a whole node.</summary>
    public bool Matches(Node node) => Matches("", "", node.Id);

    /// <summary>Checks whether a sample matches the reader's selection.</summary>
    public bool Matches(TaskUsage usage) => Matches(usage.TaskId, usage.ServiceId, usage.NodeId);

    private bool Matches(string task, string service, string node) =>
        _services.Count + _nodes.Count + _tasks.Count == 0 || _tasks.Contains(task) || _services.Contains(service) || _nodes.Contains(node);
}
