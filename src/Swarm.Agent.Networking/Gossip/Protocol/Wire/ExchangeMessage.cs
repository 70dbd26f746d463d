// SPDX-License-Identifier: Apache-2.0
using System.Buffers;

namespace Swarm.Agent.Networking;

/// <summary>An immutable full-state message exchanged between two peers, listing the known members and their networks.</summary>
/// <param name="Data">
/// The network memberships as a serialized <see cref="Swarm.Agent.Networking.Wire.Data"/> message, or empty if the sender has none.
/// </param>
/// <param name="IsJoin">Whether the sender is joining the group.</param>
internal sealed record ExchangeMessage(IReadOnlyList<MemberAnnouncement> Members, ReadOnlyMemory<byte> Data, bool IsJoin)
{
    /// <summary>Reads a message.</summary>
    /// <param name="message">The message, excluding the leading type byte.</param>
    /// <param name="maxMembers">The maximum number of members.</param>
    /// <returns>The message, with invalid members omitted.</returns>
    /// <exception cref="InvalidDataException">The message is malformed or has too many members.</exception>
    public static ExchangeMessage Read(ReadOnlyMemory<byte> message, int maxMembers)
    {
        var header = MessageBody.Read(message, out int at);
        uint count = header.GetNumber("Nodes");
        if (count > maxMembers)
        {
            throw new InvalidDataException($"a list has {count} members");
        }

        var members = new List<MemberAnnouncement>();
        for (uint i = 0; i < count; i++)
        {
            if (MemberAnnouncement.ReadListed(MessageBody.Read(message[at..], out int length)) is { } member)
            {
                members.Add(member);
            }

            at += length;
        }

        uint dataLength = header.GetNumber("UserStateLen");
        return dataLength <= message.Length - at
            ? new ExchangeMessage(members, message.Slice(at, (int)dataLength), header.GetFlag("Join"))
            : throw new InvalidDataException("a member list is truncated");
    }

    /// <summary>Serializes the message, including the leading type byte.</summary>
    public ReadOnlyMemory<byte> ToMessage()
    {
        var output = new ArrayBufferWriter<byte>();
        GossipWriter.Write(output, MessageKind.Exchange);
        GossipWriter.Write(output, ("Nodes", Members.Count), ("UserStateLen", Data.Length), ("Join", IsJoin));
        foreach (MemberAnnouncement member in Members)
        {
            member.WriteListed(output);
        }

        output.Write(Data.Span);
        return output.WrittenMemory;
    }
}
