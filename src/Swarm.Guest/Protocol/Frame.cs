// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;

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

    /// <summary>Copies bytes until a special one or the end of either span, and returns their count. May overwrite the target's rest.</summary>
    /// <remarks>Compressed data has a special byte in every 128, so searching and copying in separate calls would be slow.</remarks>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int CopyPlain(ReadOnlySpan<byte> source, Span<byte> target)
    {
        int limit = Math.Min(source.Length, target.Length);
        int count = 0;
        for (; count <= limit - Vector128<byte>.Count; count += Vector128<byte>.Count)
        {
            Vector128<byte> bytes = Vector128.LoadUnsafe(ref MemoryMarshal.GetReference(source), (nuint)count);
            bytes.StoreUnsafe(ref MemoryMarshal.GetReference(target), (nuint)count);

            // The two special bytes differ only in their lowest bit.
            uint special = Vector128.Equals(bytes | Vector128<byte>.One, Vector128.Create(Escape)).ExtractMostSignificantBits();
            if (special != 0)
            {
                return count + BitOperations.TrailingZeroCount(special);
            }
        }

        for (; count < limit && source[count] is not (Delimiter or Escape); count++)
        {
            target[count] = source[count];
        }

        return count;
    }

    private static int WriteEscaped(ReadOnlySpan<byte> source, Span<byte> target)
    {
        for (int length = 0; ; )
        {
            int count = CopyPlain(source, target[length..]);
            length += count;
            if (count == source.Length)
            {
                return length;
            }

            target[length++] = Escape;
            target[length++] = (byte)(source[count] - Delimiter);
            source = source[(count + 1)..];
        }
    }
}

/// <summary>Splits a byte stream into frames, and skips anything incomplete or too long. Not thread-safe.</summary>
internal sealed class FrameReader(int maxPayloadBytes)
{
    private byte[] _bytes = [];
    private int _count;
    private bool _isEscaped;
    private bool _isTooLong;

    /// <summary>Consumes input up to the end of the next frame. Returns null if it needs more input.</summary>
    /// <returns>The frame. Its payload is valid until the next call.</returns>
    public Frame? Read(ref ReadOnlyMemory<byte> input)
    {
        ReadOnlySpan<byte> rest = input.Span;
        int needed = Math.Min(_count + rest.Length, Frame.HeaderBytes + maxPayloadBytes);
        if (needed > _bytes.Length)
        {
            Array.Resize(ref _bytes, Math.Clamp(2 * _bytes.Length, needed, Frame.HeaderBytes + maxPayloadBytes));
        }

        Frame? frame = null;
        while (frame is null && !rest.IsEmpty)
        {
            int plain = _isEscaped ? 0 : Frame.CopyPlain(rest, _bytes.AsSpan(_count));
            _count += plain;
            rest = rest[plain..];
            if (rest is [Frame.Escape, (0 or 1) and byte escaped, ..] && !_isEscaped && _count < _bytes.Length)
            {
                _bytes[_count++] = (byte)(Frame.Delimiter + escaped);
                rest = rest[2..];
            }
            else if (!rest.IsEmpty)
            {
                frame = ReadByte(rest[0]);
                rest = rest[1..];
            }
        }

        input = input[^rest.Length..];
        return frame;
    }

    // Handles the rare bytes: a delimiter, an escape that is split between two inputs, and those that have no room.
    private Frame? ReadByte(byte value)
    {
        bool wasEscaped = _isEscaped;
        _isEscaped = value == Frame.Escape;
        if (value == Frame.Delimiter)
        {
            Frame? frame = _isTooLong ? null : Frame.Parse(_bytes.AsMemory(0, _count));
            _count = 0;
            _isTooLong = false;
            return frame;
        }

        _isTooLong |= _count == _bytes.Length;
        if (wasEscaped && !_isTooLong)
        {
            _bytes[_count++] = (byte)(Frame.Delimiter + value);
        }

        return null;
    }
}
