// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Raft;

namespace Swarm.Manager;

/// <summary>
/// A thread-safe Raft work queue backed by a mailbox, so that work runs on dedicated threads or in the order chosen by a simulation.
/// </summary>
/// <param name="mailbox">A mailbox for this queue's exclusive use.</param>
internal sealed class MailboxWorkQueue(Mailbox mailbox) : IRaftWorkQueue, IAsyncDisposable
{
    private readonly Lock _gate = new();
    private bool _isClosed;

    /// <inheritdoc/>
    public void Post(Action work)
    {
        lock (_gate)
        {
            if (!_isClosed)
            {
                mailbox.Post(work);
            }
        }
    }

    /// <summary>Closes the queue. Pending work still runs, but work posted later is dropped.</summary>
    /// <returns>A task that completes when the queue has drained. Do not await it from within the queue.</returns>
    public ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            _isClosed = true;
            return new ValueTask(mailbox.InvokeAsync(static () => true));
        }
    }

    /// <summary>Creates a Raft node's work queues, each with a separate mailbox.</summary>
    /// <returns>The work queues. The Raft node closes them when it stops.</returns>
    public static RaftWorkQueues CreateAll(IMailboxFactory mailboxes)
    {
        ArgumentNullException.ThrowIfNull(mailboxes);
        MailboxWorkQueue WorkQueue(string name) => new(mailboxes.CreateDedicated(name));
        return new RaftWorkQueues(WorkQueue("raft"), WorkQueue("raft-log"), WorkQueue("raft-apply"), WorkQueue("raft-snapshot"));
    }
}
