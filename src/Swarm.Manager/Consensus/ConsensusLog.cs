// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>Consensus log messages. Event IDs and names are part of the public contract, so don't change existing events.</summary>
internal static partial class ConsensusLog
{
    [LoggerMessage(EventId = 204, Level = LogLevel.Error, Message = "Ignoring entry {Index} of term {Term} because its format is invalid")]
    public static partial void EntryUnreadable(ILogger logger, ulong index, ulong term, Exception reason);

    [LoggerMessage(EventId = 205, Level = LogLevel.Error, Message = "Failed to read the address of member {Id} from the log")]
    public static partial void MemberUnreadable(ILogger logger, ulong id, Exception reason);

    public static void NotDemoted(ILogger logger, string nodeId, Exception reason) => NotDemoted(logger, nodeId, reason.Message);

    [LoggerMessage(EventId = 203, Level = LogLevel.Debug, Message = "This manager's Raft node failed and has stopped")]
    public static partial void ConsensusFailed(ILogger logger, Exception reason);

    [LoggerMessage(EventId = 206, Level = LogLevel.Warning, Message = "Node {NodeId} cannot be demoted right now: {Reason}")]
    private static partial void NotDemoted(ILogger logger, string nodeId, string reason);

    [LoggerMessage(EventId = 209, Level = LogLevel.Warning, Message = "Failed to save the manager list for the next startup: {Reason}")]
    public static partial void SaveMembersFailed(ILogger logger, string reason);

    [LoggerMessage(
        EventId = 210,
        Level = LogLevel.Warning,
        Message = "Failed to delete old log encryption keys: {Reason}. Deletion will be retried at the next key rotation"
    )]
    public static partial void KeysNotRetired(ILogger logger, string reason);

    [LoggerMessage(EventId = 239, Level = LogLevel.Warning, Message = "Partial network partition: {Problem}")]
    public static partial void LeaderUnreachable(ILogger logger, string problem);

    [LoggerMessage(
        EventId = 211,
        Level = LogLevel.Warning,
        Message = "The cluster has had no leader since {Since:u} and is rejecting changes: "
            + "{Answering} of {Managers} managers are reachable, but at least {Needed} are required. {Advice}"
    )]
    public static partial void QuorumLost(ILogger logger, int answering, int managers, int needed, DateTimeOffset since, string advice);

    [LoggerMessage(
        EventId = 212,
        Level = LogLevel.Information,
        Message = "A quorum of managers is reachable again. The cluster had no leader for {Time}"
    )]
    public static partial void QuorumRestored(ILogger logger, string time);

    [LoggerMessage(EventId = 213, Level = LogLevel.Information, Message = "Found manager {NodeId} at its new address {Address}")]
    public static partial void ManagerFound(ILogger logger, string nodeId, string address);

    [LoggerMessage(
        EventId = 217,
        Level = LogLevel.Warning,
        Message = "Manager {NodeId} joined at {Address}, the address of manager {Former}, which is down. {Former} has been demoted to a worker. "
            + "If its state directory is lost, run 'swarmctl node rm {Former}' (in C#: Nodes.RemoveAsync)"
    )]
    public static partial void ManagerReplaced(ILogger logger, string nodeId, string address, string former);

    [LoggerMessage(EventId = 220, Level = LogLevel.Information, Message = "Promoting node {NodeId} ({Hostname}) to manager: {Reason}")]
    public static partial void NodePromoted(ILogger logger, string nodeId, string hostname, string reason);

    [LoggerMessage(EventId = 221, Level = LogLevel.Warning, Message = "Demoting node {NodeId} ({Hostname}) to worker: {Reason}")]
    public static partial void NodeDemoted(ILogger logger, string nodeId, string hostname, string reason);

    [LoggerMessage(EventId = 224, Level = LogLevel.Information, Message = "Node {NodeId} ({Hostname}) is giving up its vote: {Reason}")]
    public static partial void VoteHandedOver(ILogger logger, string nodeId, string hostname, string reason);

    [LoggerMessage(EventId = 222, Level = LogLevel.Warning, Message = "Node {NodeId} ({Hostname}) was removed: {Reason}")]
    public static partial void FormerNodeRemoved(ILogger logger, string nodeId, string hostname, string reason);

    [LoggerMessage(
        EventId = 223,
        Level = LogLevel.Information,
        Message = "There are only enough nodes for {Count} of {Wanted} managers. "
            + "To get more, start more nodes with SwarmNodeOptions.Cluster.Managers and an Addresses.Listen address that the managers "
            + "can reach. Reserved nodes are never promoted"
    )]
    public static partial void TooFewManagers(ILogger logger, int count, int wanted);

    [LoggerMessage(EventId = 214, Level = LogLevel.Debug, Message = "Failed to read the other managers' addresses: {Reason}")]
    public static partial void ManagersNotFound(ILogger logger, string reason);

    [LoggerMessage(EventId = 216, Level = LogLevel.Warning, Message = "Raft log: {Loss}")]
    public static partial void LogDataLost(ILogger logger, string loss);

    [LoggerMessage(
        EventId = 238,
        Level = LogLevel.Warning,
        Message = "Could not update {File}: {Reason}. Until a retry succeeds, file backups of the state directory may be stale or unusable"
    )]
    public static partial void StateBackupFailed(ILogger logger, string file, string reason);

    [LoggerMessage(
        EventId = 225,
        Level = LogLevel.Error,
        Message = "This manager's log is unusable: {Reason}. The manager will not vote until it has received the log from the other managers. "
            + "Check the disk, and delete the old files once the cluster is healthy"
    )]
    public static partial void LogCorrupted(ILogger logger, string reason);

    [LoggerMessage(EventId = 226, Level = LogLevel.Information, Message = "This manager's log has been repaired, and it can vote again")]
    public static partial void LogRepaired(ILogger logger);

    [LoggerMessage(
        EventId = 299,
        Level = LogLevel.Information,
        Message = "Transferring leadership to node {NodeId}, which has features that this manager lacks"
    )]
    public static partial void LeadershipHandedOver(ILogger logger, string nodeId);

    [LoggerMessage(EventId = 227, Level = LogLevel.Critical, Message = "{Problem}")]
    public static partial void StateNotTrusted(ILogger logger, string problem);

    [LoggerMessage(EventId = 228, Level = LogLevel.Warning, Message = "The managers disagree about the time: {Problem}")]
    public static partial void ClockSkewDetected(ILogger logger, string problem);

    [LoggerMessage(
        EventId = 701,
        Level = LogLevel.Warning,
        Message = "Failed to send a snapshot to manager {NodeId} at {Address}: {Error}"
    )]
    public static partial void SnapshotSendFailed(ILogger logger, string nodeId, string address, string error);

    [LoggerMessage(EventId = 702, Level = LogLevel.Error, Message = "Unexpected error while sending to manager {NodeId} at {Address}")]
    public static partial void UnexpectedSendError(ILogger logger, string nodeId, string address, Exception error);

    [LoggerMessage(
        EventId = 703,
        Level = LogLevel.Information,
        Message = "Manager {NodeId} at {Address} has received the snapshot up to entry {Index}"
    )]
    public static partial void SnapshotSent(ILogger logger, string nodeId, string address, ulong index);

    [LoggerMessage(
        EventId = 705,
        Level = LogLevel.Error,
        Message = "Split brain: manager {NodeId} is not a member of this cluster but is still running with its old state, so two clusters are "
            + "starting the same services. After --force-new-cluster, stop the other old managers, delete their state directories and "
            + "rejoin them"
    )]
    public static partial void SplitBrainDetected(ILogger logger, string nodeId);

    [LoggerMessage(EventId = 704, Level = LogLevel.Information, Message = "Manager {NodeId} sent a snapshot up to entry {Index}")]
    public static partial void SnapshotReceived(ILogger logger, string nodeId, ulong index);

    [LoggerMessage(
        EventId = 706,
        Level = LogLevel.Warning,
        Message = "Manager {NodeId} at {Address} runs SwarmKit. Whenever it is the leader, tasks can start on nodes without their local "
            + "volumes, and node reservations are ignored. Demote it once you have migrated"
    )]
    public static partial void SwarmKitManagerFound(ILogger logger, string nodeId, string address);
}
