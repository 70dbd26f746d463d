// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;

namespace Swarm.Agent.Networking;

/// <summary>Unpacks messages that contain other messages.</summary>
internal static class GossipReader
{
    private const int MaxDepth = 4;
    private const int ChecksumBytes = 4;

    /// <summary>Unpacks a message.</summary>
    /// <param name="maxBytes">The maximum total size of the decompressed parts.</param>
    /// <param name="process">Called with the kind and body of each innermost message.</param>
    /// <exception cref="InvalidDataException">The message is malformed. Its earlier parts may have been processed.</exception>
    public static void Read(ReadOnlyMemory<byte> message, int maxBytes, Action<MessageKind, ReadOnlyMemory<byte>> process) =>
        Read(message, ref maxBytes, process, depth: 0);

    private static void Read(ReadOnlyMemory<byte> message, ref int maxBytes, Action<MessageKind, ReadOnlyMemory<byte>> process, int depth)
    {
        if (message.IsEmpty || depth > MaxDepth)
        {
            throw new InvalidDataException(message.IsEmpty ? "a message is empty" : "a message is nested too deeply");
        }

        var kind = (MessageKind)message.Span[0];
        ReadOnlyMemory<byte> content = message[1..];
        switch (kind)
        {
            case MessageKind.Checksum when content.Length > ChecksumBytes:
                // Skip the checksum, since authenticated encryption already detects corruption.
                Read(content[ChecksumBytes..], ref maxBytes, process, depth + 1);
                break;
            case MessageKind.Compressed:
                var body = MessageBody.Read(content, out _);
                if (body.GetNumber("Algo") != 0)
                {
                    throw new InvalidDataException("a message uses an unknown compression algorithm");
                }

                ReadOnlyMemory<byte> expanded = Lzw.Decompress(body.GetBytes("Buf").Span, maxBytes);
                maxBytes -= expanded.Length;
                Read(expanded, ref maxBytes, process, depth + 1);
                break;
            case MessageKind.Compound:
                foreach (ReadOnlyMemory<byte> part in Split(content))
                {
                    Read(part, ref maxBytes, process, depth + 1);
                }

                break;
            default:
                process(kind, content);
                break;
        }
    }

    private static List<ReadOnlyMemory<byte>> Split(ReadOnlyMemory<byte> content)
    {
        int count = content.IsEmpty ? 0 : content.Span[0];
        int at = 1 + (GossipWriter.PartOverhead * count);
        var parts = new List<ReadOnlyMemory<byte>>(count);
        for (int i = 0; i < count; i++)
        {
            int length =
                at <= content.Length
                    ? BinaryPrimitives.ReadUInt16BigEndian(content.Span[(1 + (GossipWriter.PartOverhead * i))..])
                    : int.MaxValue;
            if (length > content.Length - at)
            {
                throw new InvalidDataException("a compound message is truncated");
            }

            parts.Add(content.Slice(at, length));
            at += length;
        }

        return parts;
    }
}

/// <summary>The leading type byte of a gossip message. The values match HashiCorp's memberlist, which Docker uses.</summary>
internal enum MessageKind : byte
{
    Ping = 0,
    IndirectPing = 1,
    Ack = 2,
    Suspect = 3,
    Alive = 4,
    Dead = 5,
    Exchange = 6,
    Compound = 7,
    Data = 8,
    Compressed = 9,
    Encrypted = 10,
    Nack = 11,
    Checksum = 12,
    Error = 13,
}
