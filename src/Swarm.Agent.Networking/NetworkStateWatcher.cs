// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Agent.Internal;
using Swarm.Api.Ext;
using Swarm.Rpc;

namespace Swarm.Agent.Networking;

/// <summary>
/// Streams a node's network state (tasks, services and other nodes) from a manager, reconnecting after errors. Thread-safe.
/// </summary>
/// <param name="time">The clock for <paramref name="retryDelay"/>.</param>
/// <param name="retryDelay">
/// The initial reconnect delay, which must be positive. It doubles after each failure, up to 16 times this value.
/// </param>
/// <param name="logger">An optional logger for errors.</param>
internal sealed partial class NetworkStateWatcher(TimeProvider time, TimeSpan retryDelay, ILogger? logger = null)
{
    // Each report lists all stopping tasks, so throttle reports when many stop together.
    private static readonly TimeSpan ReportInterval = TimeSpan.FromMilliseconds(50);

    private const int MaxRetryFactor = 16;
    private readonly ILogger _logger = logger ?? NullLogger.Instance;
    private Requests? _requests;

    /// <summary>Gets the IDs of the tasks that this node is stopping, which are reported on every new stream.</summary>
    /// <value>The default returns no tasks.</value>
    public Func<IEnumerable<string>> GetStoppingTasks { get; init; } = static () => [];

    /// <summary>
    /// Reports stopping tasks so that no node routes new connections to them. Call it when the result of <see cref="GetStoppingTasks"/>
    /// changes. Calls within 50 ms are coalesced, and errors are ignored because the next stream resends the report.
    /// </summary>
    /// <returns>A task that completes when the report is sent, or immediately if no stream is open.</returns>
    public Task ReportStoppingTasksAsync() => Volatile.Read(ref _requests)?.ReportStoppingTasksAsync() ?? Task.CompletedTask;

    /// <summary>Reads the stream until the session closes, retrying on errors.</summary>
    /// <remarks>
    /// Each stream starts at message number 1 with a full snapshot. Keep the previous state until the stream's first message with
    /// <see cref="NetworkChanges.IsComplete"/> set, then remove anything missing from the snapshot.
    /// </remarks>
    /// <param name="manager">The connection to the manager.</param>
    /// <param name="sessionId">The id of the node's session with the manager.</param>
    /// <param name="apply">
    /// Applies messages one at a time, in order. Completion is acknowledged to the manager, so the change must be in effect by then; for
    /// example, a draining task must get no new connections. An exception is logged and restarts the stream.
    /// </param>
    /// <param name="closed">Canceled when the session closes.</param>
    /// <returns>A task that completes when <paramref name="closed"/> is canceled or the manager does not support the stream.</returns>
    public async Task RunAsync(
        CallInvoker manager,
        string sessionId,
        Func<NetworkChanges, CancellationToken, Task> apply,
        CancellationToken closed
    )
    {
        ArgumentNullException.ThrowIfNull(manager);
        ArgumentNullException.ThrowIfNull(sessionId);
        ArgumentNullException.ThrowIfNull(apply);
        var client = new Networks.NetworksClient(manager);
        var delay = new StreamRetry(time, retryDelay);
        while (!closed.IsCancellationRequested)
        {
            Exception? error = null;
            try
            {
                await ReadStreamAsync(client, sessionId, apply, closed);
            }
            catch (RpcException e) when (e.StatusCode == StatusCode.Unimplemented)
            {
                LogNotSupported(_logger);
                return;
            }
            catch (Exception e)
            {
                error = e;
                if (!closed.IsCancellationRequested)
                {
                    LogInterrupted(_logger, e is RpcException rpc ? RpcErrors.ToSwarmException(rpc).Message : e.Message);
                }
            }

            await BoundedWait.DelayAsync(delay.Next(error), time, closed);
        }
    }

    private async Task ReadStreamAsync(
        Networks.NetworksClient client,
        string sessionId,
        Func<NetworkChanges, CancellationToken, Task> apply,
        CancellationToken closed
    )
    {
        using AsyncDuplexStreamingCall<FollowNetworksRequest, NetworkChanges> call = client.Follow(cancellationToken: closed);
        var requests = new Requests(
            call.RequestStream,
            sessionId,
            GetStoppingTasks,
            () => BoundedWait.DelayAsync(ReportInterval, time, closed),
            closed
        );
        Volatile.Write(ref _requests, requests);
        try
        {
            await requests.ReportStoppingTasksAsync();
            while (await call.ResponseStream.MoveNext(closed))
            {
                NetworkChanges message = call.ResponseStream.Current;
                await apply(message, closed);
                await requests.SendAsync(() => new FollowNetworksRequest { Applied = message.Number });
            }
        }
        finally
        {
            Interlocked.CompareExchange(ref _requests, null, requests);
        }
    }

    [LoggerMessage(
        EventId = 990,
        EventName = "NetworksInterrupted",
        Level = LogLevel.Information,
        Message = "The network state stream was interrupted. Reconnecting: {Reason}"
    )]
    private static partial void LogInterrupted(ILogger logger, string reason);

    [LoggerMessage(
        EventId = 991,
        EventName = "NetworksNotSupported",
        Level = LogLevel.Information,
        Message = "The manager does not support streaming network state. DNS names and published ports will not be updated."
    )]
    private static partial void LogNotSupported(ILogger logger);

    /// <summary>Serializes writes to a request stream, which allows only one at a time. Thread-safe.</summary>
    private sealed class Requests(
        IClientStreamWriter<FollowNetworksRequest> stream,
        string sessionId,
        Func<IEnumerable<string>> getStoppingTasks,
        Func<Task> pause,
        CancellationToken closed
    )
    {
        private readonly Lock _gate = new();
        private Task _last = Task.CompletedTask;
        private Task _pause = Task.CompletedTask;

        // The report waiting to be sent.
        private Task _report = Task.CompletedTask;
        private bool _isReportWaiting;

        public Task ReportStoppingTasksAsync()
        {
            lock (_gate)
            {
                if (!_isReportWaiting)
                {
                    _isReportWaiting = true;
                    _report = ReportAsync(_pause);
                }

                return _report;
            }
        }

        public Task SendAsync(Func<FollowNetworksRequest> create)
        {
            lock (_gate)
            {
                _last = SendAfterAsync(_last, create);
                return _last;
            }
        }

        private async Task ReportAsync(Task before)
        {
            await before;
            await SendAsync(CreateReport);
        }

        private FollowNetworksRequest CreateReport()
        {
            lock (_gate)
            {
                // Any task that stops from now on needs a new report.
                _isReportWaiting = false;
                _pause = pause();
            }

            return new FollowNetworksRequest { SessionId = sessionId, StoppingTasks = { getStoppingTasks() } };
        }

        // Create the request just before writing it, so that stale task lists don't pile up on a slow stream.
        private async Task SendAfterAsync(Task before, Func<FollowNetworksRequest> create)
        {
            await before;
            try
            {
                await stream.WriteAsync(create(), closed);
            }
            catch (Exception e) when (e is RpcException or InvalidOperationException or IOException or OperationCanceledException)
            {
                // The stream or session has closed. The next read reports why.
            }
        }
    }
}
