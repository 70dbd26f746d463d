// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Runtime.Tests;

/// <summary>Runs all its mailboxes on the calling thread, on demand, like a simulator.</summary>
internal sealed class ManualLoop(TimeProvider time) : IMailboxFactory
{
    private readonly Queue<(Mailbox Box, SendOrPostCallback Work, object? State)> _queue = new();

    public TimeProvider Time => time;

    public Mailbox Create(string name) => new Box(name, this);

    public void RunToRest()
    {
        for (int steps = 0; _queue.TryDequeue(out var item); steps++)
        {
            Assert.True(steps < 10_000, "the loop does not become idle");
            SynchronizationContext? before = SynchronizationContext.Current;
            SynchronizationContext.SetSynchronizationContext(item.Box);
            item.Work(item.State);
            SynchronizationContext.SetSynchronizationContext(before);
        }
    }

    private sealed class Box(string name, ManualLoop loop) : Mailbox
    {
        public override string Name => name;

        public override TimeProvider Time => loop.Time;

        public override void Post(SendOrPostCallback d, object? state) => loop._queue.Enqueue((this, d, state));
    }
}
