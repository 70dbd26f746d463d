// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Microsoft.Extensions.Logging;

namespace Swarm.Rpc.Internal;

/// <summary>
/// Log messages for this package. Consumers may depend on the event IDs and names, so add new events rather than changing existing ones.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static partial class RpcLog
{
    /// <summary>Logs the address that an API is listening on.</summary>
    [LoggerMessage(EventId = 401, Level = LogLevel.Information, Message = "{Api} is listening on {Address}")]
    public static partial void RemoteListening(ILogger logger, string api, System.Net.IPEndPoint? address);

    /// <summary>Logs the control socket path.</summary>
    [LoggerMessage(EventId = 402, Level = LogLevel.Information, Message = "control socket is {Path}")]
    public static partial void ControlListening(ILogger logger, string path);

    /// <summary>Logs why a caller's certificate was rejected.</summary>
    [LoggerMessage(EventId = 403, Level = LogLevel.Warning, Message = "rejected a client certificate ({Subject}): {Problem}")]
    public static partial void CertificateRejected(ILogger logger, string subject, string problem);

    [LoggerMessage(EventId = 404, Level = LogLevel.Error, Message = "{Method} failed")]
    internal static partial void CallFailed(ILogger logger, string method, Exception error);

    /// <summary>Logs why a control socket connection was closed.</summary>
    [LoggerMessage(EventId = 405, Level = LogLevel.Debug, Message = "closed a connection on the control socket: {Problem}")]
    public static partial void ConnectionClosed(ILogger logger, string problem);

    [LoggerMessage(EventId = 406, Level = LogLevel.Information, Message = "cannot {Step} {Address}: {Problem}")]
    internal static partial void EnrollStepFailed(ILogger logger, string step, string address, string problem);

    /// <summary>Logs that a connection exceeded the limit.</summary>
    [LoggerMessage(
        EventId = 407,
        Level = LogLevel.Debug,
        Message = "closed a connection from {Peer}: too many unauthenticated connections"
    )]
    public static partial void ExcessConnection(ILogger logger, System.Net.EndPoint? peer);
}
