// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.ServiceDiscovery;

/// <summary>
/// Log messages for this package. External tools may depend on the event IDs and names, so do not change existing events.
/// </summary>
internal static partial class ServiceDiscoveryLog
{
    [LoggerMessage(
        EventId = 1001,
        Level = LogLevel.Warning,
        Message = "failed to watch the cluster for changes ({Kind}). Using the last known endpoints: {Reason}"
    )]
    public static partial void WatchFailed(ILogger logger, string kind, string reason);

    [LoggerMessage(EventId = 1002, Level = LogLevel.Information, Message = "resumed watching the cluster for changes ({Kind})")]
    public static partial void WatchResumed(ILogger logger, string kind);

    [LoggerMessage(EventId = 1003, Message = "service {Service} has no endpoints, so calls to it by name will fail: {Reason}")]
    public static partial void NoEndpoint(ILogger logger, LogLevel level, string service, string reason);
}
