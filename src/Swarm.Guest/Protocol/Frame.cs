// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Buffers.Binary;

namespace Swarm.Guest;

/// <summary>One message on a container's standard input or output.</summary>
/// <remarks>
/// A node can disconnect in the middle of a frame, and the engine doesn't tell the guest. So frames are delimited and escaped as in SLIP
/// (RFC 1055), which lets the next session find its start without trusting any payload. Neither special byte occurs in UTF-8.
/// </remarks>
/// <param name="Sequence">Counts the sender's frames in this session, to detect a lost one.</param>
internal readonly record struct Frame(uint Session, uint Sequence, uint Channel, FrameKind Kind, ReadOnlyMemory<byte> Payload)
{
    public const int HeaderBytes = 17;
    public const byte Delimiter = 0xC0;
    public const byte Escape = 0xC1;

    public void WriteTo(IBufferWriter<byte> output)
    {
        Span<byte> header = stackalloc byte[HeaderBytes];
        BinaryPrimitives.WriteUInt32LittleEndian(header, Session);
        BinaryPrimitives.WriteUInt32LittleEndian(header[4..], Sequence);
        BinaryPrimitives.WriteUInt32LittleEndian(header[8..], Channel);
        BinaryPrimitives.WriteInt32LittleEndian(header[12..], Payload.Length);
        header[16] = (byte)Kind;

        Span<byte> target = output.GetSpan((2 * (HeaderBytes + Payload.Length)) + 2);
        target[0] = Delimiter;
        int length = 1 + WriteEscaped(header, target[1..]);
        length += WriteEscaped(Payload.Span, target[length..]);
        target[length] = Delimiter;
        output.Advance(length + 1);
    }

    /// <summary>Parses unescaped bytes, without copying them. Returns null if they aren't exactly one frame.</summary>
    public static Frame? Parse(ReadOnlyMemory<byte> bytes)
    {
        ReadOnlySpan<byte> span = bytes.Span;
        if (span.Length < HeaderBytes || BinaryPrimitives.ReadInt32LittleEndian(span[12..]) != span.Length - HeaderBytes)
        {
            return null;
        }

        return new Frame(
            BinaryPrimitives.ReadUInt32LittleEndian(span),
            BinaryPrimitives.ReadUInt32LittleEndian(span[4..]),
            BinaryPrimitives.ReadUInt32LittleEndian(span[8..]),
            (FrameKind)span[16],
            bytes[HeaderBytes..]
        );
    }

    private static int WriteEscaped(ReadOnlySpan<byte> source, Span<byte> target)
    {
        int length = 0;
        for (int special; (special = source.IndexOfAny(Delimiter, Escape)) >= 0; source = source[(special + 1)..])
        {
            source[..special].CopyTo(target[length..]);
            length += special;
            target[length++] = Escape;
            target[length++] = (byte)(source[special] - Delimiter);
        }

        source.CopyTo(target[length..]);
        return length + source.Length;
    }
}

/// <summary>Splits a byte stream into frames, and skips anything incomplete or too long. Not thread-safe.</summary>
internal sealed class FrameReader(int maxPayloadBytes)
{
    private readonly ArrayBufferWriter<byte> _bytes = new();
    private bool _isEscaped;
    private bool _isTooLong;

    /// <summary>Consumes input up to the end of the next frame. Returns null if it needs more input.</summary>
    /// <returns>The frame. Its payload is valid until the next call.</returns>
    public Frame? Read(ref ReadOnlyMemory<byte> input)
    {
        ReadOnlySpan<byte> rest = input.Span;
        Frame? frame = null;
        while (frame is null && !rest.IsEmpty)
        {
            int used = 1;
            if (rest[0] == Frame.Delimiter)
            {
                frame = _isTooLong ? null : Frame.Parse(_bytes.WrittenMemory);
                _bytes.ResetWrittenCount();
                _isTooLong = false;
            }
            else if (_isEscaped)
            {
                Append([(byte)(Frame.Delimiter + rest[0])]);
            }
            else if (rest[0] != Frame.Escape)
            {
                int special = rest.IndexOfAny(Frame.Delimiter, Frame.Escape);
                used = special < 0 ? rest.Length : special;
                Append(rest[..used]);
            }

            _isEscaped = rest[0] == Frame.Escape;
            rest = rest[used..];
        }

        input = input[^rest.Length..];
        return frame;
    }

    private void Append(ReadOnlySpan<byte> bytes)
    {
        _isTooLong |= _bytes.WrittenCount + bytes.Length > Frame.HeaderBytes + maxPayloadBytes;
        if (!_isTooLong)
        {
            _bytes.Write(bytes);
        }
    }
}
