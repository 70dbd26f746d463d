// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core;

/// <summary>A one-shot timer that runs its callback in a mailbox. Set it only from that mailbox.</summary>
/// <remarks>Unlike a .NET timer, it never fires early, and never fires for a deadline that has been replaced or canceled.</remarks>
public sealed class MailboxTimer
{
    private readonly Mailbox _mailbox;
    private readonly Func<DateTimeOffset> _now;
    private readonly Action _action;
    private readonly ITimer _timer;
    private DateTimeOffset? _due;

    /// <summary>Creates a timer with no deadline.</summary>
    /// <param name="mailbox">Runs the callback.</param>
    /// <param name="now">Reads the clock that deadlines refer to. It must never go backward.</param>
    /// <param name="action">The callback. An exception is treated like any other unhandled exception in the mailbox.</param>
    public MailboxTimer(Mailbox mailbox, Func<DateTimeOffset> now, Action action)
    {
        ArgumentNullException.ThrowIfNull(mailbox);
        ArgumentNullException.ThrowIfNull(now);
        ArgumentNullException.ThrowIfNull(action);
        _mailbox = mailbox;
        _now = now;
        _action = action;
        _timer = mailbox.Time.CreateTimer(
            static state =>
            {
                var self = (MailboxTimer)state!;
                self._mailbox.Post(self.OnTimer);
            },
            this,
            Timeout.InfiniteTimeSpan,
            Timeout.InfiniteTimeSpan
        );
    }

    /// <summary>Replaces the deadline.</summary>
    /// <param name="due">The new deadline, or null to cancel it. A deadline in the past fires as soon as possible.</param>
    public void Set(DateTimeOffset? due)
    {
        if (due == _due)
        {
            return;
        }

        _due = due;
        _timer.Change(due is null ? Timeout.InfiniteTimeSpan : GetDelay(due.Value), Timeout.InfiniteTimeSpan);
    }

    /// <summary>Stops the timer permanently.</summary>
    public void Stop()
    {
        _due = null;
        _timer.Dispose();
    }

    private void OnTimer()
    {
        if (_due is not { } due)
        {
            return;
        }

        if (due > _now())
        {
            // Either the deadline moved after this callback was posted, or the timer is coarser than the clock.
            _timer.Change(GetDelay(due), Timeout.InfiniteTimeSpan);
            return;
        }

        _due = null;
        _action();
    }

    // Timers truncate to whole milliseconds, so round up to avoid firing early. They are also limited to 49 days, so wait at most one day
    // at a time.
    private TimeSpan GetDelay(DateTimeOffset due)
    {
        double wait = Math.Clamp((due - _now()).TotalMilliseconds, 0, TimeSpan.MillisecondsPerDay);
        return TimeSpan.FromMilliseconds(Math.Ceiling(wait));
    }
}
