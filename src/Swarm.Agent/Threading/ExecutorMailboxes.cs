// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Agent.Threading;

/// <summary>
/// A pool of mailboxes for executor code, which may block (for example, to start a process) and would otherwise delay heartbeats. The pool
/// size caps the number of blocked threads. Use this class only in the agent's mailbox.
/// </summary>
internal sealed class ExecutorMailboxes
{
    private readonly Mailbox[] _mailboxes;
    private int _next;

    internal ExecutorMailboxes(SwarmAgentOptions options, IMailboxFactory factory)
    {
        _mailboxes =
        [
            .. Enumerable.Range(0, SwarmAgentOptions.MaxExecutorThreads).Select(i => factory.Create($"executors-{options.NodeId}-{i}")),
        ];
    }

    /// <summary>Selects, round-robin, the mailbox that a task or executor uses for all its calls.</summary>
    internal Mailbox Next()
    {
        _next = (_next + 1) % _mailboxes.Length;
        return _mailboxes[_next];
    }
}
