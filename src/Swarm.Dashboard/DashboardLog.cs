// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Dashboard;

/// <summary>
/// Log messages for this package. Consumers may depend on the event IDs and names, so add new events rather than changing existing ones.
/// </summary>
internal static partial class DashboardLog
{
    [LoggerMessage(EventId = 1301, Level = LogLevel.Error, Message = "unhandled exception in dashboard request {Method} {Path}")]
    public static partial void RequestFailed(ILogger logger, string method, string path, Exception error);

    [LoggerMessage(
        EventId = 1302,
        Level = LogLevel.Warning,
        Message = "the dashboard failed to watch the cluster and will retry: {Reason}"
    )]
    public static partial void WatchFailed(ILogger logger, string reason);

    [LoggerMessage(EventId = 1303, Level = LogLevel.Information, Message = "{User} changed the cluster from the dashboard: {Message}")]
    public static partial void ClusterChanged(ILogger logger, string user, string message);

    [LoggerMessage(EventId = 1304, Level = LogLevel.Information, Message = "{User} opened a shell in task {Task} from the dashboard")]
    public static partial void ShellOpened(ILogger logger, string user, string task);

    [LoggerMessage(
        EventId = 1305,
        Level = LogLevel.Information,
        Message = "{User} signed in to the dashboard with a link (read-only: {IsReadOnly})"
    )]
    public static partial void SignedIn(ILogger logger, string user, bool isReadOnly);

    [LoggerMessage(
        EventId = 1306,
        Level = LogLevel.Information,
        Message = "to make changes and read job arguments in the dashboard, sign in within 10 minutes at {Link}"
    )]
    public static partial void LinkOffered(ILogger logger, string link);
}
