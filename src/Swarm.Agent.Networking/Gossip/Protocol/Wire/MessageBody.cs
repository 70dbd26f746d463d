// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Net;
using System.Text;
using MessagePack;

namespace Swarm.Agent.Networking;

/// <summary>
/// An immutable message body, encoded as a MessagePack map. It uses the legacy format, which does not distinguish strings from binary data.
/// </summary>
internal sealed class MessageBody
{
    private const int MaxFields = 32;
    private const int MaxText = 255;

    private readonly Dictionary<string, (long Number, ReadOnlyMemory<byte> Bytes)> _fields;

    private MessageBody(Dictionary<string, (long Number, ReadOnlyMemory<byte> Bytes)> fields) => _fields = fields;

    /// <summary>Reads a map.</summary>
    /// <param name="data">The data, which starts with the map.</param>
    /// <param name="length">The length of the map in bytes.</param>
    /// <returns>The parsed body, whose byte values are slices of <paramref name="data"/>.</returns>
    /// <exception cref="InvalidDataException">The data does not start with a valid map.</exception>
    public static MessageBody Read(ReadOnlyMemory<byte> data, out int length)
    {
        try
        {
            var reader = new MessagePackReader(data);
            int count = reader.ReadMapHeader();
            if (count > MaxFields)
            {
                throw new InvalidDataException($"a message has {count} fields");
            }

            var fields = new Dictionary<string, (long Number, ReadOnlyMemory<byte> Bytes)>(count, StringComparer.Ordinal);
            for (int i = 0; i < count; i++)
            {
                string name = reader.ReadString() ?? "";
                fields[name] = ReadValue(ref reader);
            }

            length = (int)reader.Consumed;
            return new MessageBody(fields);
        }
        catch (Exception e) when (e is MessagePackSerializationException or EndOfStreamException or OverflowException or ArgumentException)
        {
            throw new InvalidDataException("a message is malformed", e);
        }
    }

    /// <summary>Gets a numeric field, or 0 if it is missing.</summary>
    /// <exception cref="InvalidDataException">The number is negative or too large.</exception>
    public uint GetNumber(string name)
    {
        long number = _fields.GetValueOrDefault(name).Number;
        return number is >= 0 and <= uint.MaxValue ? (uint)number : throw new InvalidDataException($"{name} is {number}");
    }

    /// <summary>Gets a boolean field, or false if it is missing.</summary>
    public bool GetFlag(string name) => _fields.GetValueOrDefault(name).Number != 0;

    /// <summary>Gets a string field, or an empty string if it is missing.</summary>
    /// <exception cref="InvalidDataException">The string exceeds 255 bytes.</exception>
    public string GetText(string name)
    {
        ReadOnlyMemory<byte> bytes = GetBytes(name);
        return bytes.Length <= MaxText
            ? Encoding.UTF8.GetString(bytes.Span)
            : throw new InvalidDataException($"{name} has {bytes.Length} bytes");
    }

    /// <summary>Gets a binary field, or an empty buffer if it is missing.</summary>
    public ReadOnlyMemory<byte> GetBytes(string name) => _fields.GetValueOrDefault(name).Bytes;

    /// <summary>Gets an endpoint from an address field and a port field, or null if they are invalid.</summary>
    public IPEndPoint? GetAddress(string address, string port)
    {
        ReadOnlyMemory<byte> bytes = GetBytes(address);
        uint number = GetNumber(port);
        if (bytes.Length is not (4 or 16) || number > ushort.MaxValue)
        {
            return null;
        }

        var ip = new IPAddress(bytes.Span);
        return new IPEndPoint(ip.IsIPv4MappedToIPv6 ? ip.MapToIPv4() : ip, number == 0 ? GossipOptions.DefaultPort : (int)number);
    }

    private static (long Number, ReadOnlyMemory<byte> Bytes) ReadValue(ref MessagePackReader reader)
    {
        switch (reader.NextMessagePackType)
        {
            case MessagePackType.Nil:
                reader.ReadNil();
                return default;
            case MessagePackType.Boolean:
                return (reader.ReadBoolean() ? 1 : 0, default);
            case MessagePackType.Integer:
                return (reader.ReadInt64(), default);
            case MessagePackType.String:
                return (0, ToMemory(reader.ReadStringSequence()));
            case MessagePackType.Binary:
                return (0, ToMemory(reader.ReadBytes()));
            default:
                throw new InvalidDataException($"a message has a field of unsupported type {reader.NextMessagePackType}");
        }
    }

    private static ReadOnlyMemory<byte> ToMemory(ReadOnlySequence<byte>? bytes)
    {
        if (bytes is not { } some)
        {
            return default;
        }

        return some.IsSingleSegment ? some.First : some.ToArray();
    }
}
