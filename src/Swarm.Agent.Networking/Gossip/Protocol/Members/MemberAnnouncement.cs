// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Net;

namespace Swarm.Agent.Networking;

/// <summary>A member as messages describe it. Immutable.</summary>
/// <param name="Incarnation">The number that a member increases to correct what others say about it.</param>
/// <param name="Versions">The versions of the protocol.</param>
/// <param name="Meta">Data that this protocol does not use. Docker Engines have none.</param>
internal sealed record MemberAnnouncement(
    string Name,
    IPEndPoint Address,
    uint Incarnation,
    MemberState State,
    ReadOnlyMemory<byte> Versions,
    ReadOnlyMemory<byte> Meta
)
{
    private const int MaxMeta = 512;

    /// <summary>
    /// The versions that this member reports: it understands versions 1 to 5 and uses version 2, like Docker Engines. The other numbers belong to
    /// the data of the engines.
    /// </summary>
    public static ReadOnlyMemory<byte> OwnVersions { get; } = new byte[] { 1, 5, 2, 0, 0, 0 };

    /// <summary>Reads the content of a message of the kind <see cref="MessageKind.Alive"/>.</summary>
    /// <returns>The member. Null if its address or its versions are impossible.</returns>
    public static MemberAnnouncement? ReadAlive(MessageBody body) => Read(body, body.GetText("Node"), MemberState.Alive);

    /// <summary>Reads a member of a list.</summary>
    /// <returns>The member. Null if its values are impossible.</returns>
    public static MemberAnnouncement? ReadListed(MessageBody body) =>
        body.GetNumber("State") is <= (uint)MemberState.Left and var state ? Read(body, body.GetText("Name"), (MemberState)state) : null;

    /// <summary>Creates a message of the kind <see cref="MessageKind.Alive"/>.</summary>
    public byte[] ToAlive() =>
        GossipWriter.Create(
            MessageKind.Alive,
            ("Incarnation", Incarnation),
            ("Node", Name),
            ("Addr", Address.Address),
            ("Port", Address.Port),
            ("Meta", Meta),
            ("Vsn", Versions)
        );

    /// <summary>Writes the member as a part of a list.</summary>
    public void WriteListed(IBufferWriter<byte> output) =>
        GossipWriter.Write(
            output,
            ("Name", Name),
            ("Addr", Address.Address),
            ("Port", Address.Port),
            ("Meta", Meta),
            ("Incarnation", Incarnation),
            ("State", (int)State),
            ("Vsn", Versions)
        );

    private static MemberAnnouncement? Read(MessageBody body, string name, MemberState state)
    {
        // The records outlive the received message, so they must not refer to it.
        byte[] versions = body.GetBytes("Vsn").ToArray();
        byte[] meta = body.GetBytes("Meta").ToArray();

        // This member passes records on. With other versions, Docker Engines reject the complete list, or even stop with an error.
        bool hasVersions = versions is [> 0, _, _, _, _, _] && versions[0] <= versions[2] && versions[2] <= versions[1];
        return
            name.Length > 0
            && hasVersions
            && meta.Length <= MaxMeta
            && body.GetAddress("Addr", "Port") is { } address
            && IsPossible(address.Address)
            ? new MemberAnnouncement(name, address, body.GetNumber("Incarnation"), state, versions, meta)
            : null;
    }

    private static bool IsPossible(IPAddress address) =>
        !address.Equals(IPAddress.Any)
        && !address.Equals(IPAddress.IPv6Any)
        && !address.Equals(IPAddress.Broadcast)
        && !address.IsIPv6Multicast
        && (address.GetAddressBytes() is not [>= 224, _, _, _]);
}
