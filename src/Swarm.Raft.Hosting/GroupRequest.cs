// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Text;

namespace Swarm.Raft.Hosting;

/// <summary>The kind of request that a member forwards to the leader.</summary>
internal enum GroupRequestKind : byte
{
    Propose = 1,
    ChangeMember = 2,
    ReplaceMember = 3,

    /// <summary>Probes a route. The last hop responds immediately and ignores the payload.</summary>
    Ping = 4,
}

/// <summary>
/// Encodes forwarded requests and their responses. A response is a status byte, an 8-byte index or leader id, and the result or error
/// message.
/// </summary>
internal static class GroupRequest
{
    private const byte Ok = 0;
    private const byte Failed = 255;
    private const int HeadBytes = 9;
    private const int RequestHeadBytes = 6;

    /// <summary>Encodes a request: its kind, whether a follower should relay it, how long the sender will wait, and its data.</summary>
    internal static byte[] Encode(GroupRequestKind kind, bool relay, TimeSpan timeout, ReadOnlyMemory<byte> data)
    {
        byte[] request = [(byte)kind, (byte)(relay ? 1 : 0), 0, 0, 0, 0, .. data.Span];
        BinaryPrimitives.WriteInt32LittleEndian(request.AsSpan(2), (int)timeout.TotalMilliseconds);
        return request;
    }

    /// <exception cref="InvalidOperationException">The request is malformed.</exception>
    internal static (GroupRequestKind Kind, bool Relay, TimeSpan Timeout, ReadOnlyMemory<byte> Data) DecodeRequest(
        ReadOnlyMemory<byte> request
    )
    {
        // A malformed command must never reach the log, where it would stop every member.
        ReadOnlySpan<byte> bytes = request.Span;
        if (
            bytes.Length < RequestHeadBytes
            || !Enum.IsDefined((GroupRequestKind)bytes[0])
            || ((GroupRequestKind)bytes[0] == GroupRequestKind.Propose && !SessionCommand.IsValid(bytes[RequestHeadBytes..]))
        )
        {
            throw new InvalidOperationException(
                "The leader does not recognize this request. Use the same version of Swarm.Raft.Hosting on all members."
            );
        }

        long milliseconds = Math.Max(0, BinaryPrimitives.ReadInt32LittleEndian(bytes[2..]));
        return ((GroupRequestKind)bytes[0], bytes[1] != 0, TimeSpan.FromMilliseconds(milliseconds), request[RequestHeadBytes..]);
    }

    internal static byte[] EncodeResult(ulong index, byte[] result) => Encode(Ok, index, result);

    internal static byte[] EncodeError(RaftException error) =>
        Encode((byte)((byte)error.Code + 1), error.Leader, Encoding.UTF8.GetBytes(error.Message));

    internal static byte[] EncodeError(string message) => Encode(Failed, 0, Encoding.UTF8.GetBytes(message));

    /// <summary>Returns the result, or throws the leader's error.</summary>
    internal static (ulong Index, byte[] Result) Decode(ReadOnlySpan<byte> response)
    {
        if (response.Length < HeadBytes)
        {
            throw new IOException("the leader sent an invalid response. Use the same version of Swarm.Raft.Hosting on all members");
        }

        ulong number = BinaryPrimitives.ReadUInt64LittleEndian(response[1..]);
        return response[0] switch
        {
            Ok => (number, response[HeadBytes..].ToArray()),
            Failed => throw new InvalidOperationException(Encoding.UTF8.GetString(response[HeadBytes..])),
            var code => throw new RaftException(Encoding.UTF8.GetString(response[HeadBytes..]), (RaftErrorCode)(code - 1), number),
        };
    }

    private static byte[] Encode(byte status, ulong number, byte[] content)
    {
        byte[] response = new byte[HeadBytes + content.Length];
        response[0] = status;
        BinaryPrimitives.WriteUInt64LittleEndian(response.AsSpan(1), number);
        content.CopyTo(response, HeadBytes);
        return response;
    }
}

/// <summary>Asks the leader to add a member that lost its directory under a new id, and to remove its old id.</summary>
/// <param name="Id">The new id.</param>
/// <param name="ConfiguredId">The member's configured id.</param>
/// <param name="Address">The address of the member.</param>
internal readonly record struct ReplaceRequest(ulong Id, ulong ConfiguredId, string Address)
{
    private const int HeadBytes = 16;

    internal byte[] Encode()
    {
        byte[] encoded = new byte[HeadBytes + Encoding.UTF8.GetByteCount(Address)];
        BinaryPrimitives.WriteUInt64LittleEndian(encoded, Id);
        BinaryPrimitives.WriteUInt64LittleEndian(encoded.AsSpan(8), ConfiguredId);
        Encoding.UTF8.GetBytes(Address, encoded.AsSpan(HeadBytes));
        return encoded;
    }

    /// <exception cref="InvalidOperationException">The data is too short.</exception>
    internal static ReplaceRequest Decode(ReadOnlySpan<byte> data) =>
        data.Length < HeadBytes
            ? throw new InvalidOperationException(
                "The request to replace a member is truncated. Use the same version of Swarm.Raft.Hosting on all members."
            )
            : new ReplaceRequest(
                BinaryPrimitives.ReadUInt64LittleEndian(data),
                BinaryPrimitives.ReadUInt64LittleEndian(data[8..]),
                Encoding.UTF8.GetString(data[HeadBytes..])
            );
}
