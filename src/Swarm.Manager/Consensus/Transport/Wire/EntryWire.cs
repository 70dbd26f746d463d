// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Swarm.Raft;

namespace Swarm.Manager;

/// <summary>Encodes a log entry as <c>raftpb.Entry</c>. One instance is reused to read all entries in a message.</summary>
internal sealed class EntryWire : WireMessage<EntryWire>
{
    private const uint TypeTag = (1 << 3) | 0,
        TermTag = (2 << 3) | 0,
        IndexTag = (3 << 3) | 0,
        DataTag = (4 << 3) | 2;
    private ulong _term;
    private ulong _index;
    private EntryType _type;
    private ReadOnlyMemory<byte> _data;

    public override MessageDescriptor Descriptor => Api.Raftpb.Entry.Descriptor;

    internal LogEntry Take()
    {
        var entry = new LogEntry(_term, _index, _data, _type);
        _term = 0;
        _index = 0;
        _type = EntryType.Normal;
        _data = default;
        return entry;
    }

    internal static int Size(in LogEntry entry) =>
        (entry.Type == EntryType.Normal ? 0 : 1 + CodedOutputStream.ComputeEnumSize((int)entry.Type))
        + 1
        + CodedOutputStream.ComputeUInt64Size(entry.Term)
        + 1
        + CodedOutputStream.ComputeUInt64Size(entry.Index)
        + (entry.Data.IsEmpty ? 0 : 1 + CodedOutputStream.ComputeLengthSize(entry.Data.Length) + entry.Data.Length);

    internal static void Write(ref WriteContext output, in LogEntry entry)
    {
        if (entry.Type != EntryType.Normal)
        {
            output.WriteTag(TypeTag);
            output.WriteEnum((int)entry.Type);
        }

        output.WriteTag(TermTag);
        output.WriteUInt64(entry.Term);
        output.WriteTag(IndexTag);
        output.WriteUInt64(entry.Index);
        if (!entry.Data.IsEmpty)
        {
            output.WriteTag(DataTag);
            output.WriteBytes(UnsafeByteOperations.UnsafeWrap(entry.Data));
        }
    }

    public override int CalculateSize() => Size(new LogEntry(_term, _index, _data, _type));

    public override void InternalWriteTo(ref WriteContext output) => Write(ref output, new LogEntry(_term, _index, _data, _type));

    public override void InternalMergeFrom(ref ParseContext input)
    {
        uint tag;
        while ((tag = input.ReadTag()) != 0)
        {
            switch (tag)
            {
                case TypeTag:
                    _type = (EntryType)input.ReadEnum();
                    break;
                case TermTag:
                    _term = input.ReadUInt64();
                    break;
                case IndexTag:
                    _index = input.ReadUInt64();
                    break;
                case DataTag:
                    _data = input.ReadBytes().Memory;
                    break;
                default:
                    _ = UnknownFieldSet.MergeFieldFrom(null, ref input);
                    break;
            }
        }
    }
}
