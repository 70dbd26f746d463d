// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Testing;

/// <summary>A mailbox whose items run when the loop selects it.</summary>
internal sealed class SimulatedMailbox(SimulatedHost host, string name, int id, TimeProvider time, MailboxKind kind) : Mailbox
{
    private readonly Queue<(SendOrPostCallback Work, object? State)> _queue = new();
    private bool _isBlocked;
    private bool _isDelayed;
    private bool _hasWaited;

    public override string Name => name;

    public override TimeProvider Time => time;

    public int Id => id;

    public MailboxKind Kind => kind;

    public bool HasWork => _queue.Count > 0;

    public bool CanRun => _queue.Count > 0 && !_isBlocked && !_isDelayed;

    public override void Post(SendOrPostCallback d, object? state)
    {
        if (host.Crashed)
        {
            return;
        }

        host.Loop.CheckThread();
        _queue.Enqueue((d, state));
        if (_queue.Count == 1 && CanRun)
        {
            host.Loop.MarkReady(this);
        }
    }

    public void Clear() => _queue.Clear();

    public void Block(TimeSpan time)
    {
        _isBlocked = true;
        host.DedicatedTime.CreateTimer(static state => ((SimulatedMailbox)state!).Unblock(), this, time, Timeout.InfiniteTimeSpan);
    }

    public void RunOne()
    {
        if (host.Load.TryDelay(this, _hasWaited))
        {
            _hasWaited = true;
            return;
        }

        _hasWaited = false;
        // Keep the item queued while it runs, so that posting more work doesn't mark the mailbox ready twice.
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

    /// <summary>Suspends the mailbox until <see cref="EndDelay"/> is called.</summary>
    public void Delay() => _isDelayed = true;

    public void EndDelay()
    {
        _isDelayed = false;
        if (CanRun)
        {
            host.Loop.MarkReady(this);
        }
    }

    private void Unblock()
    {
        bool wasBlocked = _isBlocked;
        _isBlocked = false;
        if (wasBlocked && CanRun)
        {
            host.Loop.MarkReady(this);
        }
    }
}

/// <summary>The kind of thread a mailbox would run on in a real process.</summary>
internal enum MailboxKind
{
    ThreadPool,
    Dedicated,
    Disk,
}
