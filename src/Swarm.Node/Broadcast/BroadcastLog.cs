// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Hosting;

/// <summary>Broadcast log messages. Event IDs and names are part of the public contract.</summary>
internal static partial class BroadcastLog
{
    [LoggerMessage(EventId = 56, Message = "{Problem}")]
    public static partial void BroadcastDegraded(ILogger logger, LogLevel level, string problem);

    [LoggerMessage(EventId = 57, Level = LogLevel.Warning, Message = "subscribers may have missed broadcast messages because {Reason}")]
    public static partial void MessagesMissed(ILogger logger, string reason);

    [LoggerMessage(
        EventId = 58,
        Level = LogLevel.Error,
        Message = "a subscriber to topic '{Topic}' threw an exception. Delivery continues with the next message"
    )]
    public static partial void SubscriberFailed(ILogger logger, string topic, Exception error);

    [LoggerMessage(
        EventId = 59,
        Level = LogLevel.Warning,
        Message = "failed to deserialize a message on topic '{Topic}' as {Type}, so the subscriber is notified of a gap. "
            + "Use a new topic when the message type changes: {Reason}"
    )]
    public static partial void MessageUnreadable(ILogger logger, string topic, string type, string reason);
}
