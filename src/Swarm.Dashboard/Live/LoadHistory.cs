// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Rows;

namespace Swarm.Dashboard.Live;

/// <summary>An in-memory history of cluster-wide CPU and memory usage over the past day. Thread-safe.</summary>
internal sealed class LoadHistory
{
    /// <summary>The sampling interval.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private const int MaxSamples = 24 * 60;
    private const double NanoCpus = 1e9;

    private static readonly TimeSpan Step = TimeSpan.FromMinutes(5);

    private readonly Lock _lock = new();
    private readonly Queue<LoadRow> _samples = new();
    private Dictionary<string, TimeSpan> _cpuTimes = [];
    private DateTimeOffset _measuredAt;

    /// <summary>Samples cluster usage once per interval. Nodes collect usage only for the few seconds that each sample takes.</summary>
    /// <param name="getClient">Gets the client. May throw during application startup.</param>
    /// <param name="stop">Stops sampling.</param>
    /// <returns>A task that completes when <paramref name="stop"/> is canceled and never faults.</returns>
    public async Task RunAsync(Func<SwarmClient> getClient, TimeProvider time, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await Task.Delay(Interval, time, stop);
                using var limit = new CancellationTokenSource(Interval, time);
                using var end = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, stop);
                await MeasureAsync(getClient(), time, end.Token);
            }
            catch (Exception)
            {
                // Skip this sample. The live stream already reports unreachable managers.
            }
        }
    }

    /// <summary>Adds a sample, excluding nodes that have not reported their usage.</summary>
    public void Add(DateTimeOffset now, UsageReport report, IEnumerable<Node> nodes)
    {
        HashSet<string> missing = [.. report.MissingNodeIds];
        Dictionary<string, Resources> measured = nodes
            .Where(n =>
                n.Status?.State == NodeStatus.Types.State.Ready
                && n.Description?.Resources?.NanoCpus > 0
                && n.Description.Resources.MemoryBytes > 0
                && !missing.Contains(n.Id)
            )
            .ToDictionary(static n => n.Id, static n => n.Description.Resources, StringComparer.Ordinal);
        TaskUsage[] tasks = [.. UsageRows.OfNodes(report.Tasks, report.Machines).Where(t => measured.ContainsKey(t.NodeId))];
        if (measured.Count == 0)
        {
            return;
        }

        lock (_lock)
        {
            // Prefer cumulative CPU time, which also captures the load between samples.
            TimeSpan passed = now - _measuredAt;
            bool isNext = passed >= Interval / 2 && passed <= Step;
            double cpus = tasks.Sum(t =>
                isNext && _cpuTimes.TryGetValue(KeyOf(t), out TimeSpan before) && TimeOf(t) >= before
                    ? (TimeOf(t) - before) / passed * NanoCpus
                    : t.NanoCpus
            );
            _samples.Enqueue(
                new LoadRow(
                    now,
                    cpus / measured.Values.Sum(static r => (double)r.NanoCpus),
                    tasks.Sum(static t => (double)t.MemoryBytes) / measured.Values.Sum(static r => (double)r.MemoryBytes)
                )
            );
            if (_samples.Count > MaxSamples)
            {
                _samples.Dequeue();
            }

            _cpuTimes = tasks.DistinctBy(KeyOf).ToDictionary(KeyOf, TimeOf, StringComparer.Ordinal);
            _measuredAt = now;
        }
    }

    /// <summary>Gets the 5-minute averages for the past day, oldest first.</summary>
    public IReadOnlyList<LoadRow> Read(DateTimeOffset now)
    {
        lock (_lock)
        {
            return
            [
                .. from sample in _samples
                where sample.At <= now && sample.At > now.AddDays(-1)
                group sample by sample.At.UtcTicks / Step.Ticks into step
                orderby step.Key
                select new LoadRow(
                    new DateTimeOffset(step.Key * Step.Ticks, TimeSpan.Zero),
                    Math.Round(step.Average(static s => s.Cpus), 4),
                    Math.Round(step.Average(static s => s.Memory), 4)
                ),
            ];
        }
    }

    private static string KeyOf(TaskUsage usage) => usage.NodeId + usage.TaskId;

    private static TimeSpan TimeOf(TaskUsage task) => task.CpuTime?.ToTimeSpan() ?? TimeSpan.Zero;

    private async Task MeasureAsync(SwarmClient client, TimeProvider time, CancellationToken cancel)
    {
        // Use the second report, because the first doesn't wait for nodes without tasks.
        UsageReport report = await client.Tasks.ReadUsageAsync(cancellationToken: cancel).Take(2).LastAsync(cancel);

        // In-process tasks can't be measured. If they are all that is running, the load is unknown rather than zero.
        if (
            report.Tasks.Count + report.Machines.Count > 0
            || !(await client.Tasks.ListAsync(new() { DesiredStates = { TaskState.Running } }, cancel)).Any(static t =>
                t.Status?.State == TaskState.Running
            )
        )
        {
            Add(time.GetUtcNow(), report, await client.Nodes.ListAsync(null, cancel));
        }
    }
}
