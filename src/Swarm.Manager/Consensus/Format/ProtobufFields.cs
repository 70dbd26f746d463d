// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;

namespace Swarm.Manager;

/// <summary>Finds the fields of a protobuf message in memory, without reading their values.</summary>
internal ref struct ProtobufFields(ReadOnlySpan<byte> message)
{
    private readonly ReadOnlySpan<byte> _message = message;
    private WireFormat.WireType _type;
    private int _number;
    private int _content;

    /// <summary>The position of the current field.</summary>
    public int Start { get; private set; }

    /// <summary>The position after the current field.</summary>
    public int End { get; private set; }

    /// <summary>The value, if the current field is a number.</summary>
    public ulong Value { get; private set; }

    /// <summary>The content, if the current field is a message or a text.</summary>
    public readonly ReadOnlySpan<byte> Content => _message[_content..End];

    /// <summary>Whether all fields were found. False if the rest of the message is invalid.</summary>
    public readonly bool IsAtEnd => End == _message.Length;

    public readonly bool IsNumber(int field) => _number == field && _type == WireFormat.WireType.Varint;

    public readonly bool IsMessage(int field) => _number == field && _type == WireFormat.WireType.LengthDelimited;

    /// <summary>Moves to the next field. Returns false at the end, and if the next field is invalid.</summary>
    public bool MoveNext()
    {
        int at = End;
        if (!TryReadNumber(ref at, out ulong tag) || tag > uint.MaxValue || !TryReadNumber(ref at, out ulong value))
        {
            return false;
        }

        _type = (WireFormat.WireType)(tag & 7);
        _content = at;
        if (_type == WireFormat.WireType.LengthDelimited && value <= (ulong)(_message.Length - at))
        {
            at += (int)value;
        }
        else if (_type != WireFormat.WireType.Varint)
        {
            return false; // No field of a log entry has another type.
        }

        (_number, Start, End, Value) = ((int)(tag >> 3), End, at, value);
        return true;
    }

    private readonly bool TryReadNumber(ref int at, out ulong number)
    {
        number = 0;
        for (int shift = 0; shift < 64 && at < _message.Length; shift += 7)
        {
            byte next = _message[at++];
            number |= (ulong)(next & 0x7f) << shift;
            if (next < 0x80)
            {
                return true;
            }
        }

        return false;
    }
}
