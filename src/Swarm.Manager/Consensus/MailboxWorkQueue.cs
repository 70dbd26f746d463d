// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Raft;

namespace Swarm.Manager;

/// <summary>
/// A Raft work queue that runs in a mailbox: on vital threads, or in the order that a simulation selects. Thread-safe.
/// </summary>
/// <param name="mailbox">The mailbox. Only this work queue may use it.</param>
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

    /// <summary>Closes the queue. Work that was already posted still runs. Later work is dropped.</summary>
    /// <returns>A task that ends when the queue is idle. Do not await it inside the queue.</returns>
    public ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            _isClosed = true;
            return new ValueTask(mailbox.InvokeAsync(static () => true));
        }
    }

    /// <summary>Creates all work queues of a Raft node, each with its own mailbox.</summary>
    /// <returns>The work queues. The Raft node closes them when it stops.</returns>
    public static RaftWorkQueues CreateAll(IMailboxFactory mailboxes)
    {
        ArgumentNullException.ThrowIfNull(mailboxes);
        MailboxWorkQueue WorkQueue(string name) => new(mailboxes.CreateVital(name));
        return new RaftWorkQueues(WorkQueue("raft"), WorkQueue("raft-log"), WorkQueue("raft-apply"), WorkQueue("raft-snapshot"));
    }
}
