// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Text;

namespace Swarm.Raft.Tests.Transcripts;

/// <summary>Formats entries and messages for transcripts, including only the fields that each message type uses.</summary>
internal static class TranscriptFormat
{
    internal static string Of(LogEntry entry) => $"{entry.Term}/{entry.Index} {What(entry)}";

    internal static string Of(ReadOnlyMemory<LogEntry> entries) => string.Join(", ", entries.ToArray().Select(Of));

    internal static string Of(in RaftMessage m) => $"{m.From}->{m.To} {Name(m.Type)}{(m.Term == 0 ? "" : $" term {m.Term}")}{Rest(m)}";

    /// <summary>Formats an entry's data or membership change. Long runs of the same letter are abbreviated.</summary>
    internal static string What(LogEntry entry)
    {
        if (entry.Type == EntryType.Normal)
        {
            return Short(Encoding.UTF8.GetString(entry.Data.Span));
        }

        ConfChangeV2 change =
            entry.Type == EntryType.ConfChange ? ConfChange.Decode(entry.Data.Span).AsV2() : ConfChangeV2.Decode(entry.Data.Span);
        string kind;
        if (change.IsLeave)
        {
            kind = "leave";
        }
        else if (entry.Type == EntryType.ConfChange)
        {
            kind = "v1";
        }
        else
        {
            kind = change.Transition switch
            {
                ConfChangeTransition.JointImplicit => "implicit",
                ConfChangeTransition.JointExplicit => "explicit",
                _ => "auto",
            };
        }

        return $"<{string.Join(' ', change.Changes.Select(Of).Prepend(kind))}>";
    }

    private static string Of(ConfChangeSingle change) =>
        change.Type switch
        {
            ConfChangeType.AddNode => $"+{change.NodeId}",
            ConfChangeType.AddLearnerNode => $"~{change.NodeId}",
            ConfChangeType.RemoveNode => $"-{change.NodeId}",
            _ => $"={change.NodeId}",
        };

    private static string Short(string data)
    {
        if (data.Length == 0)
        {
            return "(empty)";
        }

        if (data.Length > 12 && data.All(c => c == data[0]))
        {
            return $"{data[0]}*{data.Length}";
        }

        return data;
    }

    private static string Name(MessageType type) =>
        type switch
        {
            MessageType.MsgProp => "prop",
            MessageType.MsgApp => "append",
            MessageType.MsgAppResp => "append-response",
            MessageType.MsgVote => "vote",
            MessageType.MsgVoteResp => "vote-response",
            MessageType.MsgPreVote => "pre-vote",
            MessageType.MsgPreVoteResp => "pre-vote-response",
            MessageType.MsgSnap => "snapshot",
            MessageType.MsgHeartbeat => "heartbeat",
            MessageType.MsgHeartbeatResp => "heartbeat-response",
            MessageType.MsgTransferLeader => "transfer",
            MessageType.MsgTimeoutNow => "timeout-now",
            MessageType.MsgReadIndex => "read-index",
            MessageType.MsgReadIndexResp => "read-index-response",
            _ => type.ToString(),
        };

    private static string Rest(in RaftMessage m) =>
        m.Type switch
        {
            MessageType.MsgProp => $" [{string.Join(", ", m.Entries.ToArray().Select(What))}]",
            MessageType.MsgApp => $" after {m.LogTerm}/{m.Index} commit {m.Commit} [{Of(m.Entries)}]",
            MessageType.MsgAppResp => m.Reject ? $" rejects {m.Index}, hint {m.LogTerm}/{m.RejectHint}" : $" has {m.Index}",
            MessageType.MsgVote or MessageType.MsgPreVote =>
                $" last {m.LogTerm}/{m.Index}{(m.Context.IsEmpty ? "" : $" ({Encoding.UTF8.GetString(m.Context.Span)})")}",
            MessageType.MsgVoteResp or MessageType.MsgPreVoteResp when !m.Reject => " granted",
            MessageType.MsgVoteResp or MessageType.MsgPreVoteResp => m.Commit == 0
                ? " rejected"
                : $" rejected, committed {m.LogTerm}/{m.Commit}",
            MessageType.MsgSnap => $" of {m.Snapshot}",
            MessageType.MsgHeartbeat => $" commit {m.Commit}{Round(m)}",
            MessageType.MsgHeartbeatResp => Round(m),
            MessageType.MsgReadIndex => $" {Encoding.UTF8.GetString(m.Entries.Span[0].Data.Span)}",
            MessageType.MsgReadIndexResp => $" {Encoding.UTF8.GetString(m.Entries.Span[0].Data.Span)} at {m.Index}",
            _ => "",
        };

    private static string Round(in RaftMessage m) =>
        m.Context.IsEmpty ? "" : $" round {BinaryPrimitives.ReadUInt64BigEndian(m.Context.Span)}";
}
