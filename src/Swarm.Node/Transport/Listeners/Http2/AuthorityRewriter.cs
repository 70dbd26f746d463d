// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Buffers.Binary;

namespace Swarm.Hosting;

/// <summary>Rewrites the <c>:authority</c> header in the data that a client sends over an HTTP/2 connection (RFC 9113).</summary>
/// <remarks>
/// gRPC clients written in Go send the path of the unix socket as <c>:authority</c>, either raw or percent-encoded. Kestrel rejects both
/// forms with a protocol error before it runs any application code. This class decodes each header block, replaces an invalid authority
/// with <c>localhost</c>, and encodes the block again. All other frames pass through unchanged. The class does no I/O, and the input can be
/// split at any byte. Not thread-safe.
/// </remarks>
internal sealed class AuthorityRewriter
{
    /// <summary>The header table size that the server must advertise, which is also the HTTP/2 default.</summary>
    public const int HeaderTableSize = 4096;

    /// <summary>The maximum size of one header block in bytes, encoded or decoded.</summary>
    public const int MaxHeaderListSize = 64 * 1024;

    private const int FrameHeaderSize = 9;
    private const int MaxFrameSize = 16_384;
    private const byte HeadersFrame = 1;
    private const byte ContinuationFrame = 9;
    private const byte EndStream = 0x1;
    private const byte EndHeaders = 0x4;
    private const byte Padded = 0x8;
    private const byte Priority = 0x20;

    private static readonly byte[] Replacement = "localhost"u8.ToArray();
    private static readonly SearchValues<byte> HostBytes = SearchValues.Create(
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._:[]"u8
    );

    private readonly HpackDecoder _decoder = new(HeaderTableSize, MaxHeaderListSize);
    private readonly byte[] _frameHeader = new byte[FrameHeaderSize];
    private readonly ArrayBufferWriter<byte> _block = new();
    private readonly ArrayBufferWriter<byte> _payload = new();
    private int _prefaceRemaining = Preface.Length;
    private int _headerFilled;
    private int _payloadRemaining;
    private bool _passThrough;
    private uint _openStream;
    private byte _openFlags;

    private static ReadOnlySpan<byte> Preface => "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8;

    /// <summary>Processes incoming data and writes the result for Kestrel.</summary>
    /// <param name="input">The next chunk of the stream, of any size.</param>
    /// <param name="output">Receives the rewritten data.</param>
    /// <exception cref="HpackException">The data is not valid HTTP/2, or a limit is exceeded. Close the connection.</exception>
    public void Push(ReadOnlySpan<byte> input, IBufferWriter<byte> output)
    {
        while (!input.IsEmpty)
        {
            if (_prefaceRemaining > 0)
            {
                PassPreface(ref input, output);
            }
            else if (_payloadRemaining > 0)
            {
                ReadPayload(ref input, output);
            }
            else
            {
                ReadFrameHeader(ref input, output);
            }
        }
    }

    /// <summary>Checks whether Kestrel would reject this value as an authority.</summary>
    public static bool IsInvalid(ReadOnlySpan<byte> authority) => authority.ContainsAnyExcept(HostBytes);

    private void PassPreface(ref ReadOnlySpan<byte> input, IBufferWriter<byte> output)
    {
        int count = Math.Min(_prefaceRemaining, input.Length);
        if (!input[..count].SequenceEqual(Preface.Slice(Preface.Length - _prefaceRemaining, count)))
        {
            throw new HpackException("the client is not using HTTP/2");
        }

        output.Write(input[..count]);
        input = input[count..];
        _prefaceRemaining -= count;
    }

    private void ReadFrameHeader(ref ReadOnlySpan<byte> input, IBufferWriter<byte> output)
    {
        int count = Math.Min(FrameHeaderSize - _headerFilled, input.Length);
        input[..count].CopyTo(_frameHeader.AsSpan(_headerFilled));
        input = input[count..];
        _headerFilled += count;
        if (_headerFilled < FrameHeaderSize)
        {
            return;
        }

        _headerFilled = 0;
        _payloadRemaining = (_frameHeader[0] << 16) | (_frameHeader[1] << 8) | _frameHeader[2];
        if (_payloadRemaining > MaxFrameSize)
        {
            throw new HpackException("a frame exceeds the server's maximum frame size");
        }

        byte type = _frameHeader[3];
        if (_openStream != 0 && (type != ContinuationFrame || StreamId() != _openStream))
        {
            throw new HpackException("a header block was interrupted by another frame");
        }

        if (_openStream == 0 && type == ContinuationFrame)
        {
            throw new HpackException("received a CONTINUATION frame without a preceding HEADERS frame");
        }

        _passThrough = type is not (HeadersFrame or ContinuationFrame);
        if (_passThrough)
        {
            output.Write(_frameHeader);
        }
        else if (_payloadRemaining == 0)
        {
            EndHeaderFrame(output);
        }
    }

    private void ReadPayload(ref ReadOnlySpan<byte> input, IBufferWriter<byte> output)
    {
        int count = Math.Min(_payloadRemaining, input.Length);
        (_passThrough ? output : _payload).Write(input[..count]);
        input = input[count..];
        _payloadRemaining -= count;
        if (_payloadRemaining == 0 && !_passThrough)
        {
            EndHeaderFrame(output);
        }
    }

    private void EndHeaderFrame(IBufferWriter<byte> output)
    {
        byte flags = _frameHeader[4];
        ReadOnlySpan<byte> payload = _payload.WrittenSpan;
        if (_frameHeader[3] == HeadersFrame)
        {
            payload = StripPadding(payload, flags);
            _openStream = StreamId();
            _openFlags = (byte)(flags & EndStream);
            if (_openStream == 0)
            {
                throw new HpackException("a HEADERS frame has no stream id");
            }
        }

        if (_block.WrittenCount + payload.Length > MaxHeaderListSize)
        {
            throw new HpackException($"the headers are larger than {MaxHeaderListSize} bytes");
        }

        _block.Write(payload);
        _payload.ResetWrittenCount();
        if ((flags & EndHeaders) != 0)
        {
            WriteBlock(output);
        }
    }

    // Priorities are removed too: RFC 9113 deprecates them and Kestrel ignores them.
    private static ReadOnlySpan<byte> StripPadding(ReadOnlySpan<byte> payload, byte flags)
    {
        int start = ((flags & Padded) != 0 ? 1 : 0) + ((flags & Priority) != 0 ? 5 : 0);
        int padding = (flags & Padded) != 0 && payload.Length > 0 ? payload[0] : 0;
        return start + padding <= payload.Length
            ? payload[start..^padding]
            : throw new HpackException("the header padding is longer than the frame");
    }

    private void WriteBlock(IBufferWriter<byte> output)
    {
        var encoded = new ArrayBufferWriter<byte>(_block.WrittenCount + 64);
        foreach (HeaderField field in _decoder.Decode(_block.WrittenSpan))
        {
            HpackEncoder.Encode(ReplaceInvalidAuthority(field), encoded);
        }

        ReadOnlySpan<byte> remaining = encoded.WrittenSpan;
        byte type = HeadersFrame;
        byte flags = _openFlags;
        do
        {
            ReadOnlySpan<byte> chunk = remaining[..Math.Min(remaining.Length, MaxFrameSize)];
            remaining = remaining[chunk.Length..];
            WriteFrame(output, type, (byte)(flags | (remaining.IsEmpty ? EndHeaders : 0)), chunk);
            type = ContinuationFrame;
            flags = 0;
        } while (!remaining.IsEmpty);

        _block.ResetWrittenCount();
        _openStream = 0;
    }

    private void WriteFrame(IBufferWriter<byte> output, byte type, byte flags, ReadOnlySpan<byte> payload)
    {
        Span<byte> header = output.GetSpan(FrameHeaderSize);
        header[0] = (byte)(payload.Length >> 16);
        header[1] = (byte)(payload.Length >> 8);
        header[2] = (byte)payload.Length;
        header[3] = type;
        header[4] = flags;
        BinaryPrimitives.WriteUInt32BigEndian(header[5..], _openStream);
        output.Advance(FrameHeaderSize);
        output.Write(payload);
    }

    private static HeaderField ReplaceInvalidAuthority(HeaderField field)
    {
        bool isAuthority = field.Name.AsSpan().SequenceEqual(":authority"u8) || field.Name.AsSpan().SequenceEqual("host"u8);
        return isAuthority && IsInvalid(field.Value) ? field with { Value = Replacement } : field;
    }

    private uint StreamId() => BinaryPrimitives.ReadUInt32BigEndian(_frameHeader.AsSpan(5)) & 0x7fff_ffff;
}

/// <summary>
/// A stateless HPACK encoder that writes only literals, leaving the receiver's dynamic table empty (RFC 7541 §6.2.2, §6.2.3).
/// </summary>
internal static class HpackEncoder
{
    public static void Encode(HeaderField field, IBufferWriter<byte> output)
    {
        output.GetSpan(1)[0] = (byte)(field.IsSensitive ? 0x10 : 0x00);
        output.Advance(1);
        WriteString(field.Name, output);
        WriteString(field.Value, output);
    }

    private static void WriteString(ReadOnlySpan<byte> text, IBufferWriter<byte> output)
    {
        const int Mask = 0x7f;
        int length = text.Length;
        Span<byte> head = output.GetSpan(8);
        int at = 0;
        if (length < Mask)
        {
            head[at++] = (byte)length;
        }
        else
        {
            head[at++] = Mask;
            for (length -= Mask; length >= 0x80; length >>= 7)
            {
                head[at++] = (byte)(0x80 | (length & 0x7f));
            }

            head[at++] = (byte)length;
        }

        output.Advance(at);
        output.Write(text);
    }
}
