// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Tasks;

/// <summary>Log messages for individual tasks. Event IDs and names are a public contract, so do not change existing ones.</summary>
internal static partial class TaskRunnerLog
{
    [LoggerMessage(
        EventId = 111,
        EventName = "OperationCompleted",
        Level = LogLevel.Debug,
        Message = "Task {TaskId}: {Operation} ended: {Outcome} {Error}"
    )]
    public static partial void Ended(ILogger logger, string taskId, TaskOperation operation, TaskOutcomeKind outcome, string error);

    [LoggerMessage(
        EventId = 112,
        EventName = "TaskUpdateFailed",
        Level = LogLevel.Warning,
        Message = "Failed to apply the updated definition of task {TaskId}: {Reason}"
    )]
    public static partial void UpdateFailed(ILogger logger, string taskId, string reason);

    [LoggerMessage(
        EventId = 113,
        EventName = "NotRemoved",
        Level = LogLevel.Warning,
        Message = "Cannot remove task {TaskId} yet: {Reason}"
    )]
    public static partial void RemoveFailed(ILogger logger, string taskId, string reason);

    [LoggerMessage(
        EventId = 114,
        EventName = "RuntimeStatusNotRead",
        Level = LogLevel.Warning,
        Message = "Failed to read the port and process status of task {TaskId}: {Reason}"
    )]
    public static partial void StatusReadFailed(ILogger logger, string taskId, string reason);

    [LoggerMessage(EventId = 117, EventName = "NotStopped", Level = LogLevel.Warning, Message = "Failed to stop task {TaskId}: {Reason}")]
    public static partial void NotStopped(ILogger logger, string taskId, string reason);

    [LoggerMessage(
        EventId = 119,
        EventName = "NotDrained",
        Level = LogLevel.Warning,
        Message = "Stopping task {TaskId} even though other nodes may still send connections to it: {Reason}"
    )]
    public static partial void DrainFailed(ILogger logger, string taskId, string reason);

    [LoggerMessage(
        EventId = 120,
        EventName = "NotReleased",
        Level = LogLevel.Warning,
        Message = "Cannot remove the network attachments of task {TaskId} yet: {Reason}"
    )]
    public static partial void ReleaseFailed(ILogger logger, string taskId, string reason);

    [LoggerMessage(
        EventId = 126,
        EventName = "TaskDataFailed",
        Level = LogLevel.Warning,
        Message = "Task data storage failed, so captured output may be truncated: {Reason}"
    )]
    public static partial void BlobsFailed(ILogger logger, string reason);
}
