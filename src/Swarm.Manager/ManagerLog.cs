// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Manager;

/// <summary>
/// Manager log messages. Event IDs and names are part of the public contract, so add new events instead of changing existing ones.
/// </summary>
internal static partial class ManagerLog
{
    [LoggerMessage(EventId = 201, Level = LogLevel.Warning, Message = "Store write {Name} failed")]
    public static partial void WriteFailed(ILogger logger, string name, Exception error);

    [LoggerMessage(EventId = 229, Level = LogLevel.Error, Message = "The {Extension} failed and will be retried in {Delay}: {Cause}")]
    public static partial void ExtensionFailed(ILogger logger, string extension, string delay, string cause, Exception error);

    [LoggerMessage(
        EventId = 721,
        Level = LogLevel.Warning,
        Message = "Feature '{Feature}' declares no roles for {Method}, so all calls to it are denied. Call FeatureBuilder.AddMethod"
    )]
    public static partial void MethodHasNoRoles(ILogger logger, string feature, string method);

    [LoggerMessage(EventId = 720, Level = LogLevel.Error, Message = "Feature '{Feature}' threw an exception in {Operation}")]
    public static partial void FeatureFailed(ILogger logger, string feature, string operation, Exception error);

    [LoggerMessage(EventId = 219, Level = LogLevel.Error, Message = "Unexpected error in a {Request} stream. Closing the stream")]
    public static partial void StreamFailed(ILogger logger, string request, Exception error);

    [LoggerMessage(
        EventId = 202,
        Level = LogLevel.Error,
        Message = "Failed to write the initial cluster data to the store. Restart this manager to try again"
    )]
    public static partial void BootstrapFailed(ILogger logger, Exception error);

    [LoggerMessage(
        EventId = 218,
        Level = LogLevel.Warning,
        Message = "An unverified caller at {Address} claims to be a node of another cluster. This node keeps running. "
            + "If this node belonged to that cluster and lost its state directory, it is now a second cluster, and work can run twice. "
            + "In that case, stop it, empty the directory, and restart it with the other hosts' Peers and Secret, "
            + "or with --join-addr and the manager --join-token (in C#: SwarmNodeOptions.Cluster.JoinAddress and JoinToken)"
    )]
    public static partial void SecondCluster(ILogger logger, string address);

    [LoggerMessage(
        EventId = 283,
        Level = LogLevel.Warning,
        Message = "The automatic snapshot of workspace '{Workspace}' could not be taken or copied, and will be retried. "
            + "Until then, it would not survive the loss of its node: {Error}"
    )]
    public static partial void WorkspaceNotProtected(ILogger logger, string workspace, string error);

    [LoggerMessage(EventId = 298, Level = LogLevel.Warning, Message = "Now leading without a feature: {Problem}")]
    public static partial void FeatureMissing(ILogger logger, string problem);
}
