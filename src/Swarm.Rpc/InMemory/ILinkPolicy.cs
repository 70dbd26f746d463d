// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Rpc.Internal;

/// <summary>
/// Controls latency, loss and connection resets on an <see cref="InMemoryNetwork"/>. The policy is invoked on the sending side, in send
/// order.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ILinkPolicy
{
    /// <summary>
    /// Decides what happens to one transmission. A transmission is a connection attempt, the start of a call, a message, a response or a
    /// cancellation.
    /// </summary>
    /// <param name="from">The name of the sending host.</param>
    /// <param name="to">The name of the receiving host.</param>
    /// <param name="size">The message size in bytes, or 0 if the transmission carries no message.</param>
    LinkDecision Decide(string from, string to, int size);

    /// <summary>Checks whether a firewall drops all traffic on the connections that one host opens to another. The default is false.</summary>
    /// <param name="client">The name of the host that opened the connection.</param>
    /// <param name="server">The name of the host that accepted it.</param>
    bool IsBlocked(string client, string server) => false;
}
