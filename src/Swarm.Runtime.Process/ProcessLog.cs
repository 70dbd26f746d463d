// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Runtime.Process;

/// <summary>Log messages for the process executor. Event IDs and names are a public contract, so existing ones must not change.</summary>
internal static partial class ProcessLog
{
    [LoggerMessage(EventId = 501, Level = LogLevel.Information, Message = "Task {TaskId}: found its running process {Pid} after a restart")]
    public static partial void Adopted(ILogger logger, string taskId, int? pid);

    [LoggerMessage(
        EventId = 502,
        Level = LogLevel.Warning,
        Message = "Task {TaskId}: {Error}. If the task is running, it will keep running until it is stopped. Otherwise, "
            + "it will be prepared again."
    )]
    public static partial void RecoveredTaskNotPrepared(ILogger logger, string taskId, string error);

    [LoggerMessage(EventId = 503, Level = LogLevel.Information, Message = "Task {TaskId}: {Action}")]
    public static partial void OrphanRemoved(ILogger logger, string taskId, string action);

    [LoggerMessage(
        EventId = 504,
        Level = LogLevel.Error,
        Message = "Task {TaskId}: no longer assigned to this node, but could not be stopped: {Error}"
    )]
    public static partial void OrphanNotStopped(ILogger logger, string taskId, string error);

    [LoggerMessage(EventId = 505, Level = LogLevel.Error, Message = "Task {TaskId}: {Error}")]
    public static partial void NotStopped(ILogger logger, string taskId, string error);

    [LoggerMessage(EventId = 506, Level = LogLevel.Warning, Message = "Task {TaskId}: failed to remove cgroup {Cgroup}")]
    public static partial void CgroupNotRemoved(ILogger logger, string taskId, string? cgroup);

    [LoggerMessage(EventId = 507, Level = LogLevel.Warning, Message = "Task {TaskId}: cannot remove its secrets yet: {Error}")]
    public static partial void SecretsNotRemoved(ILogger logger, string taskId, string error);

    [LoggerMessage(EventId = 508, Level = LogLevel.Warning, Message = "Task {TaskId}: failed to read its exit code: {Error}")]
    public static partial void ExitCodeNotRead(ILogger logger, string taskId, string error);

    [LoggerMessage(EventId = 509, Level = LogLevel.Warning, Message = "Task {TaskId}: its output was lost: {Error}")]
    public static partial void OutputLost(ILogger logger, string taskId, string error);

    [LoggerMessage(
        EventId = 510,
        Level = LogLevel.Warning,
        Message = "Task {TaskId}: cannot read its output or its port file{Now}: {Error}"
    )]
    public static partial void OutputNotCollected(ILogger logger, string taskId, string now, string error);

    [LoggerMessage(EventId = 511, Level = LogLevel.Warning, Message = "Task {TaskId}: cannot read its output")]
    public static partial void OutputReadFailed(ILogger logger, string taskId, Exception error);
}
