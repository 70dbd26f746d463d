// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.SignalR;

/// <summary>Backplane log messages. Event IDs and names are part of the public contract.</summary>
internal static partial class BackplaneLog
{
    [LoggerMessage(
        EventId = 1501,
        Level = LogLevel.Warning,
        Message = "no host has confirmed the change of the group '{Group}' for the connection {Connection}. It has ended, its host is cut off, or the broadcast is flooded"
    )]
    public static partial void GroupNotChanged(ILogger logger, string group, string connection);

    [LoggerMessage(EventId = 1502, Level = LogLevel.Warning, Message = "closes the connection {Connection}, because it is 32 MiB behind")]
    public static partial void ClientTooSlow(ILogger logger, string connection);

    [LoggerMessage(EventId = 1503, Level = LogLevel.Warning, Message = "cannot send a message to the connection {Connection}")]
    public static partial void WriteFailed(ILogger logger, string connection, Exception error);
}
