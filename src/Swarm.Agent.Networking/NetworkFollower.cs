// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Agent.Internal;
using Swarm.Api.Ext;

namespace Swarm.Agent.Networking;

/// <summary>
/// Reads the content of a node's networks from a manager: tasks, services and other nodes. Opens the stream again after each error.
/// Thread-safe.
/// </summary>
/// <param name="time">The clock for <paramref name="retryDelay"/>.</param>
/// <param name="retryDelay">
/// The delay before the stream is opened again. Must be greater than zero. It doubles with each failure, up to 16 times this value.
/// </param>
/// <param name="logger">Receives errors. Default: no logs.</param>
internal sealed partial class NetworkFollower(TimeProvider time, TimeSpan retryDelay, ILogger? logger = null)
{
    // Each report contains all tasks that stop. So if many tasks stop at the same time, they must share a few reports.
    private static readonly TimeSpan ReportInterval = TimeSpan.FromMilliseconds(50);

    private const int MaxRetryFactor = 16;
    private readonly ILogger _logger = logger ?? NullLogger.Instance;
    private Requests? _requests;

    /// <summary>Gets the ids of all tasks that this node stops now. Each new stream reports them to the manager.</summary>
    /// <value>Default: returns no tasks.</value>
    public Func<IEnumerable<string>> GetStoppingTasks { get; init; } = static () => [];

    /// <summary>
    /// Reports the tasks that this node stops, so that no node sends new connections to them. Call it after <see cref="GetStoppingTasks"/> has
    /// changed. Errors are ignored, because the next stream reports the tasks again. Calls within 50 ms share one report.
    /// </summary>
    /// <returns>Completes when the report is sent. Completes immediately if there is no stream.</returns>
    public Task ReportStoppingTasksAsync() => Volatile.Read(ref _requests)?.ReportStoppingTasksAsync() ?? Task.CompletedTask;

    /// <summary>Reads the stream until the session ends. Errors do not end this method.</summary>
    /// <remarks>
    /// Each new stream starts with the number 1 and sends the complete state again. Keep the previous state until
    /// <see cref="NetworkChanges.IsComplete"/> is true for the first time in a stream. Then remove everything that the stream did not
    /// contain.
    /// </remarks>
    /// <param name="manager">Calls the manager.</param>
    /// <param name="sessionId">The id of the node's session with the manager.</param>
    /// <param name="apply">
    /// Applies a message. Called for one message at a time, in order. When it has completed, the manager receives an acknowledgement.
    /// Then the manager expects that this node uses the change, for example that it sends no new connections to a task that drains. If it
    /// throws, the error is logged and a new stream starts.
    /// </param>
    /// <param name="closed">Cancelled when the session ends.</param>
    /// <returns>Completes when <paramref name="closed"/> is cancelled, or if the manager does not support this stream.</returns>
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
                    LogInterrupted(_logger, ErrorText.Of(e));
                }
            }

            await LimitedWait.DelayAsync(delay.Next(error), time, closed);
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
            () => LimitedWait.DelayAsync(ReportInterval, time, closed),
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
        Message = "The stream with the content of the networks ended. The node opens it again: {Reason}"
    )]
    private static partial void LogInterrupted(ILogger logger, string reason);

    [LoggerMessage(
        EventId = 991,
        EventName = "NetworksNotSupported",
        Level = LogLevel.Information,
        Message = "The manager does not send the content of networks. Names and published ports stay as they are."
    )]
    private static partial void LogNotSupported(ILogger logger);

    /// <summary>The requests of one stream, which accepts only one request at a time. Thread-safe.</summary>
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

        // The report that waits until it can be sent.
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
                // A task that stops after this moment needs another report.
                _isReportWaiting = false;
                _pause = pause();
            }

            return new FollowNetworksRequest { SessionId = sessionId, StoppingTasks = { getStoppingTasks() } };
        }

        // The request is created when the stream is ready for it. So a slow stream does not collect requests with old lists of tasks.
        private async Task SendAfterAsync(Task before, Func<FollowNetworksRequest> create)
        {
            await before;
            try
            {
                await stream.WriteAsync(create(), closed);
            }
            catch (Exception e) when (e is RpcException or InvalidOperationException or IOException or OperationCanceledException)
            {
                // The manager has ended the stream, or the session has ended. The next read returns the reason.
            }
        }
    }
}
