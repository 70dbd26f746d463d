// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net.ServerSentEvents;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Client.Internal;
using Swarm.Dashboard.Contract;

namespace Swarm.Dashboard.Live;

/// <summary>Broadcasts the live stream to connected viewers, watching the cluster only while there is at least one. Thread-safe.</summary>
/// <param name="client">The cluster client.</param>
/// <param name="logger">The error logger.</param>
internal sealed class LiveFeed(SwarmClient client, TimeProvider time, ILogger logger)
{
    /// <summary>The minimum interval between messages to a viewer. Reduces browser load without a noticeable delay.</summary>
    public static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(250);

    // Short, because silence is how a page notices that its server has hung or that the network has failed.
    private static readonly TimeSpan KeepAliveInterval = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new();
    private LiveState? _state;
    private Action? _stopWatching;

    /// <summary>Streams live events to one viewer.</summary>
    /// <param name="stop">Stops the stream.</param>
    /// <returns>The events. The first one arrives immediately.</returns>
    public async IAsyncEnumerable<SseItem<string>> ReadAsync([EnumeratorCancellation] CancellationToken stop)
    {
        (LiveState state, LiveViewer viewer) = Connect();
        try
        {
            using ITimer alive = time.CreateTimer(_ => state.KeepAlive(viewer), null, KeepAliveInterval, KeepAliveInterval);
            while (await viewer.WaitAsync(stop))
            {
                foreach (SseItem<string> item in state.Take(viewer))
                {
                    yield return item;
                }

                await Task.Delay(MinInterval, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
        finally
        {
            Disconnect(state, viewer);
        }
    }

    /// <summary>Gets the latest resource usage of a service's tasks.</summary>
    /// <returns>The usage rows, or an empty list if no viewer is connected or the nodes don't report usage.</returns>
    public IReadOnlyList<UsageRow> GetUsage(string serviceId)
    {
        lock (_lock)
        {
            return _state?.GetUsage(serviceId) ?? [];
        }
    }

    private (LiveState State, LiveViewer Viewer) Connect()
    {
        lock (_lock)
        {
            if (_state is null)
            {
                _state = new LiveState();
                var follower = new LiveStateWatcher(client, _state, time, logger);
                var source = new CancellationTokenSource();
                CancellationToken stop = source.Token;
                _stopWatching = () =>
                {
                    source.Cancel();
                    source.Dispose();
                };

                // Don't let the background task capture the first request's execution context, such as its trace.
                using (ExecutionContext.SuppressFlow())
                {
                    _ = Task.Run(() => follower.RunAsync(stop), CancellationToken.None);
                }
            }

            return (_state, _state.Add());
        }
    }

    private void Disconnect(LiveState state, LiveViewer viewer)
    {
        Action? stopFollowing = null;
        lock (_lock)
        {
            if (state.Remove(viewer))
            {
                stopFollowing = _stopWatching;
                _stopWatching = null;
                _state = null;
            }
        }

        // Cancel outside the lock, because the follower's callbacks run synchronously.
        stopFollowing?.Invoke();
    }
}

/// <summary>
/// Mirrors nodes, services, tasks and resource usage into a <see cref="LiveState"/>. If no manager responds, it records the problem and
/// retries.
/// </summary>
/// <param name="client">The cluster client.</param>
/// <param name="state">Receives the changes.</param>
/// <param name="logger">The error logger.</param>
internal sealed class LiveStateWatcher(SwarmClient client, LiveState state, TimeProvider time, ILogger logger)
    : ClusterMirror(client.AllowStaleReads(), time, RetryDelay, RetryDelay)
{
    // Kept short so that users are warned promptly about stale state.
    private static readonly TimeSpan ReconnectTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan ManagerInterval = TimeSpan.FromSeconds(3);

    // Outlasts the manager's 10-second wait for a leader, whose error is more informative than a timeout.
    private static readonly TimeSpan ManagerTimeout = TimeSpan.FromSeconds(15);

    // Viewers are warned after this long, while the call continues.
    private static readonly TimeSpan SlowManagerLimit = TimeSpan.FromSeconds(5);

    // Retry slowly, because usage calls always fail against SwarmKit managers.
    private static readonly TimeSpan UsageRetryDelay = TimeSpan.FromSeconds(15);

    public override Task RunAsync(CancellationToken stop) =>
        Task.WhenAll(base.RunAsync(stop), FollowManagersAsync(stop), MeasureAsync(stop));

    protected override ObjectWatchOptions CreateOptions() => new() { ReconnectTimeout = ReconnectTimeout };

    protected override void Apply(Action<IClusterCopy> change) => state.Apply(change);

    protected override void OnListed(string kind) => state.SetWatch(kind, null);

    protected override void OnEnded(string kind, string? error)
    {
        string problem = error ?? "the manager closed the connection";
        Report(state.SetWatch(kind, problem), problem);
    }

    // Poll because node events don't include manager status. Polling also detects the loss of the leader, during which watches stay open
    // but silent.
    private async Task FollowManagersAsync(CancellationToken stop)
    {
        DateTimeOffset? noLeaderSince = null;
        SwarmClient reader = Client.AllowStaleReads(since => noLeaderSince = since);
        while (!stop.IsCancellationRequested)
        {
            using var limit = new CancellationTokenSource(ManagerTimeout, Time);
            using var end = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, stop);
            try
            {
                noLeaderSince = null;
                IReadOnlyList<Api.Objects.Node> managers = await ListManagersAsync(reader, end.Token);
                string? problem = Describe(noLeaderSince);
                Report(state.SetManagers(managers, problem, noLeaderSince ?? Time.GetUtcNow()), problem);
            }
            catch (Exception) when (stop.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                string problem = limit.IsCancellationRequested
                    ? "the managers are not responding. The cluster may have lost quorum"
                    : e.Message;
                Report(state.SetManagers(null, problem), problem);
            }

            await Task.Delay(ManagerInterval, Time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<IReadOnlyList<Api.Objects.Node>> ListManagersAsync(SwarmClient reader, CancellationToken cancel)
    {
        await using ITimer slow = Time.CreateTimer(_ => state.SetManagersSlow(), null, SlowManagerLimit, Timeout.InfiniteTimeSpan);
        return await reader.Nodes.ListAsync(new() { Roles = { NodeRole.Manager } }, cancel);
    }

    private static string? Describe(DateTimeOffset? noLeaderSince) =>
        noLeaderSince is { } since
            ? string.Create(
                CultureInfo.InvariantCulture,
                $"the cluster has had no leader since at least {since.UtcDateTime:yyyy-MM-dd HH:mm:ss} UTC. "
                    + $"To make changes, bring a majority of the managers back online"
            )
            : null;

    private void Report(bool isNew, string? problem)
    {
        if (isNew && problem is not null)
        {
            DashboardLog.WatchFailed(logger, problem);
        }
    }

    private async Task MeasureAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await foreach (UsageReport report in Client.Tasks.ReadUsageAsync(cancellationToken: stop))
                {
                    state.SetUsage(report.Tasks, report.Machines);
                }
            }
            catch (Exception)
            {
                // Usage data is optional, and the watches already report unreachable managers.
                state.SetUsage([]);
            }

            await Task.Delay(UsageRetryDelay, Time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
