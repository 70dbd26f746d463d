// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Core;

namespace Swarm.Core.Internal;

/// <summary>
/// Runs an action in a mailbox at a given time. The time can be changed. Uses a clock that never goes back. Use it only in that mailbox.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class MailboxTimer
{
    private readonly Mailbox _mailbox;
    private readonly Func<DateTimeOffset> _now;
    private readonly Action _action;
    private readonly ITimer _timer;
    private DateTimeOffset? _due;

    /// <summary>Creates a timer that runs an action in a mailbox.</summary>
    public MailboxTimer(Mailbox mailbox, Func<DateTimeOffset> now, Action action)
    {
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

    /// <summary>Changes the time of the timer.</summary>
    /// <param name="due">The new time. If it is in the past, the action runs immediately. Null stops the timer.</param>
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
            // The time was changed after this callback was posted, or the timer has a lower resolution than the clock.
            _timer.Change(GetDelay(due), Timeout.InfiniteTimeSpan);
            return;
        }

        _due = null;
        _action();
    }

    // Timers ignore fractions of a millisecond. Rounding up prevents a callback that is too early. Timers support at most 49 days, so a long
    // delay is divided into days.
    private TimeSpan GetDelay(DateTimeOffset due)
    {
        double wait = Math.Clamp((due - _now()).TotalMilliseconds, 0, TimeSpan.MillisecondsPerDay);
        return TimeSpan.FromMilliseconds(Math.Ceiling(wait));
    }
}
