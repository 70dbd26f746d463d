// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.ServiceDiscovery;

/// <summary>
/// All log messages of this package. Other programs can depend on the ids and names of these events. Add new events, but do not change
/// existing ones.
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
