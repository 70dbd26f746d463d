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
        Message = "cannot follow the changes of the cluster ({Kind}). The last known endpoints stay in use: {Reason}"
    )]
    public static partial void ClusterNotFollowed(ILogger logger, string kind, string reason);

    [LoggerMessage(EventId = 1002, Level = LogLevel.Information, Message = "follows the changes of the cluster again ({Kind})")]
    public static partial void ClusterFollowed(ILogger logger, string kind);

    [LoggerMessage(
        EventId = 1003,
        Level = LogLevel.Warning,
        Message = "the service {Service} has no endpoint, so calls by its name fail: {Reason}"
    )]
    public static partial void NoEndpoint(ILogger logger, string service, string reason);
}
