// SPDX-License-Identifier: Apache-2.0
using System.Buffers;

namespace Swarm.Agent.Networking;

/// <summary>The complete state of a member: the members that it knows, and their networks. Two members send it to each other. Immutable.</summary>
/// <param name="Data">The networks: a <see cref="Swarm.Agent.Networking.Wire.Data"/> message. Empty if the sender has none.</param>
/// <param name="IsJoin">Whether the sender does not know the other members yet.</param>
internal sealed record ExchangeMessage(IReadOnlyList<MemberAnnouncement> Members, ReadOnlyMemory<byte> Data, bool IsJoin)
{
    /// <summary>Reads a message.</summary>
    /// <param name="message">The message without its first byte.</param>
    /// <param name="maxMembers">The maximum number of members.</param>
    /// <returns>The message, without members with impossible values.</returns>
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
            : throw new InvalidDataException("a list of members is not complete");
    }

    /// <summary>Creates the message with its first byte.</summary>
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
