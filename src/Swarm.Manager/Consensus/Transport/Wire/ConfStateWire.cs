// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace Swarm.Raft.Grpc.Wire;

/// <summary>
/// Encodes a configuration as <c>raftpb.ConfState</c>. Lists are written unpacked, as in proto2. Packed lists can also be read.
/// </summary>
internal sealed class ConfStateWire : WireMessage<ConfStateWire>
{
    private const uint AutoLeaveTag = (5 << 3) | 0;
    private readonly List<ulong>[] _lists = [[], [], [], []];
    private bool _autoLeave;

    internal ConfStateWire()
    {
    }

    internal ConfStateWire(ConfState state)
    {
        _lists[0].AddRange(state.Voters);
        _lists[1].AddRange(state.Learners);
        _lists[2].AddRange(state.VotersOutgoing);
        _lists[3].AddRange(state.LearnersNext);
        _autoLeave = state.AutoLeave;
    }

    public override MessageDescriptor Descriptor => Api.Raftpb.ConfState.Descriptor;

    internal ConfState ToState() => new(_lists[0], _lists[1], _lists[2], _lists[3], _autoLeave);

    public override int CalculateSize() =>
        _lists.Sum(static list => list.Sum(static id => 1 + CodedOutputStream.ComputeUInt64Size(id))) + (_autoLeave ? 2 : 0);

    public override void InternalWriteTo(ref WriteContext output)
    {
        for (uint field = 1; field <= 4; field++)
        {
            foreach (ulong id in _lists[field - 1])
            {
                output.WriteTag(field << 3);
                output.WriteUInt64(id);
            }
        }

        if (_autoLeave)
        {
            output.WriteTag(AutoLeaveTag);
            output.WriteBool(true);
        }
    }

    public override void InternalMergeFrom(ref ParseContext input)
    {
        uint tag;
        while ((tag = input.ReadTag()) != 0)
        {
            uint field = tag >> 3;
            if (tag == AutoLeaveTag)
            {
                _autoLeave = input.ReadBool();
            }
            else if (field is >= 1 and <= 4 && (tag & 7) == 0)
            {
                _lists[field - 1].Add(input.ReadUInt64());
            }
            else if (field is >= 1 and <= 4 && (tag & 7) == 2)
            {
                ReadPacked(input.ReadBytes(), _lists[field - 1]);
            }
            else
            {
                _ = UnknownFieldSet.MergeFieldFrom(null, ref input);
            }
        }
    }

    private static void ReadPacked(ByteString packed, List<ulong> list)
    {
        using CodedInputStream ids = packed.CreateCodedInput();
        while (!ids.IsAtEnd)
        {
            list.Add(ids.ReadUInt64());
        }
    }
}
