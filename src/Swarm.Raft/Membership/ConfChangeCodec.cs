// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// Encodes and decodes membership changes as protobuf: ConfChange { 1 id, 2 type, 3 node_id, 4 context }, ConfChangeV2 { 1 transition, 2
/// changes { 1 type, 2 node_id }, 3 context }. Hand-written to keep the package free of dependencies.
/// </summary>
internal static class ConfChangeCodec
{
    private const int Varint = 0;
    private const int Bytes = 2;

    internal static byte[] Encode(ConfChange change)
    {
        var to = new List<byte>();
        WriteNumber(to, 1, change.Id);
        WriteNumber(to, 2, (ulong)change.Type);
        WriteNumber(to, 3, change.NodeId);
        WriteBytes(to, 4, change.Context.Span);
        return [.. to];
    }

    internal static byte[] Encode(ConfChangeV2 change)
    {
        var to = new List<byte>();
        if (change.Transition != ConfChangeTransition.Auto)
        {
            WriteNumber(to, 1, (ulong)change.Transition);
        }

        foreach (ConfChangeSingle single in change.Changes)
        {
            var inner = new List<byte>();
            WriteNumber(inner, 1, (ulong)single.Type);
            WriteNumber(inner, 2, single.NodeId);
            WriteVarint(to, (2 << 3) | Bytes);
            WriteVarint(to, (ulong)inner.Count);
            to.AddRange(inner);
        }

        WriteBytes(to, 3, change.Context.Span);
        return [.. to];
    }

    internal static ConfChange Decode(ReadOnlySpan<byte> data)
    {
        ulong id = 0,
            type = 0,
            node = 0;
        ReadOnlyMemory<byte> context = default;
        for (int at = 0; at < data.Length; )
        {
            (int field, ulong number, ReadOnlySpan<byte> bytes) = Next(data, ref at, out bool isBytes);
            switch (field, isBytes)
            {
                case (1, false):
                    id = number;
                    break;
                case (2, false):
                    type = number;
                    break;
                case (3, false):
                    node = number;
                    break;
                case (4, true):
                    context = bytes.ToArray();
                    break;
            }
        }

        return new ConfChange(TypeOf(type), node, context, id);
    }

    internal static ConfChangeV2 DecodeV2(ReadOnlySpan<byte> data)
    {
        ulong transition = 0;
        var changes = new List<ConfChangeSingle>();
        ReadOnlyMemory<byte> context = default;
        for (int at = 0; at < data.Length; )
        {
            (int field, ulong number, ReadOnlySpan<byte> bytes) = Next(data, ref at, out bool isBytes);
            switch (field, isBytes)
            {
                case (1, false):
                    transition = number;
                    break;
                case (2, true):
                    changes.Add(Single(bytes));
                    break;
                case (3, true):
                    context = bytes.ToArray();
                    break;
            }
        }

        return transition <= (ulong)ConfChangeTransition.JointExplicit
            ? new ConfChangeV2(changes, (ConfChangeTransition)transition, context)
            : throw new FormatException($"a membership change has unknown transition {transition}");
    }

    private static ConfChangeSingle Single(ReadOnlySpan<byte> data)
    {
        ulong type = 0,
            node = 0;
        for (int at = 0; at < data.Length; )
        {
            (int field, ulong number, _) = Next(data, ref at, out bool isBytes);
            switch (field, isBytes)
            {
                case (1, false):
                    type = number;
                    break;
                case (2, false):
                    node = number;
                    break;
            }
        }

        return new ConfChangeSingle(TypeOf(type), node);
    }

    private static ConfChangeType TypeOf(ulong number) =>
        number <= (ulong)ConfChangeType.AddLearnerNode
            ? (ConfChangeType)number
            : throw new FormatException($"a membership change has unknown type {number}");

    private static Field Next(ReadOnlySpan<byte> data, ref int at, out bool isBytes)
    {
        ulong tag = ReadVarint(data, ref at);
        int field = (int)Math.Min(tag >> 3, int.MaxValue);
        isBytes = (tag & 7) == Bytes;
        switch (tag & 7)
        {
            case Varint:
                return new Field(field, ReadVarint(data, ref at), default);
            case 1:
                return new Field(0, 0, Take(data, ref at, 8));
            case 5:
                return new Field(0, 0, Take(data, ref at, 4));
            case Bytes:
                return new Field(field, 0, Take(data, ref at, ReadVarint(data, ref at)));
            default:
                throw new FormatException($"a membership change has an unknown wire type before byte {at}");
        }
    }

    private static ReadOnlySpan<byte> Take(ReadOnlySpan<byte> data, ref int at, ulong count)
    {
        if (count > (ulong)(data.Length - at))
        {
            throw new FormatException($"a membership change is truncated at byte {at}");
        }

        ReadOnlySpan<byte> taken = data.Slice(at, (int)count);
        at += (int)count;
        return taken;
    }

    private static ulong ReadVarint(ReadOnlySpan<byte> data, ref int at)
    {
        ulong value = 0;
        for (int shift = 0; shift < 64; shift += 7)
        {
            if (at == data.Length)
            {
                throw new FormatException($"a membership change is truncated at byte {at}");
            }

            byte next = data[at++];
            value |= (ulong)(next & 0x7f) << shift;
            if (next < 0x80)
            {
                return value;
            }
        }

        throw new FormatException($"a membership change contains a varint longer than 64 bits before byte {at}");
    }

    private static void WriteNumber(List<byte> to, int field, ulong value)
    {
        WriteVarint(to, ((ulong)field << 3) | Varint);
        WriteVarint(to, value);
    }

    private static void WriteBytes(List<byte> to, int field, ReadOnlySpan<byte> value)
    {
        if (!value.IsEmpty)
        {
            WriteVarint(to, ((ulong)field << 3) | Bytes);
            WriteVarint(to, (ulong)value.Length);
            to.AddRange(value.ToArray());
        }
    }

    private static void WriteVarint(List<byte> to, ulong value)
    {
        for (; value >= 0x80; value >>= 7)
        {
            to.Add((byte)(value | 0x80));
        }

        to.Add((byte)value);
    }

    private readonly ref struct Field(int number, ulong value, ReadOnlySpan<byte> bytes)
    {
        private readonly ReadOnlySpan<byte> _bytes = bytes;

        internal void Deconstruct(out int field, out ulong number2, out ReadOnlySpan<byte> content)
        {
            field = number;
            number2 = value;
            content = _bytes;
        }
    }
}
