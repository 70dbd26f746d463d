// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Rpc.Internal;

/// <summary>
/// Controls delay, loss and connection resets on an <see cref="InMemoryNetwork"/>. The network calls the policy on the side of the sender,
/// in the order of sending.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ILinkPolicy
{
    /// <summary>
    /// Decides what happens to one transmission. A transmission is a connection attempt, the start of a call, a message, a response or a
    /// cancellation.
    /// </summary>
    /// <param name="from">The name of the host that sends.</param>
    /// <param name="to">The name of the host that receives.</param>
    /// <param name="size">The size of the message in bytes. 0 if the transmission contains no message.</param>
    LinkDecision Decide(string from, string to, int size);

    /// <summary>Checks whether a firewall drops all traffic on the connections that one host opens to another. The default is false.</summary>
    /// <param name="client">The name of the host that opened the connection.</param>
    /// <param name="server">The name of the host that accepted it.</param>
    bool IsBlocked(string client, string server) => false;
}
