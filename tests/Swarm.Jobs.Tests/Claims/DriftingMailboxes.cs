// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Jobs.Tests;

/// <summary>Gives a simulated host's mailboxes a clock that runs fast or slow.</summary>
/// <param name="speed">The clock rate, where 1 is accurate.</param>
internal sealed class DriftingMailboxes(IMailboxFactory host, double speed) : IMailboxFactory
{
    public TimeProvider Time { get; } = new DriftingTime(host.Time, speed);

    public int ProcessId => host.ProcessId;

    public Mailbox Create(string name) => new DriftingMailbox(host.Create(name), Time);

    private sealed class DriftingMailbox(Mailbox inner, TimeProvider time) : Mailbox
    {
        public override string Name => inner.Name;

        public override TimeProvider Time => time;

        public override void Post(SendOrPostCallback d, object? state) => inner.Post(d, state);
    }

    private sealed class DriftingTime(TimeProvider real, double speed) : TimeProvider
    {
        private readonly DateTimeOffset _start = real.GetUtcNow();
        private readonly long _firstTimestamp = real.GetTimestamp();

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => (real.GetElapsedTime(_firstTimestamp) * speed).Ticks;

        public override DateTimeOffset GetUtcNow() => _start + ((real.GetUtcNow() - _start) * speed);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            new DriftingTimer(real.CreateTimer(callback, state, ToReal(dueTime), ToReal(period)), this);

        public TimeSpan ToReal(TimeSpan time) => time == Timeout.InfiniteTimeSpan ? time : time / speed;
    }

    private sealed class DriftingTimer(ITimer inner, DriftingTime time) : ITimer
    {
        public bool Change(TimeSpan dueTime, TimeSpan period) => inner.Change(time.ToReal(dueTime), time.ToReal(period));

        public void Dispose() => inner.Dispose();

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}
