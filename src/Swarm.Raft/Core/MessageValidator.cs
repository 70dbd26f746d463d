// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>Rejects malformed messages before they are processed.</summary>
internal static class MessageValidator
{
    internal static void ThrowIfMalformed(in RaftMessage m, ulong self)
    {
        if (!Enum.IsDefined(m.Type))
        {
            throw new ArgumentException($"message type {(int)m.Type} is not valid between members.", nameof(m));
        }

        if (m.From == 0 || (m.To != 0 && m.To != self))
        {
            throw new ArgumentException($"the message from {m.From} to {m.To} is not for member {self}.", nameof(m));
        }

        // A forwarded MsgTransferLeader carries the follower's term, but one from the application may have none.
        bool ofNoTerm = m.Type is MessageType.MsgProp or MessageType.MsgReadIndex;
        if (m.Term == 0 != ofNoTerm && m.Type != MessageType.MsgTransferLeader)
        {
            throw new ArgumentException($"a {m.Type} message cannot have term {m.Term}.", nameof(m));
        }

        if (m.Type == MessageType.MsgSnap && (m.Snapshot is null || m.Snapshot.Index == 0))
        {
            throw new ArgumentException("a MsgSnap message must contain a snapshot.", nameof(m));
        }

        if (m.Type == MessageType.MsgApp)
        {
            CheckEntries(m);
        }

        if (m.Type == MessageType.MsgProp)
        {
            foreach (LogEntry entry in m.Entries.Span)
            {
                CheckChange(entry);
            }
        }
    }

    private static void CheckEntries(in RaftMessage m)
    {
        ulong index = m.Index,
            term = m.LogTerm;
        foreach (LogEntry entry in m.Entries.Span)
        {
            if (entry.Index != index + 1 || entry.Term < term || entry.Term > m.Term)
            {
                throw new ArgumentException($"a MsgApp message of term {m.Term} has entry {entry} after {term}/{index}.", nameof(m));
            }

            CheckChange(entry);
            index = entry.Index;
            term = entry.Term;
        }
    }

    /// <summary>Rejects invalid membership changes, which would permanently stop every member that applied them.</summary>
    private static void CheckChange(in LogEntry entry) => _ = entry.Type == EntryType.Normal ? null : MembershipChange.Of(entry);
}
