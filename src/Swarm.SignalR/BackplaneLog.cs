// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.SignalR;

/// <summary>Backplane log messages. Event IDs and names are part of the public contract.</summary>
internal static partial class BackplaneLog
{
    [LoggerMessage(
        EventId = 1501,
        Level = LogLevel.Warning,
        Message = "no host acknowledged the change to group '{Group}' for connection {Connection}. "
            + "The connection has closed, its host is unreachable, or broadcast is overloaded"
    )]
    public static partial void GroupNotChanged(ILogger logger, string group, string connection);

    [LoggerMessage(EventId = 1502, Level = LogLevel.Warning, Message = "closing connection {Connection} because it is 32 MiB behind")]
    public static partial void ClientTooSlow(ILogger logger, string connection);

    [LoggerMessage(EventId = 1503, Level = LogLevel.Warning, Message = "failed to send a message to connection {Connection}")]
    public static partial void WriteFailed(ILogger logger, string connection, Exception error);
}
