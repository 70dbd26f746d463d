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
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Logs;

/// <summary>
/// Performs I/O for <see cref="LogsMachine"/> by reading task output and sending it to the manager. Lines are read and batched in the
/// executor's mailbox. Everything else runs in the agent's mailbox.
/// </summary>
internal sealed partial class LogPublisher(SwarmAgentOptions options, LogsMachine machine, TaskSet tasks, Mailbox mailbox, ILogger logger)
{
    private readonly SortedDictionary<string, Publication> _publications = new(StringComparer.Ordinal);

    // All of a task's followers share one budget.
    private readonly Dictionary<string, OutputBudget> _budgets = new(StringComparer.Ordinal);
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

    internal void TaskRemoved(string taskId)
    {
        machine.TaskRemoved(taskId);
        _budgets.Remove(taskId);
    }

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
                LogSubscriptionOptions selection = tasks.HasFinished(read.TaskId) ? read.Options.WithFollow(false) : read.Options;
                DateTimeOffset? followedSince = selection.Follow ? mailbox.Time.GetUtcNow() : null;
                bool allowsBlocks = read.SubscriptionId.EndsWith(LogBlocks.IdSuffix, StringComparison.Ordinal);
                using var guard = new CancellationGuard(e => LogReadFailed(logger, read.TaskId, e.Message), publication.End);
                await executorMailbox!.RunAsync(() =>
                    ReadBatchesAsync(
                        source.ReadLogsAsync(selection, guard.Token),
                        () => new LogBatch(task, options, allowsBlocks),
                        batch => mailbox.RunAsync(() => PublishAsync(read.SubscriptionId, task, batch, followedSince, publication)),
                        guard.Token
                    )
                );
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

    // A batch is published as soon as no more lines are ready, so batching adds no latency.
    private static async Task ReadBatchesAsync(
        IAsyncEnumerable<TaskLogLine> source,
        Func<LogBatch> createBatch,
        Func<LogBatch, Task> publish,
        CancellationToken cancellationToken
    )
    {
        LogBatch batch = createBatch();
        await using IAsyncEnumerator<TaskLogLine> lines = source.GetAsyncEnumerator(cancellationToken);
        try
        {
            while (true)
            {
                cancellationToken.ThrowIfCancellationRequested();
                ValueTask<bool> next = lines.MoveNextAsync();
                if (!next.IsCompleted || batch.IsFull)
                {
                    await FlushAsync();
                }

                if (!await next)
                {
                    break;
                }

                batch.Add(lines.Current);
            }
        }
        finally
        {
            await FlushAsync();
        }

        async Task FlushAsync()
        {
            if (!batch.IsEmpty)
            {
                await publish(batch);
                batch = createBatch();

                // Other tasks share this mailbox, and the await above may have completed synchronously.
                await Task.Yield();
            }
        }
    }

    // Does not throw when canceled, because the caller cannot dispose its enumerator while a read is pending.
    private async Task PublishAsync(
        string subscriptionId,
        ClusterTask task,
        LogBatch batch,
        DateTimeOffset? followedSince,
        Publication publication
    )
    {
        Execute(machine.Lines(subscriptionId, batch.Complete(), out bool isFull));
        if (isFull)
        {
            await publication.WaitForSpaceAsync();
        }

        // Stored output is finite, so only new output is paced. Docker gives all of an endless line the timestamp of its start.
        bool isStored = followedSince is null || (batch.LastTimestamp < followedSince && batch.HasLineBreak);
        if (isStored || tasks.HasFinished(task.Id) || OutputBudget.GetCpuLimit(task) is not { } cpus)
        {
            return;
        }

        if (!_budgets.TryGetValue(task.Id, out OutputBudget? budget))
        {
            budget = new OutputBudget(cpus, mailbox.Time);
            _budgets.Add(task.Id, budget);
        }

        budget.Charge(batch.Microseconds);
        try
        {
            await Task.Delay(budget.GetDelay(), mailbox.Time, publication.End);
        }
        catch (OperationCanceledException)
        {
            // The subscription is closed.
        }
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
