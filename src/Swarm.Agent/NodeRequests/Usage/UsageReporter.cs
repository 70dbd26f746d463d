// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Microsoft.Extensions.Logging;
using Swarm.Agent.Tasks;
using Swarm.Agent.Threading;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;
using Swarm.Runtime;

namespace Swarm.Agent.Requests;

/// <summary>Measures the resource usage of running tasks and reports it to the manager. Runs only in the agent's mailbox.</summary>
/// <param name="options">The agent options.</param>
/// <param name="getRunning">Returns the node's running tasks.</param>
/// <param name="mailbox">The agent's mailbox.</param>
/// <param name="logger">The logger.</param>
internal sealed partial class UsageReporter(
    SwarmAgentOptions options,
    Func<IEnumerable<TaskRunner>> getRunning,
    Mailbox mailbox,
    ILogger logger
)
{
    // The delay between the two samples needed for the first report.
    private static readonly TimeSpan FirstInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MinInterval = TimeSpan.FromSeconds(1);

    private readonly MonotonicClock _clock = new(mailbox.Time);

    /// <summary>Sends reports until the stream closes. The minimum interval is 1 second.</summary>
    internal async Task ServeAsync(TaskChannel channel, CancellationToken closed)
    {
        TimeSpan interval = channel.Request.MeasureUsage.OrDefault(TimeSpan.Zero);
        var rates = new UsageRates();
        var machine = new UsageRates();
        _ = rates.Update(await MeasureAsync(getRunning(), closed));
        _ = MeasureMachine(machine);
        await Task.Delay(FirstInterval, mailbox.Time, closed);
        while (true)
        {
            var report = new UsageReport { Tasks = { rates.Update(await MeasureAsync(getRunning(), closed)) } };
            if (MeasureMachine(machine) is { } usage)
            {
                report.Machines.Add(usage);
            }

            await channel.SendInputAsync(report.ToByteArray(), closed);
            await Task.Delay(interval > MinInterval ? interval : MinInterval, mailbox.Time, closed);
        }
    }

    private TaskUsage? MeasureMachine(UsageRates rates) =>
        options.ReportMachineUsage && MachineUsage.Measure() is { } value
            ? rates.Update(new() { [""] = (value, _clock.Now) }).FirstOrDefault()
            : null;

    // Measure tasks concurrently, because an engine can take several milliseconds per task.
    internal async Task<Dictionary<string, (TaskResourceUsage Value, DateTimeOffset At)>> MeasureAsync(
        IEnumerable<TaskRunner> tasks,
        CancellationToken end
    )
    {
        var measured = new Dictionary<string, (TaskResourceUsage Value, DateTimeOffset At)>(StringComparer.Ordinal);
        using var limit = new CancellationTokenSource(SwarmAgentOptions.RpcTimeout, mailbox.Time);
        using CancellationTokenRegistration registration = end.Register(limit.Cancel);
        TaskRunner[] running = [.. tasks.Where(static task => task.Controller is ITaskUsageSource)];
        foreach (TaskRunner[] chunk in running.Chunk(SwarmAgentOptions.MaxExecutorThreads))
        {
            Task[] calls = [.. chunk.Select(task => MeasureAsync(task, measured, limit.Token))];
            foreach (Task call in calls)
            {
                await call;
            }
        }

        return measured;
    }

    private async Task MeasureAsync(
        TaskRunner task,
        Dictionary<string, (TaskResourceUsage Value, DateTimeOffset At)> measured,
        CancellationToken limit
    )
    {
        try
        {
            limit.ThrowIfCancellationRequested();
            var source = (ITaskUsageSource)task.Controller!;
            using var guard = new CancellationGuard(e => LogNotMeasured(logger, task.Id, e.Message), limit);
            if (await task.ExecutorMailbox.RunAsync(() => source.MeasureAsync(guard.Token)) is { } value)
            {
                measured[task.Id] = (value, _clock.Now);
            }
        }
        catch (Exception e)
        {
            // The executor threw or timed out. Other tasks are still reported.
            LogNotMeasured(logger, task.Id, e is OperationCanceledException ? "the executor did not respond in time" : e.Message);
        }
    }

    [LoggerMessage(
        EventId = 142,
        EventName = "UsageNotMeasured",
        Level = LogLevel.Debug,
        Message = "Failed to measure the resource usage of task {TaskId}: {Reason}"
    )]
    private static partial void LogNotMeasured(ILogger logger, string taskId, string reason);
}

/// <summary>
/// Calculates each task's CPU usage between consecutive samples. This class is deterministic, uses no clock or I/O, and is not thread-safe.
/// </summary>
internal sealed class UsageRates
{
    private const double NanoCpus = 1e9;

    private Dictionary<string, (TaskResourceUsage Value, DateTimeOffset At)> _last = new(StringComparer.Ordinal);

    /// <summary>Processes the measurements of all running tasks.</summary>
    /// <returns>The usage of each task that has a previous sample. New tasks appear from the next call onward.</returns>
    internal List<TaskUsage> Update(Dictionary<string, (TaskResourceUsage Value, DateTimeOffset At)> measured)
    {
        var usages = new List<TaskUsage>();
        foreach (string taskId in measured.Keys.Order(StringComparer.Ordinal))
        {
            (TaskResourceUsage value, DateTimeOffset at) = measured[taskId];
            if (_last.TryGetValue(taskId, out (TaskResourceUsage Value, DateTimeOffset At) last) && at > last.At)
            {
                // Total CPU time can decrease when a process exits.
                double used = Math.Max(0, (value.CpuTime - last.Value.CpuTime) / (at - last.At));
                usages.Add(
                    new TaskUsage
                    {
                        TaskId = taskId,
                        NanoCpus = (long)(used * NanoCpus),
                        CpuTime = Duration.FromTimeSpan(value.CpuTime),
                        MemoryBytes = value.MemoryBytes,
                    }
                );
            }
        }

        _last = new(measured, StringComparer.Ordinal);
        return usages;
    }
}
