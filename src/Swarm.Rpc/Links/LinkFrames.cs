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
    /// <summary>A <see cref="LinkHandshake"/>, sent once by the server.</summary>
    Greeting = 1,

    /// <summary>Tells the client to use a new link for future calls.</summary>
    GoAway,

    /// <summary>A <see cref="LinkCallStart"/>, sent by the client.</summary>
    Start,

    /// <summary>A non-final message fragment.</summary>
    Part,

    /// <summary>A complete message or its final fragment.</summary>
    Message,

    /// <summary>Indicates that the client has finished sending messages.</summary>
    Complete,

    /// <summary>Indicates that the client has canceled the call.</summary>
    Cancel,

    /// <summary>A <see cref="LinkCallStatus"/> from the server containing the response headers.</summary>
    Headers,

    /// <summary>A <see cref="LinkCallStatus"/> from the server containing the final status and trailers.</summary>
    End,

    /// <summary>Flow-control credit: the number of additional bytes that the recipient may send on the call.</summary>
    Credit,
}

/// <summary>
/// The link wire format. Each frame has a 1-byte type, a 4-byte call number, a 4-byte length and a payload. Integers are big-endian.
/// </summary>
internal static class LinkFrames
{
    public const int HeaderSize = 9;
    public const int MaxPayloadSize = 64 * 1024;

    // Data can expand fiftyfold when parsed. These limits bound how long one frame or request can occupy a dedicated thread.
    public const int MaxStartSize = 4 * 1024;
    public const int MaxHeaders = 32;
    public const int MaxWorkerRequestSize = 320 * 1024;

    /// <summary>Gets the ALPN protocol name for links.</summary>
    public static SslApplicationProtocol Protocol { get; } = new("swarm-link/1");

    /// <summary>Gets the TLS alert no_application_protocol (RFC 7301), with which a server declines a link before the handshake.</summary>
    public static ReadOnlySpan<byte> DeclineAlert => [21, 3, 3, 0, 2, 2, 120];

    public static void Write(IBufferWriter<byte> output, FrameType type, uint call, ReadOnlySpan<byte> payload)
    {
        Span<byte> frame = output.GetSpan(HeaderSize + payload.Length);
        frame[0] = (byte)type;
        BinaryPrimitives.WriteUInt32BigEndian(frame[1..], call);
        BinaryPrimitives.WriteInt32BigEndian(frame[5..], payload.Length);
        payload.CopyTo(frame[HeaderSize..]);
        output.Advance(HeaderSize + payload.Length);
    }

    /// <summary>Consumes the next frame from the input if it is complete.</summary>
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
            throw new InvalidDataException($"a frame is {length} bytes, but the limit is {MaxPayloadSize}");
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
            throw new InvalidDataException("a header name is invalid", e);
        }

        return metadata;
    }
}
