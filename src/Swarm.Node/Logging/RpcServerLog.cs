// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Hosting;

/// <summary>Log messages for the gRPC listeners. Their event IDs share a block with those of <c>Swarm.Rpc</c>.</summary>
internal static partial class RpcServerLog
{
    [LoggerMessage(EventId = 401, Level = LogLevel.Information, Message = "{Api} is listening on {Address}")]
    public static partial void RemoteListening(ILogger logger, string api, System.Net.IPEndPoint? address);

    [LoggerMessage(EventId = 402, Level = LogLevel.Information, Message = "control socket is {Path}")]
    public static partial void ControlListening(ILogger logger, string path);

    [LoggerMessage(EventId = 403, Level = LogLevel.Warning, Message = "rejected a client certificate ({Subject}): {Problem}")]
    public static partial void CertificateRejected(ILogger logger, string subject, string problem);

    [LoggerMessage(EventId = 405, Level = LogLevel.Debug, Message = "closed a connection on the control socket: {Problem}")]
    public static partial void ConnectionClosed(ILogger logger, string problem);

    [LoggerMessage(
        EventId = 407,
        Level = LogLevel.Debug,
        Message = "closed a connection from {Peer}: too many unauthenticated connections"
    )]
    public static partial void ExcessConnection(ILogger logger, System.Net.EndPoint? peer);
}
