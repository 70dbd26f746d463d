// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Rows;

namespace Swarm.Dashboard.Live;

/// <summary>The use of CPUs and memory on all nodes during the last day. It is only in memory. Thread-safe.</summary>
internal sealed class LoadHistory
{
    /// <summary>The time between two measurements.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private const int MaxSamples = 24 * 60;
    private const double NanoCpus = 1e9;

    private static readonly TimeSpan Step = TimeSpan.FromMinutes(5);

    private readonly Lock _lock = new();
    private readonly Queue<LoadRow> _samples = new();
    private Dictionary<string, TimeSpan> _cpuTimes = [];
    private DateTimeOffset _measuredAt;

    /// <summary>Measures the cluster once in each interval. The nodes measure only for these few seconds.</summary>
    /// <param name="getClient">Gets the client. It can fail while the program starts.</param>
    /// <param name="stop">Ends the work.</param>
    /// <returns>Completes after <paramref name="stop"/>. Never fails.</returns>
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
                // This minute stays a gap. If no manager responds, the live stream reports it.
            }
        }
    }

    /// <summary>Adds a measurement. Nodes that have not reported do not count, because their use is unknown.</summary>
    public void Add(DateTimeOffset now, UsageReport report, IEnumerable<Node> nodes)
    {
        HashSet<string> missing = [.. report.MissingNodeIds];
        Dictionary<string, Resources> measured = nodes
            .Where(n =>
                n is { Status.State: NodeStatus.Types.State.Ready, Description.Resources: { NanoCpus: > 0, MemoryBytes: > 0 } }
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
            // The CPU time also contains the load between two measurements.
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

    /// <summary>Gets the averages of the last day, oldest first.</summary>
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
        // The first report does not wait for nodes without tasks.
        UsageReport report = await client.Tasks.ReadUsageAsync(cancellationToken: cancel).Take(2).LastAsync(cancel);

        // Nobody can measure tasks inside applications. If only such tasks run, the load is unknown.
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
