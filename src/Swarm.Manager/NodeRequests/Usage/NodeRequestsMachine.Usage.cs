// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <content>Collects resource usage from nodes and streams it to readers. Nodes sample only while there are readers.</content>
internal sealed partial class NodeRequestsMachine
{
    private readonly TimerQueue<long> _usageReports = new();
    private readonly SortedDictionary<long, UsageReader> _usageReaders = [];

    // Each node's latest report and its arrival time.
    private readonly SortedDictionary<string, (DateTimeOffset At, IReadOnlyList<TaskUsage> Tasks, TaskUsage? Machine)> _measurements = new(
        StringComparer.Ordinal
    );

    // Lets a slow node miss a few reports before its tasks are dropped from the results.
    private TimeSpan MaxAge => (3 * options.UsageInterval) + options.NodeConnectTimeout;

    /// <summary>Subscribes a client to task usage reports.</summary>
    /// <param name="stream">The reader's stream ID.</param>
    /// <param name="request">Selects the tasks.</param>
    public void ReadUsage(long stream, ReadUsageRequest request, DateTimeOffset now)
    {
        if (_view is null)
        {
            Outputs.Close(stream, NotLeading);
            return;
        }

        if (_usageReaders.Count >= options.MaxUsageReaders)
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

        _usageReaders.Add(stream, new UsageReader(request));
        if (_usageReaders.Count == 1)
        {
            UpdateSampling();
        }

        // Limit how long the first report waits for all nodes.
        _usageReports.Set(stream, now + options.NodeConnectTimeout);
        SendFirstReports(now);
    }

    /// <summary>Records a node's usage samples.</summary>
    /// <param name="nodeId">The node ID from the caller's certificate.</param>
    /// <param name="tasks">The per-task samples.</param>
    /// <param name="machine">The machine-wide usage, or null if unknown.</param>
    /// <exception cref="SwarmException">This manager is not the leader.</exception>
    public void ReportUsage(string nodeId, IEnumerable<TaskUsage> tasks, DateTimeOffset now, TaskUsage? machine = null)
    {
        IStoreReader view = _view ?? throw NotLeading;
        if (_usageReaders.Count == 0)
        {
            return;
        }

        // A node can report only its own tasks.
        var known = new List<TaskUsage>();
        foreach (TaskUsage usage in tasks)
        {
            if (view.Get<ClusterTask>(usage.TaskId) is { } task && task.NodeId == nodeId)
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
        _usageReports.Set(stream, now + options.UsageInterval);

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
                _usageReports.Set(stream, now + options.UsageInterval);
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

    // Tells nodes to start sampling when the first reader arrives, and to stop when the last one leaves.
    private void UpdateSampling()
    {
        foreach (RequestedNode node in _nodes.Values)
        {
            node.IsUsageChanged = true;
            Flush(node);
        }
    }
}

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

    /// <summary>Checks whether a sample matches the reader's selection.</summary>
    public bool Matches(TaskUsage usage) => Matches(usage.TaskId, usage.ServiceId, usage.NodeId);

    private bool Matches(string task, string service, string node) =>
        _services.Count + _nodes.Count + _tasks.Count == 0 || _tasks.Contains(task) || _services.Contains(service) || _nodes.Contains(node);
}
