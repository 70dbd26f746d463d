// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Agent.Networking;

/// <summary>Log messages for the Docker plugin.</summary>
internal static partial class DockerPluginLog
{
    [LoggerMessage(
        EventId = 950,
        Level = LogLevel.Information,
        Message = "Containers of a Docker Engine on this machine can join the networks of the cluster. The engine uses the plugin {Socket}."
    )]
    public static partial void PluginStarted(ILogger logger, string socket);

    [LoggerMessage(EventId = 951, Level = LogLevel.Warning, Message = "{Reason}")]
    public static partial void PluginNotStarted(ILogger logger, string reason);

    [LoggerMessage(
        EventId = 952,
        Level = LogLevel.Warning,
        Message = "Cannot read {File}: {Reason}. Running containers lose their connections to networks of the cluster. Start them again."
    )]
    public static partial void StateNotRead(ILogger logger, string file, string reason);

    [LoggerMessage(
        EventId = 953,
        Level = LogLevel.Warning,
        Message = "Cannot write {File}: {Reason}. If this program restarts now, new containers lose their connections to networks."
    )]
    public static partial void StateNotWritten(ILogger logger, string file, string reason);

    [LoggerMessage(
        EventId = 954,
        Level = LogLevel.Warning,
        Message = "Cannot return the addresses of the removed container with task {TaskId} to the managers: {Reason}. The node tries again."
    )]
    public static partial void AddressNotReturned(ILogger logger, string taskId, string reason);

    [LoggerMessage(EventId = 955, Level = LogLevel.Warning, Message = "The request {Method} of the Docker Engine failed: {Reason}")]
    public static partial void RequestFailed(ILogger logger, string method, string reason);

    [LoggerMessage(
        EventId = 956,
        Level = LogLevel.Warning,
        Message = "Cannot write to {Folder}: {Reason}. A Docker Engine that starts before this node waits 15 s for each container."
    )]
    public static partial void AbsenceNotDescribed(ILogger logger, string folder, string reason);
}
