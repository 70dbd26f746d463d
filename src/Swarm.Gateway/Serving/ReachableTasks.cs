// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Yarp.ReverseProxy.Model;

namespace Swarm.Gateway.Serving;

/// <summary>
/// Tracks the tasks that this gateway can't reach, since the managers may still reach them or be unreachable themselves. A task returns to
/// rotation once a probe connects. Probes run in the background so that new requests don't wait. This class is thread-safe.
/// </summary>
internal sealed class ReachableTasks(TimeProvider time, TaskConnector connector)
{
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly ConditionalWeakTable<DestinationState, Probe> _probes = new();

    /// <summary>Records a failure to connect to a task.</summary>
    public void Exclude(DestinationState task) => _probes.GetOrCreateValue(task).HasFailed = true;

    /// <summary>Returns the reachable tasks and probes the others in the background. If none is reachable, returns all of them.</summary>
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

    /// <summary>
    /// Selects a task on which to retry a failed request. Tasks are probed concurrently, because each probe can take the full timeout.
    /// </summary>
    /// <returns>The first task to accept a connection, or an empty list. A sole candidate is returned without probing.</returns>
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
