// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Simulation;

/// <summary>Scheduled events, ordered by simulated time in 100 ns ticks. Simultaneous events run in FIFO order.</summary>
internal sealed class RaftEventLoop
{
    private readonly PriorityQueue<Action, (long When, long Order)> _events = new();
    private long _order;

    internal long Now { get; private set; }

    internal ulong Hash { get; private set; } = 14695981039346656037;

    internal void At(long when, Action what) => _events.Enqueue(what, (Math.Max(when, Now), ++_order));

    internal void After(long delay, Action what) => At(Now + delay, what);

    internal bool Step(long until)
    {
        if (!_events.TryPeek(out Action? what, out (long When, long Order) at) || at.When > until)
        {
            Now = until;
            return false;
        }

        _events.Dequeue();
        Now = at.When;
        Mix((ulong)at.When);
        what();
        return true;
    }

    internal void Mix(ulong value) => Hash = (Hash ^ value) * 1099511628211;
}
