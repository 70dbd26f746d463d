// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Gossip;

/// <summary>The statement that a member does not respond, is dead, or leaves. Immutable.</summary>
/// <param name="Incarnation">The incarnation that the statement is about. The member can correct it with a higher incarnation.</param>
/// <param name="Member">The name of the member.</param>
/// <param name="From">The name of the member that says it. The member itself if it leaves.</param>
internal sealed record Accusation(uint Incarnation, string Member, string From)
{
    public static Accusation Read(MessageBody body) => new(body.GetNumber("Incarnation"), body.GetText("Node"), body.GetText("From"));

    public byte[] ToMessage(MessageKind kind) => MessageWriter.Create(kind, ("Incarnation", Incarnation), ("Node", Member), ("From", From));
}
