// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.EngineApi;

/// <summary>
/// Log messages for this package. Consumers may depend on the event IDs and names, so add new events rather than changing existing ones.
/// </summary>
internal static partial class EngineApiLog
{
    [LoggerMessage(EventId = 1201, Level = LogLevel.Error, Message = "unhandled exception in request {Method} {Path}")]
    public static partial void RequestFailed(ILogger logger, string method, string path, Exception error);

    [LoggerMessage(EventId = 1205, Level = LogLevel.Warning, Message = "{Reason}")]
    public static partial void SocketNotShared(ILogger logger, string reason);

    [LoggerMessage(EventId = 1210, Level = LogLevel.Warning, Message = "failed to join the cluster through {Manager}: {Reason}")]
    public static partial void JoinFailed(ILogger logger, string manager, string reason);

    [LoggerMessage(
        EventId = 1220,
        Level = LogLevel.Information,
        Message = "Docker Engine {Name} at {Address} joined the cluster (version {Version})"
    )]
    public static partial void EngineReady(ILogger logger, string name, string address, string version);

    [LoggerMessage(
        EventId = 1221,
        Level = LogLevel.Warning,
        Message = "the Docker Engine at {Address} will not receive new containers until it responds: {Reason}"
    )]
    public static partial void EngineGone(ILogger logger, string address, string reason);

    [LoggerMessage(EventId = 1222, Level = LogLevel.Information, Message = "copying image {Image} from {Source} to {Target}")]
    public static partial void CopyImage(ILogger logger, string image, string source, string target);
}
