// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using Microsoft.AspNetCore.SignalR;

namespace Swarm.SignalR;

/// <summary>
/// The backplane message type. The numeric values are part of the wire format, and hosts ignore values they don't recognize.
/// </summary>
internal enum EnvelopeKind : byte
{
    ToAll = 0,
    ToConnections = 1,
    ToGroups = 2,
    ToUsers = 3,
    AddToGroup = 4,
    RemoveFromGroup = 5,

    /// <summary>Invokes a client method on a single connection and expects a result.</summary>
    Invoke = 6,

    /// <summary>Asks whether an invocation is still pending on another host.</summary>
    Check = 7,

    /// <summary>Abandons an invocation whose result is no longer needed.</summary>
    Forget = 8,
    Confirmation = 9,
    Result = 10,
}

/// <summary>An immutable backplane message exchanged between the hosts serving a hub.</summary>
/// <param name="Targets">
/// The target connections, groups or users. For a membership change, the connection ID followed by the group name.
/// </param>
internal sealed record Envelope(EnvelopeKind Kind, string[] Targets)
{
    private const int TypicalHeaderBytes = 128;

    /// <summary>Gets the request or invocation ID.</summary>
    public string Id { get; init; } = "";

    public string[] Excluded { get; init; } = [];

    /// <summary>Gets the hub message, serialized once per hub protocol.</summary>
    public SerializedMessage[] Payloads { get; init; } = [];

    public int PayloadBytes
    {
        get
        {
            int bytes = 0;
            foreach (SerializedMessage payload in Payloads)
            {
                bytes += payload.Serialized.Length;
            }

            return bytes;
        }
    }

    /// <summary>Deserializes an envelope without copying its payloads out of the buffer.</summary>
    /// <returns>The envelope, or null if this host sent it.</returns>
    public static Envelope? Read(ReadOnlyMemory<byte> data, ReadOnlySpan<byte> ownId)
    {
        if (ReadBytes(ref data).Span.SequenceEqual(ownId))
        {
            return null;
        }

        var kind = (EnvelopeKind)ReadNumber(ref data);
        string[] targets = ReadStrings(ref data);
        string id = ReadString(ref data);
        string[] excluded = ReadStrings(ref data);
        var payloads = new SerializedMessage[ReadCount(ref data)];
        for (int i = 0; i < payloads.Length; i++)
        {
            payloads[i] = new SerializedMessage(ReadString(ref data), ReadBytes(ref data));
        }

        return new Envelope(kind, targets)
        {
            Id = id,
            Excluded = excluded,
            Payloads = payloads,
        };
    }

    /// <summary>Serializes the envelope. Strings and lists are length-prefixed.</summary>
    public ReadOnlyMemory<byte> Write(ReadOnlySpan<byte> ownId)
    {
        var output = new ArrayBufferWriter<byte>(TypicalHeaderBytes + PayloadBytes);
        WriteBytes(output, ownId);
        WriteNumber(output, (int)Kind);
        WriteStrings(output, Targets);
        WriteString(output, Id);
        WriteStrings(output, Excluded);
        WriteNumber(output, Payloads.Length);
        foreach (SerializedMessage payload in Payloads)
        {
            WriteString(output, payload.ProtocolName);
            WriteBytes(output, payload.Serialized.Span);
        }

        return output.WrittenMemory;
    }

    private static int ReadNumber(ref ReadOnlyMemory<byte> data)
    {
        int number = BinaryPrimitives.ReadInt32LittleEndian(data.Span);
        data = data[sizeof(int)..];
        return number;
    }

    private static int ReadCount(ref ReadOnlyMemory<byte> data)
    {
        int count = ReadNumber(ref data);
        return (uint)count <= data.Length ? count : throw new InvalidDataException("The message did not come from this hub's backplane.");
    }

    private static ReadOnlyMemory<byte> ReadBytes(ref ReadOnlyMemory<byte> data)
    {
        int length = ReadCount(ref data);
        ReadOnlyMemory<byte> bytes = data[..length];
        data = data[length..];
        return bytes;
    }

    private static string ReadString(ref ReadOnlyMemory<byte> data) => Encoding.UTF8.GetString(ReadBytes(ref data).Span);

    private static string[] ReadStrings(ref ReadOnlyMemory<byte> data)
    {
        int count = ReadCount(ref data);
        string[] texts = count == 0 ? [] : new string[count];
        for (int i = 0; i < count; i++)
        {
            texts[i] = ReadString(ref data);
        }

        return texts;
    }

    private static void WriteNumber(ArrayBufferWriter<byte> output, int number)
    {
        BinaryPrimitives.WriteInt32LittleEndian(output.GetSpan(sizeof(int)), number);
        output.Advance(sizeof(int));
    }

    private static void WriteBytes(ArrayBufferWriter<byte> output, ReadOnlySpan<byte> bytes)
    {
        WriteNumber(output, bytes.Length);
        bytes.CopyTo(output.GetSpan(bytes.Length));
        output.Advance(bytes.Length);
    }

    private static void WriteString(ArrayBufferWriter<byte> output, string text)
    {
        int length = Encoding.UTF8.GetByteCount(text);
        WriteNumber(output, length);
        output.Advance(Encoding.UTF8.GetBytes(text, output.GetSpan(length)));
    }

    private static void WriteStrings(ArrayBufferWriter<byte> output, string[] texts)
    {
        WriteNumber(output, texts.Length);
        foreach (string text in texts)
        {
            WriteString(output, text);
        }
    }
}
