// SPDX-License-Identifier: Apache-2.0
using System.Net;

namespace Swarm.Agent.Networking;

/// <summary>An output of <see cref="GossipMachine"/>. An I/O adapter executes it. Immutable.</summary>
internal abstract record GossipOutput
{
    private GossipOutput() { }

    /// <summary>Encrypt a message and send it as one UDP packet. No report is needed.</summary>
    public sealed record SendPacket(IPEndPoint To, ReadOnlyMemory<byte> Message) : GossipOutput;

    /// <summary>
    /// Open a TCP connection, send an encrypted message, and read the response if there is one. Then call
    /// <see cref="GossipMachine.OnConnectionEnded"/>, also after an error.
    /// </summary>
    /// <param name="Id">The number of the connection.</param>
    /// <param name="To">The receiver.</param>
    /// <param name="Message">The message.</param>
    /// <param name="HasResponse">Whether the receiver sends a response.</param>
    /// <param name="Timeout">The maximum duration.</param>
    public sealed record Connect(long Id, IPEndPoint To, ReadOnlyMemory<byte> Message, bool HasResponse, TimeSpan Timeout) : GossipOutput;

    /// <summary>The entries of a network have changed. Read them with <see cref="GossipMachine.GetEntries"/>.</summary>
    public sealed record NetworkChanged(string NetworkId) : GossipOutput;

    /// <summary>
    /// Another member has the same name, or this member had another address before. Create a new machine with a new name. This machine sends
    /// nothing more.
    /// </summary>
    public sealed record NameInUse : GossipOutput;
}
