// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Yarp.ReverseProxy.Model;

namespace Swarm.Gateway.Serving;

/// <summary>
/// Knows which tasks this gateway cannot reach. The managers may still reach them, or may be unreachable themselves. Such a task gets requests
/// again only after it has accepted a test connection. So no client waits for this test. Thread-safe.
/// </summary>
internal sealed class ReachableTasks(TimeProvider time, TaskConnector connector)
{
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly ConditionalWeakTable<DestinationState, Probe> _probes = new();

    /// <summary>Records that a task has accepted no connection.</summary>
    public void Exclude(DestinationState task) => _probes.GetOrCreateValue(task).HasFailed = true;

    /// <summary>Selects the tasks for a new request, and tests the others in the background. If all have failed, it selects all.</summary>
    public IReadOnlyList<DestinationState> Select(IReadOnlyList<DestinationState> tasks, bool areBalancers)
    {
        if (tasks.Count == 1 || !tasks.Any(HasFailed))
        {
            return tasks;
        }

        foreach (DestinationState task in tasks.Where(HasFailed))
        {
            _ = ProbeAsync(task, areBalancers);
        }

        DestinationState[] reachable = [.. tasks.Where(t => !HasFailed(t))];
        return reachable.Length > 0 ? reachable : tasks;
    }

    /// <summary>Selects the task for a request that has failed. It tests all at once, because each one can take the complete timeout.</summary>
    /// <returns>The first task that accepts a connection, or none. The only task needs no test.</returns>
    public async Task<IReadOnlyList<DestinationState>> FindAsync(IReadOnlyList<DestinationState> tasks, bool areBalancers)
    {
        if (tasks.Count == 1)
        {
            return tasks;
        }

        await foreach (Task<DestinationState?> probe in Task.WhenEach(tasks.Select(t => ProbeAsync(t, areBalancers))))
        {
            if (await probe is { } reachable)
            {
                return [reachable];
            }
        }

        return [];
    }

    private bool HasFailed(DestinationState task) => _probes.TryGetValue(task, out Probe? probe) && probe.HasFailed;

    private Task<DestinationState?> ProbeAsync(DestinationState task, bool isBalancer)
    {
        lock (_lock)
        {
            Probe probe = _probes.GetOrCreateValue(task);
            if (probe.Last is null || (probe.Last.IsCompleted && time.GetElapsedTime(probe.StartedAt) >= ProbeInterval))
            {
                probe.StartedAt = time.GetTimestamp();
                probe.Last = ConnectAsync(task, isBalancer, probe);
            }

            return probe.Last;
        }
    }

    private async Task<DestinationState?> ConnectAsync(DestinationState task, bool isBalancer, Probe probe)
    {
        var address = new Uri(task.Model.Config.Address);
        using var limit = new CancellationTokenSource(TaskConnector.Timeout, time);
        try
        {
            await using Stream connection = await connector.ConnectAsync(
                new DnsEndPoint(address.IdnHost, address.Port),
                isBalancer,
                limit.Token
            );
            probe.HasFailed = false;
            return task;
        }
        catch (Exception e) when (e is SocketException or IOException or OperationCanceledException or ArgumentException)
        {
            probe.HasFailed = true;
            return null;
        }
    }

    private sealed class Probe
    {
        public bool HasFailed { get; set; }

        public long StartedAt { get; set; }

        public Task<DestinationState?>? Last { get; set; }
    }
}
