// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Microsoft.Extensions.Logging;

namespace Swarm.Rpc.Internal;

/// <summary>
/// The log messages of this package. Other programs can depend on the ids and names of these events. Add new events, but do not change
/// existing ones.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static partial class RpcLog
{
    /// <summary>Logs the address of an API.</summary>
    [LoggerMessage(EventId = 401, Level = LogLevel.Information, Message = "{Api} listens on {Address}")]
    public static partial void RemoteListens(ILogger logger, string api, System.Net.IPEndPoint? address);

    /// <summary>Logs the path of the control socket.</summary>
    [LoggerMessage(EventId = 402, Level = LogLevel.Information, Message = "control socket is {Path}")]
    public static partial void ControlListens(ILogger logger, string path);

    /// <summary>Logs why the certificate of a caller was rejected.</summary>
    [LoggerMessage(EventId = 403, Level = LogLevel.Warning, Message = "rejected a client certificate ({Subject}): {Problem}")]
    public static partial void CertificateRejected(ILogger logger, string subject, string problem);

    [LoggerMessage(EventId = 404, Level = LogLevel.Error, Message = "{Method} failed")]
    internal static partial void CallFailed(ILogger logger, string method, Exception error);

    /// <summary>Logs why a connection has ended.</summary>
    [LoggerMessage(EventId = 405, Level = LogLevel.Debug, Message = "closed a connection on the control socket: {Problem}")]
    public static partial void ConnectionEnded(ILogger logger, string problem);

    [LoggerMessage(EventId = 406, Level = LogLevel.Information, Message = "cannot {Step} {Address}: {Problem}")]
    internal static partial void EnrolStepFailed(ILogger logger, string step, string address, string problem);

    /// <summary>Logs that a connection exceeded the limit.</summary>
    [LoggerMessage(
        EventId = 407,
        Level = LogLevel.Debug,
        Message = "closed a connection of {Peer}: too many connections without a certificate"
    )]
    public static partial void ExcessConnection(ILogger logger, System.Net.EndPoint? peer);
}
