// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// Delivers messages to <see cref="RaftNode.Receive"/> on other members. Methods are called on the decide and write queues and must not
/// block. Calls never overlap for the same message type and recipient. If a message cannot be sent, drop it and call
/// <see cref="RaftNode.ReportUnreachable"/>.
/// </summary>
public interface IRaftTransport
{
    /// <summary>
    /// Sends messages, preserving their order per recipient. You may retain the entries after the call, but not the span.
    /// </summary>
    /// <param name="messages">The messages, which may have different recipients and never include MsgSnap.</param>
    void Send(ReadOnlySpan<RaftMessage> messages);

    /// <summary>
    /// Sends a snapshot message and its content to <see cref="RaftNode.BeginSnapshot"/> on the recipient. Call
    /// <see cref="RaftNode.ReportSnapshot"/> once when the transfer succeeds or fails.
    /// </summary>
    /// <param name="message">The MsgSnap message.</param>
    /// <param name="open">Opens the content, or returns null if the snapshot no longer exists. It can be called more than once.</param>
    void SendSnapshot(RaftMessage message, Func<Stream?> open);

    /// <summary>
    /// Called after each tick, so that a transport can detect unresponsive members without a timer. Does nothing by default.
    /// </summary>
    void OnTick() { }
}
