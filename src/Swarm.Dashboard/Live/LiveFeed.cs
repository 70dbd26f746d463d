// SPDX-License-Identifier: Apache-2.0
using System.Net.ServerSentEvents;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Swarm.Client;
using Swarm.Dashboard.Contract;

namespace Swarm.Dashboard.Live;

/// <summary>Sends the live stream to all pages. It follows the cluster only while at least one page is connected. Thread-safe.</summary>
/// <param name="client">Calls the managers.</param>
/// <param name="time">The clock.</param>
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
                (stopFollowing, _stopFollowing, _state) = (_stopFollowing, null, null);
            }
        }

        // The cancellation runs code of the follower, which must not run under the lock.
        stopFollowing?.Invoke();
    }
}
