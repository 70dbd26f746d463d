// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Agent.Sessions;
using Swarm.Agent.Tasks;
using Swarm.Agent.Volumes;
using Swarm.Api;

namespace Swarm.Agent.Assignments;

/// <summary>
/// Reads the assignment stream and applies the changes produced by <see cref="AssignmentsMachine"/>. Runs only in the agent's mailbox.
/// </summary>
/// <param name="machine">The state machine.</param>
/// <param name="dependencies">Receives secrets and configs.</param>
/// <param name="volumes">Receives cluster volumes.</param>
/// <param name="tasks">Receives tasks.</param>
/// <param name="prepare">Waits until the executors and networks are ready for a message's tasks.</param>
/// <param name="logger">The logger.</param>
internal sealed partial class AssignmentFollower(
    AssignmentsMachine machine,
    NodeDependencies dependencies,
    NodeVolumes volumes,
    TaskSet tasks,
    Func<AssignmentsMessage, Task> prepare,
    ILogger logger
)
{
    private const string NoCompleteSet = "the first assignments message is not a complete set";

    private static readonly TimeSpan RefreshTimeout = TimeSpan.FromSeconds(2);

    private Action? _closeStream;
    private CancellationToken _sessionClosed;
    private TaskCompletionSource? _refresh;

    /// <summary>Reads the assignment stream until it closes, reopening it after a missed message.</summary>
    /// <returns>Always false, because the session closes with the stream.</returns>
    internal async Task<bool> FollowAsync(SessionConnection connection)
    {
        while (true)
        {
            TaskCompletionSource? refresh = _refresh;
            try
            {
                if (!await ReadStreamAsync(connection, refresh) && refresh == _refresh)
                {
                    return false;
                }
            }
            catch (Exception) when (refresh != _refresh && !connection.Closed.IsCancellationRequested)
            {
                // RefreshAsync closed the stream.
            }
        }
    }

    /// <summary>Reopens the stream, and waits briefly for its complete set, which includes changes still being batched.</summary>
    internal async Task RefreshAsync(TimeProvider time)
    {
        if (_closeStream is null || _sessionClosed.IsCancellationRequested)
        {
            return;
        }

        var refresh = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using ITimer timer = time.CreateTimer(_ => refresh.TrySetResult(), null, RefreshTimeout, Timeout.InfiniteTimeSpan);
        _refresh = refresh;
        _closeStream();
        await refresh.Task;
    }

    // Returns true if a message was missed and the stream should be reopened. A gap in the first message throws, because reopening would
    // not help.
    private async Task<bool> ReadStreamAsync(SessionConnection connection, TaskCompletionSource? refresh)
    {
        machine.BeginStream();
        bool isFirst = true;
        using AsyncServerStreamingCall<AssignmentsMessage> call = connection.Dispatcher.Assignments(
            new AssignmentsRequest { SessionId = connection.SessionId },
            cancellationToken: connection.Closed
        );
        _closeStream = call.Dispose;
        _sessionClosed = connection.Closed;
        while (await call.ResponseStream.MoveNext(connection.Closed))
        {
            AssignmentsMessage message = call.ResponseStream.Current;
            await prepare(message);
            connection.Closed.ThrowIfCancellationRequested();
            foreach (AssignmentOutput output in machine.Step(message))
            {
                if (output is AssignmentOutput.Gap gap)
                {
                    LogGap(logger, gap.Expected, gap.Actual);
                    return isFirst ? throw new RpcException(new Status(StatusCode.Aborted, NoCompleteSet)) : true;
                }

                Apply(output, isIncremental: message.Type != AssignmentsMessage.Types.Type.Complete);
            }

            if (message.Type == AssignmentsMessage.Types.Type.Complete)
            {
                tasks.DependenciesReceived();
                refresh?.TrySetResult();
            }

            isFirst = false;
        }

        return false;
    }

    private void Apply(AssignmentOutput output, bool isIncremental)
    {
        switch (output)
        {
            case AssignmentOutput.SecretUpdated put:
                dependencies.Put(put.Secret);
                break;
            case AssignmentOutput.ConfigUpdated put:
                dependencies.Put(put.Config);
                break;
            case AssignmentOutput.TaskUpdated put:
                tasks.Put(put.Task);
                break;
            case AssignmentOutput.TaskRemoved gone:
                tasks.Unassign(gone.Id, isExplicit: isIncremental);
                break;
            case AssignmentOutput.SecretRemoved gone:
                dependencies.RemoveSecret(gone.Id);
                break;
            case AssignmentOutput.ConfigRemoved gone:
                dependencies.RemoveConfig(gone.Id);
                break;
            case AssignmentOutput.VolumeUpdated put:
                volumes.Put(put.Volume);
                break;
            case AssignmentOutput.VolumeRemoved gone:
                volumes.Remove(gone.Volume, gone.IsAwaited);
                break;
            default:
                break;
        }
    }

    [LoggerMessage(
        EventId = 101,
        EventName = "AssignmentsGap",
        Level = LogLevel.Warning,
        Message = "Gap in the assignment stream: the next message applies to '{Got}', expected '{Expected}'. Reopening the stream."
    )]
    private static partial void LogGap(ILogger logger, string expected, string got);
}
