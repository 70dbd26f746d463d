// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft;

namespace Swarm.Simulation;

/// <summary>A work queue of a simulated member. Each piece of work starts after a delay.</summary>
internal sealed class SimulatedWorkQueue(RaftEventLoop loop, SimulatedMember member, Func<long> delay) : IRaftWorkQueue
{
    private readonly Queue<Action> _work = new();
    private bool _due;

    internal bool Dead { get; set; }

    public void Post(Action work)
    {
        if (Dead)
        {
            return;
        }

        _work.Enqueue(work);
        Arm();
    }

    private void Arm()
    {
        if (!_due)
        {
            _due = true;
            loop.At(Math.Max(loop.Now + delay(), member.StalledUntil), Run);
        }
    }

    private void Run()
    {
        _due = false;
        if (Dead)
        {
            return;
        }

        if (member.StalledUntil > loop.Now)
        {
            Arm();
            return;
        }

        member.Work(_work.Dequeue());
        if (_work.Count > 0)
        {
            Arm();
        }
    }
}
