// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Rpc.InMemory;

/// <summary>
/// One direction of a connection. It delivers transmissions in order, possibly late. After a loss it delivers nothing. The lock of its link
/// protects it.
/// </summary>
internal sealed class TransmissionQueue(LinkEnd to, Lock gate)
{
    private readonly MonotonicClock _clock = new(to.Mailbox.Time);
    private readonly Queue<(DateTimeOffset Due, Action Chunk)> _inFlight = new();
    private DateTimeOffset _lastDue = DateTimeOffset.MinValue;
    private ITimer? _timer;
    private bool _closed;

    /// <summary>Gets or sets whether a transmission was lost. All later transmissions are then lost too.</summary>
    public bool IsLost { get; set; }

    /// <summary>Sends a transmission. It arrives after the delay, but never before earlier transmissions.</summary>
    public void Send(TimeSpan delay, Action chunk)
    {
        TimeProvider time = to.Mailbox.Time;
        DateTimeOffset now = _clock.Now;
        DateTimeOffset due = now + delay;
        _lastDue = due > _lastDue ? due : _lastDue;
        if (_inFlight.Count == 0 && _lastDue <= now)
        {
            to.Mailbox.Post(chunk);
            return;
        }

        _inFlight.Enqueue((_lastDue, chunk));
        if (_inFlight.Count == 1)
        {
            _timer ??= time.CreateTimer(_ => Arrive(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            _timer.Change(_lastDue - now, Timeout.InfiniteTimeSpan);
        }
    }

    public void Close()
    {
        _closed = true;
        _inFlight.Clear();
        _timer?.Dispose();
    }

    private void Arrive()
    {
        lock (gate)
        {
            DateTimeOffset now = _clock.Now;
            while (!_closed && _inFlight.TryPeek(out var next))
            {
                if (next.Due > now)
                {
                    _timer!.Change(next.Due - now, Timeout.InfiniteTimeSpan);
                    return;
                }

                _inFlight.Dequeue();
                to.Mailbox.Post(next.Chunk);
            }
        }
    }
}
