// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Hosting;

/// <summary>Broadcast log messages. Event IDs and names are part of the public contract.</summary>
internal static partial class BroadcastLog
{
    [LoggerMessage(EventId = 56, Level = LogLevel.Warning, Message = "{Problem}")]
    public static partial void BroadcastDegraded(ILogger logger, string problem);

    [LoggerMessage(
        EventId = 57,
        Level = LogLevel.Warning,
        Message = "subscribers may have missed messages of the broadcast, because {Reason}"
    )]
    public static partial void MessagesMissed(ILogger logger, string reason);

    [LoggerMessage(
        EventId = 58,
        Level = LogLevel.Error,
        Message = "a subscriber of the topic '{Topic}' has failed. It gets the next message"
    )]
    public static partial void SubscriberFailed(ILogger logger, string topic, Exception error);

    [LoggerMessage(
        EventId = 59,
        Level = LogLevel.Warning,
        Message = "cannot read a message of the topic '{Topic}' as {Type}, so its subscriber is told of a gap. Use a new topic for a type that "
            + "has changed: {Reason}"
    )]
    public static partial void MessageUnreadable(ILogger logger, string topic, string type, string reason);
}
