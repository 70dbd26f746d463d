// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace Swarm.Raft.Grpc.Wire;

/// <summary>Encodes a snapshot, or a chunk of it, as <c>raftpb.Snapshot</c>.</summary>
internal sealed class SnapshotWire : WireMessage<SnapshotWire>
{
    private const uint DataTag = (1 << 3) | 2, MetadataTag = (2 << 3) | 2;
    private readonly MetadataWire _metadata = new();

    internal ReadOnlyMemory<byte> Data { get; set; }

    internal SnapshotMetadata Metadata
    {
        get => new(_metadata.Index, _metadata.Term, _metadata.Configuration.ToState());
        init
        {
            _metadata = new MetadataWire { Index = value.Index, Term = value.Term, Configuration = new ConfStateWire(value.Configuration) };
        }
    }

    /// <summary>Gets whether the field is empty. Some members send an empty snapshot with every message.</summary>
    internal bool IsEmpty => _metadata.Index == 0 && Data.IsEmpty;

    public override MessageDescriptor Descriptor => Api.Raftpb.Snapshot.Descriptor;

    public override int CalculateSize() =>
        (Data.IsEmpty ? 0 : 1 + CodedOutputStream.ComputeLengthSize(Data.Length) + Data.Length) + 1 + CodedOutputStream.ComputeMessageSize(_metadata);

    public override void InternalWriteTo(ref WriteContext output)
    {
        if (!Data.IsEmpty)
        {
            output.WriteTag(DataTag);
            output.WriteBytes(UnsafeByteOperations.UnsafeWrap(Data));
        }

        output.WriteTag(MetadataTag);
        output.WriteMessage(_metadata);
    }

    public override void InternalMergeFrom(ref ParseContext input)
    {
        uint tag;
        while ((tag = input.ReadTag()) != 0)
        {
            switch (tag)
            {
                case DataTag:
                    Data = input.ReadBytes().Memory;
                    break;
                case MetadataTag:
                    input.ReadMessage(_metadata);
                    break;
                default:
                    _ = UnknownFieldSet.MergeFieldFrom(null, ref input);
                    break;
            }
        }
    }

    private sealed class MetadataWire : WireMessage<MetadataWire>
    {
        private const uint ConfigurationTag = (1 << 3) | 2, IndexTag = (2 << 3) | 0, TermTag = (3 << 3) | 0;

        internal ConfStateWire Configuration { get; init; } = new();

        internal ulong Index { get; set; }

        internal ulong Term { get; set; }

        public override MessageDescriptor Descriptor => Api.Raftpb.SnapshotMetadata.Descriptor;

        public override int CalculateSize() => 1 + CodedOutputStream.ComputeMessageSize(Configuration)
            + 1 + CodedOutputStream.ComputeUInt64Size(Index) + 1 + CodedOutputStream.ComputeUInt64Size(Term);

        public override void InternalWriteTo(ref WriteContext output)
        {
            output.WriteTag(ConfigurationTag);
            output.WriteMessage(Configuration);
            output.WriteTag(IndexTag);
            output.WriteUInt64(Index);
            output.WriteTag(TermTag);
            output.WriteUInt64(Term);
        }

        public override void InternalMergeFrom(ref ParseContext input)
        {
            uint tag;
            while ((tag = input.ReadTag()) != 0)
            {
                switch (tag)
                {
                    case ConfigurationTag:
                        input.ReadMessage(Configuration);
                        break;
                    case IndexTag:
                        Index = input.ReadUInt64();
                        break;
                    case TermTag:
                        Term = input.ReadUInt64();
                        break;
                    default:
                        _ = UnknownFieldSet.MergeFieldFrom(null, ref input);
                        break;
                }
            }
        }
    }
}
