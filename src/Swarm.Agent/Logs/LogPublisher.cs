// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Agent.Internal;
using Swarm.Agent.Sessions;
using Swarm.Agent.Tasks;
using Swarm.Agent.Threading;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Runtime;

namespace Swarm.Agent.Logs;

/// <summary>
/// Performs I/O for <see cref="LogsMachine"/> by reading task output and sending it to the manager. Runs only in the agent's mailbox.
/// </summary>
internal sealed partial class LogPublisher(LogsMachine machine, TaskSet tasks, Mailbox mailbox, ILogger logger)
{
    private readonly SortedDictionary<string, Publication> _publications = new(StringComparer.Ordinal);
    private SessionConnection? _connection;

    /// <summary>Reads the log subscription stream until it closes.</summary>
    internal async Task<bool> FollowAsync(SessionConnection connection)
    {
        _connection = connection;
        using AsyncServerStreamingCall<SubscriptionMessage> call = connection.LogBroker.ListenSubscriptions(
            new ListenSubscriptionsRequest(),
            cancellationToken: connection.Closed
        );
        while (await call.ResponseStream.MoveNext(connection.Closed))
        {
            Execute(machine.Subscribed(call.ResponseStream.Current, tasks.Assigned));
        }

        return false;
    }

    internal void TaskAdded(ClusterTask task) => Execute(machine.TaskAdded(task));

    internal void TaskRemoved(string taskId) => machine.TaskRemoved(taskId);

    internal void StatusSaved(string taskId, ClusterTaskStatus status)
    {
        if (status.State == TaskState.Rejected)
        {
            Execute(machine.TaskRejected(taskId));
        }
    }

    internal void SessionLost()
    {
        Execute(machine.SessionLost());
        _connection = null;
    }

    private void Execute(IReadOnlyList<LogsOutput> outputs)
    {
        foreach (LogsOutput output in outputs)
        {
            switch (output)
            {
                case LogsOutput.Open open when _connection is { } connection:
                    _publications[open.SubscriptionId] = new Publication(connection);
                    break;
                case LogsOutput.Read read when _publications.TryGetValue(read.SubscriptionId, out Publication? publication):
                    mailbox.Post(() => ReadAsync(read, publication));
                    break;
                case LogsOutput.Send send when _publications.TryGetValue(send.SubscriptionId, out Publication? publication):
                    mailbox.Post(() => SendAsync(send, publication));
                    break;
                case LogsOutput.Resume resume when _publications.TryGetValue(resume.SubscriptionId, out Publication? publication):
                    publication.Resume();
                    break;
                case LogsOutput.Close close when _publications.Remove(close.SubscriptionId, out Publication? publication):
                    mailbox.Post(() => CloseAsync(close, publication));
                    break;
                default:
                    break;
            }
        }
    }

    private async Task ReadAsync(LogsOutput.Read read, Publication publication)
    {
        string? error = null;
        try
        {
            // At startup, the task has no controller until the executor has cleaned up after old tasks.
            await tasks.WhenControllerDecidedAsync(read.TaskId).WaitAsync(publication.End);
            ClusterTask? task = tasks.Assigned.FirstOrDefault(task => task.Id == read.TaskId);
            if (task is not null && tasks.LogSource(read.TaskId, out Mailbox? executorMailbox) is { } source)
            {
                // A finished task produces no more output, and following one that never ran could block forever.
                LogSubscriptionOptions options = tasks.HasFinished(read.TaskId) ? read.Options.WithFollow(false) : read.Options;
                using var guard = new CancellationGuard(e => LogReadFailed(logger, read.TaskId, e.Message), publication.End);
                await executorMailbox!.RunAsync(async () =>
                {
                    await foreach (TaskLogLine line in source.ReadLogsAsync(options, guard.Token).WithCancellation(guard.Token))
                    {
                        await mailbox.RunAsync(() => AddLineAsync(read.SubscriptionId, task, line, publication));
                        publication.End.ThrowIfCancellationRequested();
                    }
                });
            }
        }
        catch (OperationCanceledException)
        {
            return;
        }
        catch (Exception e)
        {
            // An executor failure must not affect the output of other tasks.
            LogReadFailed(logger, read.TaskId, e.Message);
            error = e.Message;
        }

        if (!publication.End.IsCancellationRequested)
        {
            Execute(machine.ReaderCompleted(read.SubscriptionId, read.TaskId, error));
        }
    }

    private Task AddLineAsync(string subscriptionId, ClusterTask task, in TaskLogLine line, Publication publication)
    {
        Execute(machine.Line(subscriptionId, task, line, out bool isFull));
        return isFull ? publication.WaitForSpaceAsync() : Task.CompletedTask;
    }

    private async Task SendAsync(LogsOutput.Send send, Publication publication)
    {
        try
        {
            await publication.Call.RequestStream.WriteAsync(send.Message, publication.End);
        }
        catch (Exception e) when (e is RpcException or OperationCanceledException or InvalidOperationException or IOException)
        {
            if (!publication.End.IsCancellationRequested)
            {
                LogSendFailed(logger, send.SubscriptionId, ErrorText.Of(e));
                Execute(machine.Failed(send.SubscriptionId));
            }

            return;
        }

        if (!publication.End.IsCancellationRequested)
        {
            Execute(machine.Sent(send.SubscriptionId));
        }
    }

    private async Task CloseAsync(LogsOutput.Close close, Publication publication)
    {
        try
        {
            if (!close.Immediately)
            {
                await publication.Call.RequestStream.CompleteAsync();
                await publication.Call.ResponseAsync;
            }
        }
        catch (Exception e) when (e is RpcException or OperationCanceledException or InvalidOperationException or IOException)
        {
            LogSendFailed(logger, close.SubscriptionId, ErrorText.Of(e));
        }

        publication.Cancel();
        publication.Resume();
    }

    [LoggerMessage(
        EventId = 102,
        EventName = "OutputNotRead",
        Level = LogLevel.Warning,
        Message = "Failed to read the output of task {TaskId}: {Reason}"
    )]
    private static partial void LogReadFailed(ILogger logger, string taskId, string reason);

    [LoggerMessage(
        EventId = 103,
        EventName = "SubscriptionClosed",
        Level = LogLevel.Information,
        Message = "Log subscription {SubscriptionId} closed prematurely: {Reason}"
    )]
    private static partial void LogSendFailed(ILogger logger, string subscriptionId, string reason);

    // A subscription's outgoing stream and the readers waiting for buffer space.
    private sealed class Publication
    {
        private readonly CancellationTokenSource _end;
        private TaskCompletionSource? _space;

        internal Publication(SessionConnection connection)
        {
            _end = CancellationTokenSource.CreateLinkedTokenSource(connection.Closed);
            End = _end.Token;
            Call = connection.LogBroker.PublishLogs(cancellationToken: End);
        }

        internal AsyncClientStreamingCall<PublishLogsMessage, PublishLogsResponse> Call { get; }

        internal CancellationToken End { get; }

        internal Task WaitForSpaceAsync() => (_space ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

        internal void Resume()
        {
            _space?.SetResult();
            _space = null;
        }

        internal void Cancel()
        {
            _end.Cancel();
            Call.Dispose();

            // Dispose the linked source so that the session token does not keep every subscription alive.
            _end.Dispose();
        }
    }
}
