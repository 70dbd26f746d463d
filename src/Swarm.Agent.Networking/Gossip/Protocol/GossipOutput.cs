// SPDX-License-Identifier: Apache-2.0
using System.Net;

namespace Swarm.Agent.Networking;

/// <summary>An immutable instruction from <see cref="GossipMachine"/> to its I/O adapter.</summary>
internal abstract record GossipOutput
{
    private GossipOutput() { }

    /// <summary>Encrypt a message and send it as a single fire-and-forget UDP packet.</summary>
    public sealed record SendPacket(IPEndPoint To, ReadOnlyMemory<byte> Message) : GossipOutput;

    /// <summary>
    /// Open a TCP connection, send an encrypted message and read any response. Always call <see cref="GossipMachine.OnConnectionCompleted"/>
    /// afterward, even on failure.
    /// </summary>
    /// <param name="Id">The connection ID.</param>
    /// <param name="To">The receiver.</param>
    /// <param name="Message">The message.</param>
    /// <param name="HasResponse">Whether the receiver sends a response.</param>
    /// <param name="Timeout">The timeout for the whole exchange.</param>
    public sealed record Connect(long Id, IPEndPoint To, ReadOnlyMemory<byte> Message, bool HasResponse, TimeSpan Timeout) : GossipOutput;

    /// <summary>The entries of a network have changed. Read them with <see cref="GossipMachine.GetEntries"/>.</summary>
    public sealed record NetworkChanged(string NetworkId) : GossipOutput;

    /// <summary>
    /// The state machine has stopped because another member has the same name, or this member's address changed. Create a new one with a
    /// different name.
    /// </summary>
    public sealed record NameInUse : GossipOutput;
}
