// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Rpc;

/// <summary>
/// The log messages of this package. Other programs can depend on the ids and names of these events. Add new events, but do not change
/// existing ones.
/// </summary>
internal static partial class RpcLog
{
    [LoggerMessage(EventId = 401, Level = LogLevel.Information, Message = "{Api} listens on {Address}")]
    public static partial void RemoteListens(ILogger logger, string api, System.Net.IPEndPoint? address);

    [LoggerMessage(EventId = 402, Level = LogLevel.Information, Message = "control socket is {Path}")]
    public static partial void ControlListens(ILogger logger, string path);

    [LoggerMessage(EventId = 403, Level = LogLevel.Warning, Message = "rejected a client certificate ({Subject}): {Problem}")]
    public static partial void CertificateRejected(ILogger logger, string subject, string problem);

    [LoggerMessage(EventId = 404, Level = LogLevel.Error, Message = "{Method} failed")]
    public static partial void CallFailed(ILogger logger, string method, Exception error);

    [LoggerMessage(EventId = 405, Level = LogLevel.Debug, Message = "closed a connection on the control socket: {Problem}")]
    public static partial void ConnectionEnded(ILogger logger, string problem);

    [LoggerMessage(EventId = 406, Level = LogLevel.Information, Message = "cannot {Step} {Address}: {Problem}")]
    public static partial void EnrolStepFailed(ILogger logger, string step, string address, string problem);

    [LoggerMessage(
        EventId = 407,
        Level = LogLevel.Debug,
        Message = "closed a connection of {Peer}: too many connections without a certificate"
    )]
    public static partial void ExcessConnection(ILogger logger, System.Net.EndPoint? peer);
}
