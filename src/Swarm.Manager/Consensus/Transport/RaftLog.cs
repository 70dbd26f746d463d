// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Raft.Grpc;

/// <summary>
/// All log messages of the transport. The ids and names of the events are part of the public API: new ones can be added, but existing ones
/// do not change.
/// </summary>
internal static partial class RaftLog
{
    [LoggerMessage(EventId = 701, Level = LogLevel.Warning, Message = "The snapshot for manager {NodeId} at {Address} was not sent: {Error}")]
    public static partial void SnapshotNotSent(ILogger logger, string nodeId, string address, string error);

    [LoggerMessage(EventId = 702, Level = LogLevel.Error, Message = "Sending to manager {NodeId} at {Address} failed with an unexpected error")]
    public static partial void Defect(ILogger logger, string nodeId, string address, Exception error);

    [LoggerMessage(EventId = 703, Level = LogLevel.Information, Message = "Manager {NodeId} at {Address} has received the snapshot up to entry {Index}")]
    public static partial void SnapshotSent(ILogger logger, string nodeId, string address, ulong index);

    [LoggerMessage(EventId = 705, Level = LogLevel.Error,
        Message = "There are two clusters: manager {NodeId} is not a member of this one, but continues to work with its old state. Both clusters "
            + "start the same services. After --force-new-cluster, stop the other old managers, delete their state directories, and let them join again")]
    public static partial void OtherCluster(ILogger logger, string nodeId);

    [LoggerMessage(EventId = 704, Level = LogLevel.Information, Message = "Manager {NodeId} sent a snapshot up to entry {Index}")]
    public static partial void SnapshotReceived(ILogger logger, string nodeId, ulong index);
}
