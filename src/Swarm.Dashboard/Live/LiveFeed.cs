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

/// <summary>Sends the live stream to all pages. It follows the cluster only while at least one page is connected. Thread-safe.</summary>
/// <param name="client">Calls the managers.</param>
/// <param name="logger">Receives errors.</param>
internal sealed class LiveFeed(SwarmClient client, TimeProvider time, ILogger logger)
{
    /// <summary>The minimum time between two messages to a page. People do not see the difference, and browsers have less work.</summary>
    public static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>The maximum time between two messages. Proxies close connections that are silent for a minute.</summary>
    public static readonly TimeSpan AliveInterval = TimeSpan.FromSeconds(20);

    private readonly Lock _lock = new();
    private LiveState? _state;
    private Action? _stopFollowing;

    /// <summary>Sends the events of the live stream to one page.</summary>
    /// <param name="stop">Ends the stream.</param>
    /// <returns>The events. The first one arrives immediately.</returns>
    public async IAsyncEnumerable<SseItem<string>> ReadAsync([EnumeratorCancellation] CancellationToken stop)
    {
        (LiveState state, LiveViewer viewer) = Connect();
        try
        {
            using ITimer alive = time.CreateTimer(_ => state.KeepAlive(viewer), null, AliveInterval, AliveInterval);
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

    /// <summary>Gets the last measurement of the tasks of a service.</summary>
    /// <returns>The values. Empty if no page is connected, or if the nodes do not measure.</returns>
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
                var follower = new LiveFollower(client, _state, time, logger);
                var source = new CancellationTokenSource();
                CancellationToken stop = source.Token;
                _stopFollowing = () =>
                {
                    source.Cancel();
                    source.Dispose();
                };

                // The work must not inherit the context of the first request, for example its trace.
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
                stopFollowing = _stopFollowing;
                _stopFollowing = null;
                _state = null;
            }
        }

        // The cancellation runs code of the follower, which must not run under the lock.
        stopFollowing?.Invoke();
    }
}

/// <summary>
/// Copies nodes, services and tasks from the managers to a <see cref="LiveState"/>, and measures the tasks. If no manager responds, the
/// state gets a problem, and the follower tries again.
/// </summary>
/// <param name="client">Calls the managers.</param>
/// <param name="state">Receives the changes.</param>
/// <param name="logger">Receives errors.</param>
internal sealed class LiveFollower(SwarmClient client, LiveState state, TimeProvider time, ILogger logger)
    : ClusterFollower(client.AcceptEarlierState(), time, RetryDelay, RetryDelay)
{
    // A page must not show an old state for long without a notice.
    private static readonly TimeSpan ReconnectTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan ManagerInterval = TimeSpan.FromSeconds(3);

    // After 10 seconds without a leader, a manager responds with an error, which says more.
    private static readonly TimeSpan ManagerTimeout = TimeSpan.FromSeconds(15);

    // SwarmKit's managers never support this.
    private static readonly TimeSpan UsageRetryDelay = TimeSpan.FromSeconds(15);

    public override Task RunAsync(CancellationToken stop) =>
        Task.WhenAll(base.RunAsync(stop), FollowManagersAsync(stop), MeasureAsync(stop));

    protected override ObjectWatchOptions CreateOptions() => new() { ReconnectTimeout = ReconnectTimeout };

    protected override void Apply(Action<IClusterCopy> change) => state.Apply(change);

    protected override void OnListed(string kind) => state.SetWatch(kind, null);

    protected override void OnEnded(string kind, string? error)
    {
        string problem = error ?? "the manager ended the connection";
        Report(state.SetWatch(kind, problem), problem);
    }

    // Changes of nodes do not contain the state of the managers. This call also finds out whether there is a leader. Without a leader, the
    // watches stay open, but nothing changes.
    private async Task FollowManagersAsync(CancellationToken stop)
    {
        DateTimeOffset? noLeaderSince = null;
        SwarmClient reader = Client.AcceptEarlierState(since => noLeaderSince = since);
        while (!stop.IsCancellationRequested)
        {
            using var limit = new CancellationTokenSource(ManagerTimeout, Time);
            using var end = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, stop);
            try
            {
                noLeaderSince = null;
                IReadOnlyList<Api.Objects.Node> managers = await reader.Nodes.ListAsync(new() { Roles = { NodeRole.Manager } }, end.Token);
                Report(state.SetManagers(managers, Describe(noLeaderSince)), Describe(noLeaderSince));
            }
            catch (Exception) when (stop.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                string problem = limit.IsCancellationRequested ? "the managers do not respond. Perhaps most of them are down" : e.Message;
                Report(state.SetManagers(null, problem), problem);
            }

            await Task.Delay(ManagerInterval, Time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static string? Describe(DateTimeOffset? noLeaderSince) =>
        noLeaderSince is { } since
            ? string.Create(
                CultureInfo.InvariantCulture,
                $"This page shows an earlier state, because the managers have had no leader at least since {since.UtcDateTime:yyyy-MM-dd HH:mm:ss} UTC. "
                    + $"Changes are not possible. Start more than half of the managers"
            )
            : null;

    private void Report(bool isNew, string? problem)
    {
        if (isNew && problem is not null)
        {
            DashboardLog.ClusterNotFollowed(logger, problem);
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
                // The page works without these values. If no manager responds, the watches report it.
                state.SetUsage([]);
            }

            await Task.Delay(UsageRetryDelay, Time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
