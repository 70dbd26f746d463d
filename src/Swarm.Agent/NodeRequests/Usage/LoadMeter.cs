// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent.Internal;
using Swarm.Agent.Tasks;
using Swarm.Agent.Threading;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;

namespace Swarm.Agent.Requests;

/// <summary>Collects the task resource usage and metrics that drive autoscaling. Runs only in the agent's mailbox.</summary>
/// <param name="metrics">The application metrics by name, each with a separate mailbox so that it can safely block.</param>
/// <param name="usage">Measures task CPU time and memory.</param>
/// <param name="getRunning">Returns the node's running tasks.</param>
internal sealed class LoadMeter(
    IReadOnlyDictionary<string, (Func<CancellationToken, Task<double>> Read, Mailbox Mailbox)> metrics,
    UsageReporter usage,
    Func<IEnumerable<TaskRunner>> getRunning,
    TimeProvider time
)
{
    private const int MaxParallelReads = 64;
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(4);

    private readonly UsageRates _rates = new();
    private readonly MonotonicClock _clock = new(time);
    private readonly Dictionary<string, Task<double>> _calls = new(StringComparer.Ordinal);
    private Dictionary<string, (double Value, DateTimeOffset At)> _counters = new(StringComparer.Ordinal);

    /// <summary>
    /// Gets or sets whether the node is a manager. Only managers scrape external metrics endpoints, so that large clusters do not overload
    /// them.
    /// </summary>
    internal bool IsManager { get; set; }

    /// <summary>Measures all values that this node can supply.</summary>
    /// <returns>The services with at least one value or error.</returns>
    internal async Task<List<ServiceLoad>> MeasureAsync(IReadOnlyList<ScaledService> services, CancellationToken end)
    {
        ILookup<string, TaskRunner> tasks = getRunning().ToLookup(static task => task.Machine.Task.ServiceId, StringComparer.Ordinal);
        Dictionary<string, TaskUsage> usages = _rates
            .Update(await usage.MeasureAsync(services.Where(static s => s.MeasuresUsage).SelectMany(s => tasks[s.ServiceId]), end))
            .ToDictionary(static u => u.TaskId, StringComparer.Ordinal);
        Dictionary<string, (double Value, DateTimeOffset At)> before = _counters;
        _counters = new(StringComparer.Ordinal);
        List<ServiceLoad> loads = [];
        List<Func<Task>> reads = [];
        foreach (ScaledService service in services)
        {
            var load = new ServiceLoad { ServiceId = service.ServiceId };
            loads.Add(load);
            if (service.MeasuresUsage)
            {
                load.Values.AddRange(tasks[service.ServiceId].SelectMany(task => GetUsage(task, usages.GetValueOrDefault(task.Id))));
            }

            if (service.MetricsEndpoint.Length == 0)
            {
                reads.AddRange(
                    service.Metrics.Where(metrics.ContainsKey).Select(name => (Func<Task>)(() => ReadApplicationMetricAsync(name, load)))
                );
            }
            else if (service.Metrics.Count > 0)
            {
                TaskRunner?[] owners;
                if (ScalingSettings.IsEndpointInTasks(service.MetricsEndpoint))
                {
                    owners = [.. tasks[service.ServiceId]];
                }
                else if (IsManager)
                {
                    owners = [null];
                }
                else
                {
                    owners = [];
                }

                reads.AddRange(owners.Select(task => (Func<Task>)(() => ScrapeMetricsAsync(service, task, load, before))));
            }
        }

        foreach (Func<Task>[] chunk in reads.Chunk(MaxParallelReads))
        {
            foreach (Task call in chunk.Select(static read => read()).ToArray())
            {
                await call;
            }
        }

        return [.. loads.Where(static load => load.Values.Count > 0)];
    }

    private static LoadValue[] GetUsage(TaskRunner task, TaskUsage? used)
    {
        string error = task.Controller is null or ITaskUsageSource
            ? ""
            : "resource usage cannot be measured for this kind of task, such as in-process work";
        if (used is null && error.Length == 0)
        {
            return [];
        }

        return
        [
            new LoadValue
            {
                Source = ScalingTarget.Cpu,
                TaskId = task.Id,
                Value = (used?.NanoCpus ?? 0) / 1e9,
                Error = error,
            },
            new LoadValue
            {
                Source = ScalingTarget.Memory,
                TaskId = task.Id,
                Value = used?.MemoryBytes ?? 0,
                Error = error,
            },
        ];
    }

    private async Task ReadApplicationMetricAsync(string name, ServiceLoad load)
    {
        var value = new LoadValue { Source = ScalingTarget.MetricPrefix + name };
        load.Values.Add(value);
        using var limit = new CancellationTokenSource(ReadTimeout, time);

        // Only a timeout runs the callbacks, and that is already reported as the metric's error.
        using var guard = new CancellationGuard(static _ => { }, limit.Token);
        CancellationToken token = guard.Token;
        try
        {
            // Do not call the metric again while an earlier call is still pending.
            if (_calls.GetValueOrDefault(name) is not { IsCompleted: false } call)
            {
                call = CallAsync(name, token);
                _calls[name] = call;
            }

            value.Value = await call.WaitAsync(token);
        }
        catch (Exception e)
        {
            value.Error = Describe(e);
        }
    }

    // Awaiting here makes the task complete in the agent's mailbox. Calling WaitAsync directly on the other mailbox's task would resume on
    // the thread pool.
    private async Task<double> CallAsync(string name, CancellationToken token) =>
        await metrics[name].Mailbox.RunAsync(() => metrics[name].Read(token));

    private async Task ScrapeMetricsAsync(
        ScaledService service,
        TaskRunner? task,
        ServiceLoad load,
        Dictionary<string, (double Value, DateTimeOffset At)> before
    )
    {
        // Strip the query string, which may contain a token, because errors are logged.
        string page = "",
            error = "",
            address = service.MetricsEndpoint.Split('?')[0];
        try
        {
            using var limit = new CancellationTokenSource(ReadTimeout, time);
            page = await MetricsEndpoint.ReadAsync(service.MetricsEndpoint, task?.Machine.Status, limit.Token);
        }
        catch (Exception e)
        {
            error = $"failed to read metrics endpoint {address}: {Describe(e)}";
        }

        foreach (string name in service.Metrics)
        {
            var value = new LoadValue
            {
                Source = ScalingTarget.MetricPrefix + name,
                TaskId = task?.Id ?? "",
                Error = error,
            };
            (double? found, bool isCounter) = MetricsEndpoint.Find(page, name);
            value.Value = found ?? 0;
            if (found is null)
            {
                value.Error = error.Length > 0 ? error : $"metrics endpoint {address} does not expose this metric";
            }
            else if (isCounter && double.IsFinite(value.Value) && value.Value >= 0)
            {
                // A rate needs two samples with no counter reset in between. Invalid values bypass this conversion so that the leader sees
                // them.
                string key = $"{service.ServiceId} {value.TaskId} {name}";
                DateTimeOffset now = _clock.Now;
                _counters[key] = (value.Value, now);
                if (!before.TryGetValue(key, out (double Value, DateTimeOffset At) last) || value.Value < last.Value || now <= last.At)
                {
                    continue;
                }

                value.Value = (value.Value - last.Value) / (now - last.At).TotalSeconds;
            }

            load.Values.Add(value);
        }
    }

    private static string Describe(Exception error) =>
        error is OperationCanceledException
            ? $"no response within {GoDuration.Describe(ReadTimeout)}"
            : $"{error.Message} ({error.GetType().Name})";
}
