// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Gateway;

/// <summary>The package's log messages. External tools may depend on the event IDs and names, so don't change existing events.</summary>
internal static partial class GatewayLog
{
    [LoggerMessage(EventId = 1101, Level = LogLevel.Warning, Message = "{Problem}")]
    public static partial void ServiceNotPublished(ILogger logger, string problem);

    [LoggerMessage(
        EventId = 1102,
        Level = LogLevel.Error,
        Message = "failed to update the published services; keeping the current routes: {Reason}"
    )]
    public static partial void ServicesNotUpdated(ILogger logger, string reason);

    [LoggerMessage(EventId = 1103, Level = LogLevel.Debug, Message = "published {Services} services with {Endpoints} endpoints")]
    public static partial void ServicesUpdated(ILogger logger, int services, int endpoints);

    [LoggerMessage(
        EventId = 1104,
        Level = LogLevel.Warning,
        Message = "the gateway failed to fetch certificates; keeping the current ones: {Reason}"
    )]
    public static partial void CertificatesNotUpdated(ILogger logger, string reason);

    [LoggerMessage(EventId = 1105, Level = LogLevel.Error, Message = "the gateway cannot use the new certificate for {Host}: {Reason}")]
    public static partial void CertificateNotUsable(ILogger logger, string host, string reason);

    [LoggerMessage(EventId = 1106, Level = LogLevel.Information, Message = "the gateway is serving HTTP on {Http} and HTTPS on {Https}")]
    public static partial void GatewayStarted(ILogger logger, string http, string https);

    [LoggerMessage(
        EventId = 1107,
        Level = LogLevel.Warning,
        Message = "requests for service {Service} are looping back to a gateway. Set swarm.gateway.port to a task port that no gateway uses"
    )]
    public static partial void RequestLoops(ILogger logger, string service);

    [LoggerMessage(
        EventId = 1108,
        Level = LogLevel.Information,
        Message = "{Client} {Method} {Target} {Status} {Milliseconds} ms, service {Service}"
    )]
    public static partial void Request(
        ILogger logger,
        string client,
        string method,
        string target,
        int status,
        long milliseconds,
        string service
    );

    [LoggerMessage(
        EventId = 1109,
        Level = LogLevel.Warning,
        Message = "the gateway has reached its limit of {Max} connections or requests and is dropping the oldest from {Address}. To allow "
            + "more, raise --gateway-max-connections. The open file limit must be at least four times that value"
    )]
    public static partial void LimitReached(ILogger logger, int max, string address);

    [LoggerMessage(
        EventId = 1110,
        Level = LogLevel.Warning,
        Message = "the gateway is waiting for a leader because it cannot read {Path}: {Reason}"
    )]
    public static partial void StateNotRead(ILogger logger, string path, string reason);

    [LoggerMessage(
        EventId = 1111,
        Level = LogLevel.Warning,
        Message = "the gateway failed to save its routes and certificates to {Path} and will retry every second: {Reason}"
    )]
    public static partial void StateNotSaved(ILogger logger, string path, string reason);

    [LoggerMessage(
        EventId = 1112,
        Level = LogLevel.Warning,
        Message = "{Address} will reject connections during the next restart: {Reason}"
    )]
    public static partial void PortHandoffFailed(ILogger logger, string address, string reason);

    [LoggerMessage(
        EventId = 1113,
        Level = LogLevel.Warning,
        Message = "the gateway is stopping and aborting {Count} in-flight requests. To wait longer than {Timeout}, set "
            + "--gateway-stop-timeout"
    )]
    public static partial void RequestsAborted(ILogger logger, int count, string timeout);

    [LoggerMessage(EventId = 1114, Message = "a request for sandbox {Sandbox} failed with status {Status}: {Reason}")]
    public static partial void SandboxRequestFailed(ILogger logger, LogLevel level, string sandbox, int status, string reason);

    [LoggerMessage(EventId = 1115, Level = LogLevel.Information, Message = "dropped a malformed cookie from sandbox {Sandbox}")]
    public static partial void SandboxCookieDropped(ILogger logger, string sandbox);

    [LoggerMessage(
        EventId = 1116,
        Level = LogLevel.Warning,
        Message = "requests for node {Node} pass through a manager, and fail without one. The gateway can't connect to {Address}: {Reason}"
    )]
    public static partial void NodeRelayed(ILogger logger, string node, string address, string reason);
}
