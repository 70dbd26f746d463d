// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Agent.Networking;

/// <summary>Log messages for node networking. Event IDs and names are a public contract, so do not change existing ones.</summary>
internal static partial class NetworksLog
{
    [LoggerMessage(
        EventId = 900,
        EventName = "NetworksUnavailable",
        Level = LogLevel.Information,
        Message = "This node cannot connect tasks to cluster networks. Tasks that don't use them can still run. Reason: {Reason}"
    )]
    public static partial void Unavailable(ILogger logger, string reason);

    [LoggerMessage(
        EventId = 901,
        EventName = "NetworksReady",
        Level = LogLevel.Debug,
        Message = "Networking is ready on this node. Connections are load balanced by {Balancer}."
    )]
    public static partial void Ready(ILogger logger, string balancer);

    [LoggerMessage(EventId = 902, EventName = "NetworksApplied", Level = LogLevel.Debug, Message = "Applied {Changes} network changes")]
    public static partial void Applied(ILogger logger, int changes);

    [LoggerMessage(
        EventId = 903,
        EventName = "NetworkChangeFailed",
        Level = LogLevel.Warning,
        Message = "Part of this node's network configuration failed to apply. The node will retry. Reason: {Reason}"
    )]
    public static partial void Failed(ILogger logger, string reason);

    [LoggerMessage(
        EventId = 904,
        EventName = "NetworksRepaired",
        Level = LogLevel.Warning,
        Message = "Repaired {Changes} differences in this node's network configuration, most likely caused by another program. "
            + "First: {First}"
    )]
    public static partial void Repaired(ILogger logger, int changes, string first);

    [LoggerMessage(
        EventId = 905,
        EventName = "NetworksNotApplied",
        Level = LogLevel.Error,
        Message = "Failed to update this node's network configuration. The node will retry"
    )]
    public static partial void NotApplied(ILogger logger, Exception error);

    [LoggerMessage(EventId = 906, EventName = "NetworkProblem", Level = LogLevel.Warning, Message = "{Problem}")]
    public static partial void Problem(ILogger logger, string problem);

    [LoggerMessage(
        EventId = 907,
        EventName = "NetworkFilesNotSaved",
        Level = LogLevel.Warning,
        Message = "Failed to save this node's network state. After a restart, tasks will wait for a manager. Reason: {Reason}"
    )]
    public static partial void NotSaved(ILogger logger, string reason);

    [LoggerMessage(
        EventId = 908,
        EventName = "NotDrainedInTime",
        Level = LogLevel.Information,
        Message = "Stopping task {TaskId} although other nodes did not confirm within {Limit} that they stopped sending it new connections"
    )]
    public static partial void NotDrained(ILogger logger, string taskId, string limit);

    [LoggerMessage(
        EventId = 909,
        EventName = "ContainersNotConnected",
        Level = LogLevel.Warning,
        Message = "Containers on this node cannot join cluster networks: {Reason}"
    )]
    public static partial void NoContainers(ILogger logger, string reason);

    [LoggerMessage(
        EventId = 910,
        EventName = "FormerNetworksRemoved",
        Level = LogLevel.Warning,
        Message = "Removed the networks of a previous node ({Owner}) from this machine because this node uses the same addresses"
    )]
    public static partial void OrphansRemoved(ILogger logger, string owner);

    [LoggerMessage(
        EventId = 911,
        EventName = "NoDnsStandby",
        Level = LogLevel.Warning,
        Message = "Tasks on this machine cannot resolve names while this node is down: {Reason}"
    )]
    public static partial void NoDnsStandby(ILogger logger, string reason);

    [LoggerMessage(EventId = 979, Level = LogLevel.Error, Message = "Unexpected error in Docker Engine gossip")]
    public static partial void GossipFailed(ILogger logger, Exception error);
}
