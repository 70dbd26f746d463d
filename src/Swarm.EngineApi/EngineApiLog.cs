// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.EngineApi;

/// <summary>
/// Log messages for this package. Consumers may depend on the event IDs and names, so add new events rather than changing existing ones.
/// </summary>
internal static partial class EngineApiLog
{
    [LoggerMessage(
        EventId = 1201,
        Level = LogLevel.Error,
        Message = "the request {Method} {Path} failed because of a defect in this software"
    )]
    public static partial void RequestFailed(ILogger logger, string method, string path, Exception error);

    [LoggerMessage(EventId = 1210, Level = LogLevel.Warning, Message = "the node did not join the cluster of {Manager}: {Reason}")]
    public static partial void JoinFailed(ILogger logger, string manager, string reason);

    [LoggerMessage(
        EventId = 1220,
        Level = LogLevel.Information,
        Message = "the Docker Engine {Name} at {Address} is part of the cluster (version {Version})"
    )]
    public static partial void EngineReady(ILogger logger, string name, string address, string version);

    [LoggerMessage(
        EventId = 1221,
        Level = LogLevel.Warning,
        Message = "the Docker Engine at {Address} gets no new containers until it responds: {Reason}"
    )]
    public static partial void EngineGone(ILogger logger, string address, string reason);

    [LoggerMessage(EventId = 1222, Level = LogLevel.Information, Message = "copying the image {Image} from {Source} to {Target}")]
    public static partial void CopyImage(ILogger logger, string image, string source, string target);
}
