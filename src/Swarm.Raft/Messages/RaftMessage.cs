// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;

namespace Swarm.Raft;

/// <summary>
/// A message between members. As in etcd's <c>raftpb.Message</c>, the meaning of each field depends on <see cref="Type"/>. Messages and the
/// memory they reference are immutable, so you can retain them and use them on any thread.
/// </summary>
public readonly struct RaftMessage
{
    /// <summary>Gets the type of the message.</summary>
    public MessageType Type { get; init; }

    /// <summary>Gets the id of the receiver.</summary>
    public ulong To { get; init; }

    /// <summary>Gets the id of the sender.</summary>
    public ulong From { get; init; }

    /// <summary>Gets the sender's term. This is 0 for forwarded proposals and reads, and the next term for a pre-vote.</summary>
    public ulong Term { get; init; }

    /// <summary>
    /// Gets the term of the entry at <c>Index</c> for MsgApp and MsgVote, or at <see cref="Commit"/> for a vote response. For a MsgAppResp
    /// with <see cref="Reject"/> set, it is the highest term at which the logs may match.
    /// </summary>
    public ulong LogTerm { get; init; }

    /// <summary>
    /// Gets the index that precedes the entries (MsgApp), the last matching or rejected index (MsgAppResp), or the candidate's last index
    /// (MsgVote).
    /// </summary>
    public ulong Index { get; init; }

    /// <summary>Gets the consecutive entries carried by MsgApp or MsgProp, if any.</summary>
    public ReadOnlyMemory<LogEntry> Entries { get; init; }

    /// <summary>Gets the sender's commit index. Vote responses also carry it, an extension that etcd ignores.</summary>
    public ulong Commit { get; init; }

    /// <summary>Gets the snapshot metadata for MsgSnap. The transport streams the content separately.</summary>
    public SnapshotMetadata? Snapshot { get; init; }

    /// <summary>Gets whether the response is a rejection.</summary>
    public bool Reject { get; init; }

    /// <summary>
    /// Gets the index that the leader should try next, for a MsgAppResp with <see cref="Reject"/> set. Heartbeats reuse this field for disk
    /// probes.
    /// </summary>
    public ulong RejectHint { get; init; }

    /// <summary>Gets additional data: the round number to echo for a heartbeat, or the reason for the election in a vote request.</summary>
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
