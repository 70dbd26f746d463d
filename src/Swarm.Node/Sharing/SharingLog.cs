// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Hosting;

/// <summary>Log messages for Data Protection keys and shared configs. Event IDs and names are part of the public contract.</summary>
internal static partial class SharingLog
{
    [LoggerMessage(EventId = 85, Level = LogLevel.Information, Message = "using config {Config}")]
    public static partial void ConfigLoaded(ILogger logger, string config);

    [LoggerMessage(
        EventId = 86,
        Level = LogLevel.Information,
        Message = "the cluster has no config {Config}, so the other configuration sources apply"
    )]
    public static partial void ConfigMissing(ILogger logger, string config);

    [LoggerMessage(EventId = 87, Level = LogLevel.Error, Message = "{Problem}")]
    public static partial void SharedDataUnusable(ILogger logger, string problem, Exception? error);

    [LoggerMessage(
        EventId = 88,
        Level = LogLevel.Warning,
        Message = "failed to read {Subject} from the cluster. The host keeps its copy, which may lack recent changes such as a key "
            + "revocation, and will retry: {Reason}"
    )]
    public static partial void SharedDataNotRead(ILogger logger, string subject, string reason);
}
