// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Agent.Networking;

/// <summary>Log messages for the Docker plugin.</summary>
internal static partial class DockerPluginLog
{
    [LoggerMessage(
        EventId = 950,
        Level = LogLevel.Information,
        Message = "Docker containers on this machine can join cluster networks through the plugin at {Socket}."
    )]
    public static partial void PluginStarted(ILogger logger, string socket);

    [LoggerMessage(EventId = 951, Level = LogLevel.Warning, Message = "{Reason}")]
    public static partial void PluginNotStarted(ILogger logger, string reason);

    [LoggerMessage(
        EventId = 952,
        Level = LogLevel.Warning,
        Message = "Cannot read {File}: {Reason}. Running containers will be disconnected from cluster networks. Restart them."
    )]
    public static partial void StateNotRead(ILogger logger, string file, string reason);

    [LoggerMessage(
        EventId = 953,
        Level = LogLevel.Warning,
        Message = "Cannot write {File}: {Reason}. If this process restarts now, new containers will be disconnected from their networks."
    )]
    public static partial void StateNotWritten(ILogger logger, string file, string reason);

    [LoggerMessage(
        EventId = 954,
        Level = LogLevel.Warning,
        Message = "Failed to release the addresses of a removed container (task {TaskId}): {Reason}. The node will retry."
    )]
    public static partial void AddressNotReleased(ILogger logger, string taskId, string reason);

    [LoggerMessage(EventId = 955, Level = LogLevel.Warning, Message = "Docker Engine request {Method} failed: {Reason}")]
    public static partial void RequestFailed(ILogger logger, string method, string reason);

    [LoggerMessage(
        EventId = 956,
        Level = LogLevel.Warning,
        Message = "Cannot write to {Folder}: {Reason}. A Docker Engine that starts before this node will wait 15 s for each container."
    )]
    public static partial void PluginSpecNotWritten(ILogger logger, string folder, string reason);
}
