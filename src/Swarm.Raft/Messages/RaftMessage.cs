// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;

namespace Swarm.Raft;

/// <summary>
/// A message between members. The meaning of the fields depends on <see cref="Type"/>, exactly as in etcd's <c>raftpb.Message</c>. You can
/// keep, copy and send messages from any thread. The memory that they refer to never changes.
/// </summary>
public readonly struct RaftMessage
{
    /// <summary>Gets the type of the message.</summary>
    public MessageType Type { get; init; }

    /// <summary>Gets the id of the receiver.</summary>
    public ulong To { get; init; }

    /// <summary>Gets the id of the sender.</summary>
    public ulong From { get; init; }

    /// <summary>
    /// Gets the term of the sender. Forwarded proposals and reads belong to no term and have 0. A pre-vote contains the next term.
    /// </summary>
    public ulong Term { get; init; }

    /// <summary>
    /// Gets a term. MsgApp: the term of the entry before the first entry. MsgVote: the term of the candidate's last entry. A MsgAppResp
    /// with <see cref="Reject"/>: the logs may match at or below this term. A rejected vote: the term of the entry in <see cref="Commit"/>.
    /// </summary>
    public ulong LogTerm { get; init; }

    /// <summary>
    /// Gets an index. MsgApp: the entry before the first entry. MsgAppResp: the last matching entry, or the rejected index. MsgVote: the
    /// last entry.
    /// </summary>
    public ulong Index { get; init; }

    /// <summary>Gets the entries of MsgApp or MsgProp, in order and without gaps. The list can be empty.</summary>
    public ReadOnlyMemory<LogEntry> Entries { get; init; }

    /// <summary>
    /// Gets the last entry that the sender knows to be committed. Rejected votes also contain this value. Members with etcd's library
    /// neither write nor read it there.
    /// </summary>
    public ulong Commit { get; init; }

    /// <summary>Gets the description of the snapshot, for MsgSnap. The transport sends the content separately, as a stream.</summary>
    public SnapshotMetadata? Snapshot { get; init; }

    /// <summary>Gets whether the response is a rejection.</summary>
    public bool Reject { get; init; }

    /// <summary>Gets the index that the leader can try next. Only in a MsgAppResp with <see cref="Reject"/>.</summary>
    public ulong RejectHint { get; init; }

    /// <summary>
    /// Gets data that the response returns unchanged. For a heartbeat, it is the number of the round to confirm. For a read, it is the data
    /// of the reader. For a vote, it contains the reason of the election.
    /// </summary>
    public ReadOnlyMemory<byte> Context { get; init; }

    /// <inheritdoc/>
    public override string ToString() => MessageText.Of(this);
}

/// <summary>Formats a message as one line of text, for logs and transcripts.</summary>
internal static class MessageText
{
    internal static string Of(in RaftMessage m)
    {
        var text = new StringBuilder();
        text.Append(CultureInfo.InvariantCulture, $"{m.From}->{m.To} {m.Type} term:{m.Term} log:{m.LogTerm}/{m.Index}");
        if (m.Commit != 0)
        {
            text.Append(CultureInfo.InvariantCulture, $" commit:{m.Commit}");
        }

        if (m.Reject)
        {
            text.Append(CultureInfo.InvariantCulture, $" rejected (hint:{m.RejectHint})");
        }

        if (m.Entries.Length > 0)
        {
            text.Append(" entries:[").AppendJoin(", ", m.Entries.ToArray().Select(static e => e.ToString())).Append(']');
        }

        if (m.Snapshot is { } snapshot)
        {
            text.Append(CultureInfo.InvariantCulture, $" snapshot:{snapshot}");
        }

        if (m.Context.Length > 0)
        {
            text.Append(" context:").Append(Convert.ToHexString(m.Context.Span));
        }

        return text.ToString();
    }
}
