// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// The types of messages exchanged between members. Names and values match etcd's <c>raftpb</c> for interoperability. Its node-local types,
/// such as ticks and transport reports, are <see cref="RawNode"/> methods instead, and <see cref="RawNode.Step"/> rejects their values.
/// </summary>
public enum MessageType : byte
{
    /// <summary>A proposal that a follower forwards to the leader.</summary>
    MsgProp = 2,

    /// <summary>Entries from the leader (AppendEntries in the paper, §5.3).</summary>
    MsgApp = 3,

    /// <summary>The response to MsgApp: the last matching entry, or the position to try next.</summary>
    MsgAppResp = 4,

    /// <summary>A candidate requests a vote (RequestVote, §5.2).</summary>
    MsgVote = 5,

    /// <summary>The response to MsgVote.</summary>
    MsgVoteResp = 6,

    /// <summary>A snapshot, sent when the leader has compacted entries that the follower needs (InstallSnapshot, §7).</summary>
    MsgSnap = 7,

    /// <summary>A heartbeat from the leader.</summary>
    MsgHeartbeat = 8,

    /// <summary>The response to MsgHeartbeat.</summary>
    MsgHeartbeatResp = 9,

    /// <summary>A forwarded request to transfer leadership to the member in <see cref="RaftMessage.From"/>.</summary>
    MsgTransferLeader = 13,

    /// <summary>Tells the leader's chosen successor to start an election immediately (thesis §3.10).</summary>
    MsgTimeoutNow = 14,

    /// <summary>A follower requests an index at which reads are linearizable (thesis §6.4).</summary>
    MsgReadIndex = 15,

    /// <summary>The response to MsgReadIndex.</summary>
    MsgReadIndexResp = 16,

    /// <summary>A member asks whether it could win an election, without disrupting the group (thesis §9.6).</summary>
    MsgPreVote = 17,

    /// <summary>The response to MsgPreVote.</summary>
    MsgPreVoteResp = 18,
}
