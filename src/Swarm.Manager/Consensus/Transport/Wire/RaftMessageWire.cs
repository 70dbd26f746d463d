// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Swarm.Raft;

namespace Swarm.Manager;

/// <summary>
/// Encodes a message as <c>raftpb.Message</c> (proto2, all fields optional). Zero values are omitted, since they are equivalent to missing
/// fields. A MsgSnap also carries one snapshot chunk.
/// </summary>
internal sealed class RaftMessageWire : WireMessage<RaftMessageWire>
{
    private const uint TypeTag = 1 << 3,
        ToTag = 2 << 3,
        FromTag = 3 << 3,
        TermTag = 4 << 3,
        LogTermTag = 5 << 3,
        IndexTag = 6 << 3,
        EntriesTag = (7 << 3) | 2,
        CommitTag = 8 << 3,
        SnapshotTag = (9 << 3) | 2,
        RejectTag = 10 << 3,
        RejectHintTag = 11 << 3,
        ContextTag = (12 << 3) | 2;

    private readonly RaftMessage _written;
    private readonly Api.Raftpb.Snapshot? _snapshot;
    private Api.Raftpb.Snapshot? _readSnapshot;
    private EntryWire? _entry;
    private LogEntry[] _entries = [];
    private int _entryCount;
    private MessageType _type;
    private ulong _to,
        _from,
        _term,
        _logTerm,
        _index,
        _commit,
        _rejectHint;
    private bool _reject;
    private ReadOnlyMemory<byte> _context;

    internal RaftMessageWire() { }

    internal RaftMessageWire(in RaftMessage message, ReadOnlyMemory<byte> snapshotData = default)
    {
        _written = message;
        _snapshot = message.Snapshot is { } snapshot ? ToWire(snapshot, snapshotData) : null;
    }

    public override MessageDescriptor Descriptor => Api.Raftpb.Message.Descriptor;

    /// <summary>Gets the snapshot chunk that was read with the message.</summary>
    internal ReadOnlyMemory<byte> SnapshotData => _readSnapshot?.Data.Memory ?? default;

    /// <summary>Gets the message that was read.</summary>
    internal RaftMessage ToMessage() =>
        new()
        {
            Type = _type,
            To = _to,
            From = _from,
            Term = _term,
            LogTerm = _logTerm,
            Index = _index,
            Entries = _entries.AsMemory(0, _entryCount),
            Commit = _commit,
            Snapshot = _readSnapshot is null ? null : FromWire(_readSnapshot),
            Reject = _reject,
            RejectHint = _rejectHint,
            Context = _context,
        };

    public override int CalculateSize()
    {
        RaftMessage m = _written;
        int size =
            Number((ulong)m.Type)
            + Number(m.To)
            + Number(m.From)
            + Number(m.Term)
            + Number(m.LogTerm)
            + Number(m.Index)
            + Number(m.Commit)
            + (m.Reject ? 2 : 0)
            + Number(m.RejectHint)
            + (m.Context.IsEmpty ? 0 : 1 + CodedOutputStream.ComputeLengthSize(m.Context.Length) + m.Context.Length)
            + (_snapshot is null ? 0 : 1 + CodedOutputStream.ComputeMessageSize(_snapshot));
        foreach (ref readonly LogEntry entry in m.Entries.Span)
        {
            int length = EntryWire.Size(entry);
            size += 1 + CodedOutputStream.ComputeLengthSize(length) + length;
        }

        return size;
    }

    public override void InternalWriteTo(ref WriteContext output)
    {
        RaftMessage m = _written;
        Write(ref output, TypeTag, (ulong)m.Type);
        Write(ref output, ToTag, m.To);
        Write(ref output, FromTag, m.From);
        Write(ref output, TermTag, m.Term);
        Write(ref output, LogTermTag, m.LogTerm);
        Write(ref output, IndexTag, m.Index);
        foreach (ref readonly LogEntry entry in m.Entries.Span)
        {
            output.WriteTag(EntriesTag);
            output.WriteLength(EntryWire.Size(entry));
            EntryWire.Write(ref output, entry);
        }

        Write(ref output, CommitTag, m.Commit);
        if (_snapshot is not null)
        {
            output.WriteTag(SnapshotTag);
            output.WriteMessage(_snapshot);
        }

        Write(ref output, RejectTag, m.Reject ? 1UL : 0);
        Write(ref output, RejectHintTag, m.RejectHint);
        if (!m.Context.IsEmpty)
        {
            output.WriteTag(ContextTag);
            output.WriteBytes(UnsafeByteOperations.UnsafeWrap(m.Context));
        }
    }

    public override void InternalMergeFrom(ref ParseContext input)
    {
        uint tag;
        while ((tag = input.ReadTag()) != 0)
        {
            switch (tag)
            {
                case TypeTag:
                    // Unknown types are rejected later, with an error that contains the type.
                    int type = input.ReadEnum();
                    _type = type is > 0 and <= byte.MaxValue ? (MessageType)type : 0;
                    break;
                case ToTag:
                    _to = input.ReadUInt64();
                    break;
                case FromTag:
                    _from = input.ReadUInt64();
                    break;
                case TermTag:
                    _term = input.ReadUInt64();
                    break;
                case LogTermTag:
                    _logTerm = input.ReadUInt64();
                    break;
                case IndexTag:
                    _index = input.ReadUInt64();
                    break;
                case EntriesTag:
                    ReadEntry(ref input);
                    break;
                case CommitTag:
                    _commit = input.ReadUInt64();
                    break;
                case SnapshotTag:
                    input.ReadMessage(_readSnapshot ??= new Api.Raftpb.Snapshot());
                    break;
                case RejectTag:
                    _reject = input.ReadBool();
                    break;
                case RejectHintTag:
                    _rejectHint = input.ReadUInt64();
                    break;
                case ContextTag:
                    _context = input.ReadBytes().Memory;
                    break;
                default:
                    _ = UnknownFieldSet.MergeFieldFrom(null, ref input);
                    break;
            }
        }
    }

    private void ReadEntry(ref ParseContext input)
    {
        _entry ??= new EntryWire();
        input.ReadMessage(_entry);
        if (_entryCount == _entries.Length)
        {
            Array.Resize(ref _entries, Math.Max(4, _entryCount * 2));
        }

        _entries[_entryCount++] = _entry.Take();
    }

    // Snapshots are rare, so they use the generated messages.
    private static Api.Raftpb.Snapshot ToWire(SnapshotMetadata snapshot, ReadOnlyMemory<byte> data)
    {
        ConfState from = snapshot.Configuration;
        var members = new Api.Raftpb.ConfState
        {
            Voters = { from.Voters },
            Learners = { from.Learners },
            VotersOutgoing = { from.VotersOutgoing },
            LearnersNext = { from.LearnersNext },
        };
        var wire = new Api.Raftpb.Snapshot
        {
            Metadata = new()
            {
                ConfState = members,
                Index = snapshot.Index,
                Term = snapshot.Term,
            },
        };

        // Set these only when needed, because proto2 serializes any field that was set, even to its default.
        if (from.AutoLeave)
        {
            members.AutoLeave = true;
        }

        if (!data.IsEmpty)
        {
            wire.Data = UnsafeByteOperations.UnsafeWrap(data);
        }

        return wire;
    }

    // Returns null for an empty snapshot, which some members send with every message.
    private static SnapshotMetadata? FromWire(Api.Raftpb.Snapshot wire)
    {
        Api.Raftpb.SnapshotMetadata metadata = wire.Metadata ?? new();
        if (metadata.Index == 0 && wire.Data.IsEmpty)
        {
            return null;
        }

        Api.Raftpb.ConfState members = metadata.ConfState ?? new();
        return new SnapshotMetadata(
            metadata.Index,
            metadata.Term,
            new ConfState(members.Voters, members.Learners, members.VotersOutgoing, members.LearnersNext, members.AutoLeave)
        );
    }

    private static int Number(ulong value) => value == 0 ? 0 : 1 + CodedOutputStream.ComputeUInt64Size(value);

    private static void Write(ref WriteContext output, uint tag, ulong value)
    {
        if (value != 0)
        {
            output.WriteTag(tag);
            output.WriteUInt64(value);
        }
    }
}
