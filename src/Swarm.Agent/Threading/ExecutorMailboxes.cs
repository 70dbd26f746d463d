// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Agent.Threading;

/// <summary>
/// The mailboxes that run the code of executors. This code can block its thread, for example while it starts a process. In the agent's
/// mailbox, it would delay heartbeats. The number of mailboxes limits the number of blocked threads. Use it only in the agent's mailbox.
/// </summary>
internal sealed class ExecutorMailboxes
{
    private readonly Mailbox[] _mailboxes;
    private int _next;

    internal ExecutorMailboxes(SwarmAgentOptions options, IMailboxFactory factory)
    {
        _mailboxes = [.. Enumerable.Range(0, options.MaxExecutorThreads).Select(i => factory.Create($"executors-{options.NodeId}-{i}"))];
    }

    /// <summary>Selects the mailbox for all calls of one task, or of one executor. They are distributed evenly.</summary>
    internal Mailbox Next()
    {
        _next = (_next + 1) % _mailboxes.Length;
        return _mailboxes[_next];
    }
}
