// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Agent.Internal;
using Swarm.Agent.Sessions;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;

namespace Swarm.Agent.Statuses;

/// <summary>
/// Sends the batches produced by <see cref="StatusReporterMachine"/> over the current session. Runs only in the agent's mailbox.
/// </summary>
internal sealed partial class StatusReporter
{
    private readonly SwarmAgentOptions _options;
    private readonly StatusReporterMachine _machine;
    private readonly Mailbox _mailbox;
    private readonly ILogger _logger;
    private readonly MonotonicClock _clock;
    private readonly MailboxTimer _retry;
    private SessionConnection? _connection;
    private TaskCompletionSource? _allReported;
    private DateTimeOffset _waitingSince;
    private bool _waitsForRetry;
    private bool _isPosted;

    internal StatusReporter(SwarmAgentOptions options, Mailbox mailbox, ILogger logger)
    {
        _options = options;
        _machine = new StatusReporterMachine(SwarmAgentOptions.MaxStatusesPerReport);
        _mailbox = mailbox;
        _logger = logger;
        _clock = new MonotonicClock(mailbox.Time);
        _retry = new MailboxTimer(mailbox, () => _clock.Now, Retry);
    }

    internal void Set(string taskId, ClusterTaskStatus status)
    {
        _machine.Set(taskId, status);
        ScheduleSend();
    }

    internal void Remove(string taskId) => _machine.Remove(taskId);

    internal void SessionOpened(SessionConnection connection)
    {
        _connection = connection;
        _waitsForRetry = false;
        _retry.Set(null);
        _machine.SessionOpened();
        ScheduleSend();
    }

    internal void SessionLost()
    {
        _connection = null;
        _machine.SessionLost();
        EndWait();
    }

    /// <summary>Waits until all statuses have been reported.</summary>
    /// <returns>
    /// A task that completes early if there is no session or reports are still failing after <see cref="SwarmAgentOptions.RpcTimeout"/>.
    /// </returns>
    internal Task WhenAllReportedAsync()
    {
        if (_connection is null || _machine.IsAllReported)
        {
            return Task.CompletedTask;
        }

        _waitingSince = _clock.Now;
        _allReported ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        return _allReported.Task;
    }

    internal void Stop()
    {
        SessionLost();
        _retry.Stop();
    }

    // Defer to a later mailbox turn so that this turn's statuses are batched together.
    private void ScheduleSend()
    {
        if (!_isPosted)
        {
            _isPosted = true;
            _mailbox.Post(SendNext);
        }
    }

    private void SendNext()
    {
        _isPosted = false;
        if (_connection is { } connection && !_waitsForRetry && _machine.TryTakeBatch() is { } batch)
        {
            _mailbox.Observe(SendAsync(connection, batch));
        }
        else if (_machine.IsAllReported)
        {
            EndWait();
        }
    }

    private void EndWait()
    {
        _allReported?.TrySetResult();
        _allReported = null;
    }

    private void Retry()
    {
        _waitsForRetry = false;
        ScheduleSend();
    }

    private async Task SendAsync(SessionConnection connection, IReadOnlyList<(string TaskId, ClusterTaskStatus Status)> batch)
    {
        var request = new UpdateTaskStatusRequest { SessionId = connection.SessionId };
        foreach ((string taskId, ClusterTaskStatus status) in batch)
        {
            request.Updates.Add(new UpdateTaskStatusRequest.Types.TaskStatusUpdate { TaskId = taskId, Status = status });
        }

        RpcException? error = null;
        try
        {
            DateTime deadline = (_mailbox.Time.GetUtcNow() + SwarmAgentOptions.RpcTimeout).UtcDateTime;
            await connection.Dispatcher.UpdateTaskStatusAsync(request, deadline: deadline, cancellationToken: connection.Closed);
        }
        catch (RpcException e)
        {
            error = e;
        }
        catch (OperationCanceledException)
        {
            // The session was closed. The next session reports all statuses again.
        }

        if (ReferenceEquals(connection, _connection) && !connection.Closed.IsCancellationRequested)
        {
            ProcessResult(connection, error);
        }
    }

    private void ProcessResult(SessionConnection connection, RpcException? error)
    {
        switch (error?.StatusCode)
        {
            case null:
                _machine.BatchAcknowledged();
                break;
            case StatusCode.PermissionDenied:
                if (_machine.BatchRejected() is { } taskId)
                {
                    LogRejected(_logger, taskId, error.Status.Detail);
                }

                break;
            case StatusCode.InvalidArgument or StatusCode.NotFound or StatusCode.Aborted:
                // The manager no longer recognizes the session.
                _machine.BatchFailed();
                connection.ReportFailed(error.Status);
                return;
            default:
                LogFailed(_logger, RpcErrors.ToSwarmException(error).Message);
                _machine.BatchFailed();
                _waitsForRetry = true;
                _retry.Set(_clock.Now + _options.RetryDelay);
                if (_clock.Now - _waitingSince >= SwarmAgentOptions.RpcTimeout)
                {
                    EndWait();
                }

                return;
        }

        ScheduleSend();
    }

    [LoggerMessage(
        EventId = 109,
        EventName = "StatusRejected",
        Level = LogLevel.Warning,
        Message = "The manager rejected the status of task {TaskId}: {Reason}"
    )]
    private static partial void LogRejected(ILogger logger, string taskId, string reason);

    [LoggerMessage(
        EventId = 110,
        EventName = "StatusesNotSent",
        Level = LogLevel.Information,
        Message = "Failed to report task statuses to the manager and will retry: {Reason}"
    )]
    private static partial void LogFailed(ILogger logger, string reason);
}
