// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Raft.Hosting;

/// <summary>Log messages for a Raft group. Event ids and names are public API, so existing ones must not change.</summary>
internal static partial class GroupLog
{
    [LoggerMessage(
        EventId = 801,
        Level = LogLevel.Information,
        Message = "Member {Member} of the Raft group {Group} started in {Directory}"
    )]
    public static partial void MemberStarted(ILogger logger, ulong member, string group, string directory);

    [LoggerMessage(
        EventId = 802,
        Level = LogLevel.Information,
        Message = "Member {Leader} is the leader of the Raft group {Group} in term {Term}"
    )]
    public static partial void LeaderElected(ILogger logger, ulong leader, string group, ulong term);

    [LoggerMessage(EventId = 803, Level = LogLevel.Information, Message = "The Raft group {Group} has no known leader in term {Term}")]
    public static partial void LeaderUnknown(ILogger logger, string group, ulong term);

    [LoggerMessage(
        EventId = 804,
        Level = LogLevel.Critical,
        Message = "Member {Member} of the Raft group {Group} has stopped: {Reason}. {Advice}"
    )]
    public static partial void MemberFailed(ILogger logger, ulong member, string group, string reason, string advice, Exception? error);

    [LoggerMessage(EventId = 805, Level = LogLevel.Warning, Message = "Raft group {Group}: {Problem}")]
    public static partial void ConnectionProblem(ILogger logger, string group, string problem);

    [LoggerMessage(
        EventId = 806,
        Level = LogLevel.Warning,
        Message = "Member {Member} was removed from the Raft group {Group}. It will no longer receive changes"
    )]
    public static partial void MemberRemoved(ILogger logger, ulong member, string group);

    [LoggerMessage(EventId = 807, Message = "Member {Member} of the Raft group {Group} has an empty directory. {Reason}")]
    public static partial void MemberWaiting(ILogger logger, LogLevel level, ulong member, string group, string reason);

    [LoggerMessage(
        EventId = 808,
        Level = LogLevel.Warning,
        Message = "The directory {Directory} of member {Member} of the Raft group {Group} was lost. "
            + "It is rejoining as member {NewMember} and will receive the state from the other members"
    )]
    public static partial void DirectoryLost(ILogger logger, string directory, ulong member, string group, ulong newMember);

    [LoggerMessage(EventId = 810, Level = LogLevel.Warning, Message = "Raft group {Group}: {Loss}")]
    public static partial void LogDataLost(ILogger logger, string group, string loss);

    [LoggerMessage(
        EventId = 812,
        Level = LogLevel.Error,
        Message = "Raft group {Group}: {File} is corrupt: {Finding}. This member will not vote until it has restored the log from the "
            + "other members. The old files are in {OldLog}. Check the disk, and delete them once the group is healthy"
    )]
    public static partial void LogCorrupted(ILogger logger, string group, string file, string finding, string oldLog);

    [LoggerMessage(EventId = 817, Level = LogLevel.Error, Message = "Raft group {Group}: a leadership callback threw an exception")]
    public static partial void CallbackFailed(ILogger logger, string group, Exception error);

    [LoggerMessage(
        EventId = 818,
        Level = LogLevel.Information,
        Message = "Member {Member} of the Raft group {Group} is running alone and is not listening on a port, "
            + "so its state is not replicated. To run a cluster, set RaftGroupOptions.Members"
    )]
    public static partial void RunningAlone(ILogger logger, ulong member, string group);

    [LoggerMessage(
        EventId = 819,
        Message = "Member {Member} of the Raft group {Group} has no certificate, so anyone who can reach its port can read and modify "
            + "the replicated state. To require mutual TLS, set the certificates in RaftGroupOptions.Tls"
    )]
    public static partial void Unauthenticated(ILogger logger, LogLevel level, ulong member, string group);

    [LoggerMessage(EventId = 809, Level = LogLevel.Critical, Message = "{Problem}")]
    public static partial void MajorityLost(ILogger logger, string problem);

    [LoggerMessage(
        EventId = 811,
        Level = LogLevel.Error,
        Message = "Raft group {Group}: unexpected error while publishing this member's new address"
    )]
    public static partial void AddressNotPublished(ILogger logger, string group, Exception error);
}
