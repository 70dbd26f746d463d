// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Testing;

/// <summary>A mailbox whose items run when the loop selects it.</summary>
internal sealed class SimulatedMailbox(SimulatedHost host, string name, int id, TimeProvider time) : Mailbox
{
    private readonly Queue<(SendOrPostCallback Work, object? State)> _queue = new();
    private bool _isBlocked;

    public override string Name => name;

    public override TimeProvider Time => time;

    public int Id => id;

    public bool CanRun => _queue.Count > 0 && !_isBlocked;

    public override void Post(SendOrPostCallback d, object? state)
    {
        if (host.Crashed)
        {
            return;
        }

        host.Loop.CheckThread();
        _queue.Enqueue((d, state));
        if (_queue.Count == 1 && !_isBlocked)
        {
            host.Loop.MarkReady(this);
        }
    }

    public void Clear() => _queue.Clear();

    public void Block(TimeSpan time)
    {
        _isBlocked = true;
        Time.CreateTimer(static state => ((SimulatedMailbox)state!).Unblock(), this, time, Timeout.InfiniteTimeSpan);
    }

    public void RunOne()
    {
        // The item stays in the queue while it runs. So if it posts more items, this mailbox is not marked as ready twice.
        (SendOrPostCallback work, object? state) = _queue.Peek();
        SynchronizationContext? before = Current;
        SetSynchronizationContext(this);
        try
        {
            work(state);
        }
        catch (Exception e)
        {
            host.Loop.Fail(e);
        }
        finally
        {
            SetSynchronizationContext(before);
            if (_queue.Count > 0)
            {
                _queue.Dequeue();
            }
        }
    }

    private void Unblock()
    {
        bool wasBlocked = _isBlocked;
        _isBlocked = false;
        if (wasBlocked && _queue.Count > 0)
        {
            host.Loop.MarkReady(this);
        }
    }
}
