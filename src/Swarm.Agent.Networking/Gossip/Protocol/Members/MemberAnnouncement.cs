// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Net;

namespace Swarm.Agent.Networking;

/// <summary>An immutable description of a member, as sent on the wire.</summary>
/// <param name="Incarnation">A counter that the member increments to refute claims about it.</param>
/// <param name="Versions">The protocol versions.</param>
/// <param name="Meta">Opaque metadata, which Docker leaves empty.</param>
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
    /// The advertised protocol versions. Like Docker, we support 1 through 5 and speak 2. The last three bytes are versions of Docker's
    /// application data.
    /// </summary>
    public static ReadOnlyMemory<byte> LocalVersions { get; } = new byte[] { 1, 5, 2, 0, 0, 0 };

    /// <summary>Reads the body of an <see cref="MessageKind.Alive"/> message.</summary>
    /// <returns>The member, or null if its address or versions are invalid.</returns>
    public static MemberAnnouncement? ReadAlive(MessageBody body) => Read(body, body.GetText("Node"), MemberState.Alive);

    /// <summary>Reads an entry from a member list.</summary>
    /// <returns>The member, or null if the entry is invalid.</returns>
    public static MemberAnnouncement? ReadListed(MessageBody body) =>
        body.GetNumber("State") is <= (uint)MemberState.Left and var state ? Read(body, body.GetText("Name"), (MemberState)state) : null;

    /// <summary>Creates an <see cref="MessageKind.Alive"/> message.</summary>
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

    /// <summary>Writes this member as a member list entry.</summary>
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
        // Copy the bytes, because the record outlives the received message.
        byte[] versions = body.GetBytes("Vsn").ToArray();
        byte[] meta = body.GetBytes("Meta").ToArray();

        // We relay these records, and invalid versions would make Docker reject the whole list or even crash.
        bool hasVersions = versions is [> 0, _, _, _, _, _] && versions[0] <= versions[2] && versions[2] <= versions[1];
        return
            name.Length > 0
            && hasVersions
            && meta.Length <= MaxMeta
            && body.GetAddress("Addr", "Port") is { } address
            && IsValidAddress(address.Address)
            ? new MemberAnnouncement(name, address, body.GetNumber("Incarnation"), state, versions, meta)
            : null;
    }

    private static bool IsValidAddress(IPAddress address) =>
        !address.Equals(IPAddress.Any)
        && !address.Equals(IPAddress.IPv6Any)
        && !address.Equals(IPAddress.Broadcast)
        && !address.IsIPv6Multicast
        && (address.GetAddressBytes() is not [>= 224, _, _, _]);
}
