// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Buffers.Binary;
using System.Net;
using MessagePack;

namespace Swarm.Agent.Networking;

/// <summary>Writes messages in the format that <see cref="MessageBody"/> reads.</summary>
internal static class GossipWriter
{
    /// <summary>The maximum number of parts in a compound message.</summary>
    public const int MaxParts = 255;

    /// <summary>The fixed overhead of a compound message, in bytes.</summary>
    public const int CompoundOverhead = 2;

    /// <summary>The per-part overhead of a compound message, in bytes.</summary>
    public const int PartOverhead = 2;

    /// <summary>Creates a message.</summary>
    /// <param name="kind">The message kind.</param>
    /// <param name="fields">The fields. Values can be integers, booleans, strings, IP addresses, bytes or null.</param>
    public static byte[] Create(MessageKind kind, params ReadOnlySpan<(string Name, object? Value)> fields)
    {
        var output = new ArrayBufferWriter<byte>();
        Write(output, kind);
        Write(output, fields);
        return output.WrittenSpan.ToArray();
    }

    /// <summary>Writes the leading type byte.</summary>
    public static void Write(IBufferWriter<byte> output, MessageKind kind)
    {
        output.GetSpan(1)[0] = (byte)kind;
        output.Advance(1);
    }

    /// <summary>Writes a map.</summary>
    public static void Write(IBufferWriter<byte> output, params ReadOnlySpan<(string Name, object? Value)> fields)
    {
        var writer = new MessagePackWriter(output) { OldSpec = true };
        writer.WriteMapHeader(fields.Length);
        foreach ((string name, object? value) in fields)
        {
            writer.Write(name);
            switch (value)
            {
                case null:
                    writer.WriteNil();
                    break;
                case bool flag:
                    writer.Write(flag);
                    break;
                case uint number:
                    writer.Write(number);
                    break;
                case int number:
                    writer.Write(number);
                    break;
                case string text:
                    writer.Write(text);
                    break;
                case IPAddress address:
                    writer.Write(address.GetAddressBytes().AsSpan());
                    break;
                case ReadOnlyMemory<byte> bytes:
                    writer.Write(bytes.Span);
                    break;
                default:
                    throw new ArgumentException($"The field {name} has the unsupported type {value.GetType()}.", nameof(fields));
            }
        }

        writer.Flush();
    }

    /// <summary>Creates a <see cref="MessageKind.Data"/> message for a packet.</summary>
    public static byte[] CreateData(ReadOnlySpan<byte> data) => [(byte)MessageKind.Data, .. data];

    /// <summary>Combines messages into one compound message. A single message is returned unchanged.</summary>
    /// <param name="parts">Between 1 and <see cref="MaxParts"/> messages of up to 65,535 bytes each.</param>
    public static ReadOnlyMemory<byte> Join(IReadOnlyList<ReadOnlyMemory<byte>> parts)
    {
        if (parts.Count == 1)
        {
            return parts[0];
        }

        byte[] joined = new byte[CompoundOverhead + parts.Sum(static p => PartOverhead + p.Length)];
        joined[0] = (byte)MessageKind.Compound;
        joined[1] = checked((byte)parts.Count);
        int at = CompoundOverhead + (PartOverhead * parts.Count);
        for (int i = 0; i < parts.Count; i++)
        {
            BinaryPrimitives.WriteUInt16BigEndian(joined.AsSpan(CompoundOverhead + (PartOverhead * i)), checked((ushort)parts[i].Length));
            parts[i].Span.CopyTo(joined.AsSpan(at));
            at += parts[i].Length;
        }

        return joined;
    }
}
