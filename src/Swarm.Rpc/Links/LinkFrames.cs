// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Buffers.Binary;
using System.Net.Security;
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api.Ext;

namespace Swarm.Rpc.Links;

internal enum FrameType : byte
{
    /// <summary>From the server, once: a <see cref="LinkGreeting"/>.</summary>
    Greeting = 1,

    /// <summary>From the server: further calls need a new link.</summary>
    GoAway,

    /// <summary>From the client: a <see cref="LinkCallStart"/>.</summary>
    Start,

    /// <summary>A part of a message, which further parts follow.</summary>
    Part,

    /// <summary>A message, or its last part.</summary>
    Message,

    /// <summary>From the client: no more messages follow.</summary>
    Complete,

    /// <summary>From the client: the call has ended.</summary>
    Cancel,

    /// <summary>From the server: a <see cref="LinkCallStatus"/> with the headers of the response.</summary>
    Headers,

    /// <summary>From the server: a <see cref="LinkCallStatus"/> with the result and the trailers.</summary>
    End,

    /// <summary>The number of further bytes that the receiver of this frame can send in the call.</summary>
    Credit,
}

/// <summary>The format of a link: frames with a type (1 byte), the number of a call (4), a length (4) and a payload. Numbers are big-endian.</summary>
internal static class LinkFrames
{
    public const int HeaderSize = 9;
    public const int MaxPayloadSize = 64 * 1024;

    // Parsed data can need fifty times its size. So these limits bound the time for which one frame or request keeps a vital thread.
    public const int MaxStartSize = 4 * 1024;
    public const int MaxHeaders = 32;
    public const int MaxRequestSizeOfWorker = 320 * 1024;

    /// <summary>Gets the name of links in the handshake of TLS (ALPN).</summary>
    public static SslApplicationProtocol Protocol { get; } = new("swarm-link/1");

    public static void Write(IBufferWriter<byte> output, FrameType type, uint call, ReadOnlySpan<byte> payload)
    {
        Span<byte> frame = output.GetSpan(HeaderSize + payload.Length);
        frame[0] = (byte)type;
        BinaryPrimitives.WriteUInt32BigEndian(frame[1..], call);
        BinaryPrimitives.WriteInt32BigEndian(frame[5..], payload.Length);
        payload.CopyTo(frame[HeaderSize..]);
        output.Advance(HeaderSize + payload.Length);
    }

    /// <summary>Takes the first frame from the input, if it is complete.</summary>
    /// <exception cref="InvalidDataException">The frame is too large.</exception>
    public static bool TryRead(scoped ref ReadOnlySpan<byte> input, out FrameType type, out uint call, out ReadOnlySpan<byte> payload)
    {
        type = default;
        call = 0;
        payload = default;
        if (input.Length < HeaderSize)
        {
            return false;
        }

        uint length = BinaryPrimitives.ReadUInt32BigEndian(input[5..]);
        if (length > MaxPayloadSize)
        {
            throw new InvalidDataException($"a frame has {length} bytes, but the limit is {MaxPayloadSize}");
        }

        if (input.Length < HeaderSize + length)
        {
            return false;
        }

        type = (FrameType)input[0];
        call = BinaryPrimitives.ReadUInt32BigEndian(input[1..]);
        payload = input.Slice(HeaderSize, (int)length);
        input = input[(HeaderSize + (int)length)..];
        return true;
    }

    public static IEnumerable<LinkHeader> ToHeaders(Metadata? metadata) =>
        (metadata ?? []).Select(static entry => new LinkHeader { Key = entry.Key, Value = ByteString.CopyFrom(entry.ValueBytes) });

    /// <exception cref="InvalidDataException">A key is not valid, or there are too many headers.</exception>
    public static Metadata ToMetadata(IReadOnlyCollection<LinkHeader> headers)
    {
        if (headers.Count > MaxHeaders)
        {
            throw new InvalidDataException($"a call has {headers.Count} headers, but the limit is {MaxHeaders}");
        }
        Metadata metadata = [];
        try
        {
            foreach (LinkHeader header in headers)
            {
                metadata.Add(
                    header.Key.EndsWith(Metadata.BinaryHeaderSuffix, StringComparison.Ordinal)
                        ? new Metadata.Entry(header.Key, header.Value.ToByteArray())
                        : new Metadata.Entry(header.Key, header.Value.ToStringUtf8())
                );
            }
        }
        catch (ArgumentException e)
        {
            throw new InvalidDataException("the name of a header is not valid", e);
        }

        return metadata;
    }
}
