// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// Sends messages to other members. There, the transport passes them to <see cref="RaftNode.Receive"/>. The decide queue and the write
/// queue call this interface. Calls with messages of the same type for the same member never overlap. Calls must not block. If a message
/// cannot be sent, drop it and call <see cref="RaftNode.ReportUnreachable"/>.
/// </summary>
public interface IRaftTransport
{
    /// <summary>
    /// Sends messages. Each member must receive its messages in order. Entries can be kept after the call, but the span cannot.
    /// </summary>
    /// <param name="messages">Messages of any type except MsgSnap, for any members.</param>
    void Send(ReadOnlySpan<RaftMessage> messages);

    /// <summary>
    /// Sends a snapshot: its message and its content. The receiver passes them to <see cref="RaftNode.BeginSnapshot"/>. Call
    /// <see cref="RaftNode.ReportSnapshot"/> once when the transfer ends.
    /// </summary>
    /// <param name="message">The message, of type MsgSnap.</param>
    /// <param name="open">Opens the content. It can be called several times. It returns null if the snapshot no longer exists.</param>
    void SendSnapshot(RaftMessage message, Func<Stream?> open);

    /// <summary>Called after each tick, so that a transport can notice silent members without a timer. Does nothing by default.</summary>
    void OnTick() { }
}
