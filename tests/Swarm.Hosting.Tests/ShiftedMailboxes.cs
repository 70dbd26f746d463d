// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Testing;

namespace Swarm.Hosting.Tests;

/// <summary>Creates mailboxes whose clock has another date. Timers run as usual.</summary>
/// <param name="mailboxes">The mailboxes with the right date.</param>
/// <param name="shift">How far the date is ahead.</param>
internal sealed class ShiftedMailboxes(IMailboxFactory mailboxes, Func<TimeSpan> shift) : IMailboxFactory
{
    public TimeProvider Time { get; } = new ShiftedClock(mailboxes.Time, shift);

    public int ProcessId => mailboxes.ProcessId;

    public Mailbox Create(string name) => new ShiftedMailbox(mailboxes.Create(name), Time);

    private sealed class ShiftedMailbox(Mailbox inner, TimeProvider time) : WrappingMailbox(inner)
    {
        public override TimeProvider Time => time;

        protected override void EndWork() { }
    }

    private sealed class ShiftedClock(TimeProvider time, Func<TimeSpan> shift) : TimeProvider
    {
        public override long TimestampFrequency => time.TimestampFrequency;

        public override DateTimeOffset GetUtcNow() => time.GetUtcNow() + shift();

        public override long GetTimestamp() => time.GetTimestamp();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            time.CreateTimer(callback, state, dueTime, period);
    }
}
