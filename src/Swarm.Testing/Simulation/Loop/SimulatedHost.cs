// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Testing;

/// <summary>
/// A simulated machine. Its programs get their mailboxes and their clock from this object. After a crash, none of its queued work and
/// timers ever runs. Only the thread of the <see cref="SimulationLoop"/> can use it.
/// </summary>
public sealed class SimulatedHost : IMailboxFactory
{
    private readonly List<SimulatedMailbox> _mailboxes = [];
    private int _made;

    internal SimulatedHost(SimulationLoop loop, string name, int id, TimeSpan clockOffset)
    {
        Loop = loop;
        Name = name;
        Id = id;
        ClockOffset = clockOffset;
        Load = new SimulatedLoad(this);
        Time = new SimulatedTimeProvider(this, isVital: false);
        VitalTime = new SimulatedTimeProvider(this, isVital: true);
        TimerContext = (SimulatedMailbox)Create("timers");
        VitalTimerContext = (SimulatedMailbox)CreateVital("timers");
    }

    /// <summary>Gets the simulation of this host.</summary>
    public SimulationLoop Loop { get; }

    /// <summary>Gets the name of the host.</summary>
    public string Name { get; }

    /// <summary>Gets whether the host has crashed.</summary>
    public bool Crashed { get; private set; }

    /// <inheritdoc/>
    public TimeProvider Time { get; }

    /// <summary>Gets or sets the difference between the system time of this host and <see cref="SimulationLoop.Now"/>. Timers do not change with it.</summary>
    public TimeSpan ClockOffset { get; set; }

    // Tasks report this id. The real id would change the size of log entries, and so the events of a seed.
    int IMailboxFactory.ProcessId => 0;

    internal int Id { get; }

    internal DateTimeOffset PausedUntil { get; private set; }

    // The name of a mailbox whose timestamps do not advance in SimulationLoop.Skip.
    internal string? MailboxWithoutSkips { get; set; }

    // Timer callbacks that await something continue in this mailbox, not on the thread pool.
    internal SimulatedMailbox TimerContext { get; }

    internal SimulatedMailbox VitalTimerContext { get; }

    // Its timers also fire while the thread pool is blocked.
    internal TimeProvider VitalTime { get; }

    internal SimulatedLoad Load { get; }

    // A node then measures its load once in a second, as a real one does. Simulations of thousands of nodes leave this out.
    internal bool IsMeasured { get; set; }

    /// <inheritdoc/>
    public Mailbox Create(string name) => Create(name, MailboxKind.ThreadPool);

    /// <inheritdoc/>
    public Mailbox CreateVital(string name) => Create(name, name is "raft-log" or "raft-snapshot" ? MailboxKind.Disk : MailboxKind.Vital);

    ProcessUsage? IMailboxFactory.ReadUsage(bool includeThreads) => IsMeasured ? Load.Usage : null;

    /// <summary>
    /// Simulates code that blocks its thread, for example with synchronous I/O. The mailbox that runs now processes no other work until the
    /// time has passed. The code after this call still runs at the current time.
    /// </summary>
    /// <param name="time">The time to block the mailbox. Must be greater than zero.</param>
    /// <exception cref="InvalidOperationException">The caller does not run in a mailbox of this host.</exception>
    public void BlockMailbox(TimeSpan time)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(time, TimeSpan.Zero);
        if (SynchronizationContext.Current is not SimulatedMailbox mailbox || !_mailboxes.Contains(mailbox))
        {
            throw new InvalidOperationException($"call {nameof(BlockMailbox)} in a mailbox of host {Name}");
        }

        mailbox.Block(time);
    }

    /// <summary>Pauses all programs of the host, like <c>SIGSTOP</c>. Their work and their timers wait until the time has passed.</summary>
    /// <param name="time">The duration of the pause. Must be greater than zero.</param>
    /// <exception cref="InvalidOperationException">The host is already paused.</exception>
    public void Pause(TimeSpan time)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(time, TimeSpan.Zero);
        if (PausedUntil > Loop.Now)
        {
            throw new InvalidOperationException($"host {Name} is already paused");
        }

        PausedUntil = Loop.Now + time;
        foreach (SimulatedMailbox mailbox in _mailboxes)
        {
            Loop.Remove(mailbox);
            mailbox.Block(time);
        }
    }

    /// <summary>
    /// Stops the host immediately and permanently, like <c>kill -9</c> for all its programs. To simulate a restart, add a new host.
    /// </summary>
    public void Crash()
    {
        Crashed = true;
        foreach (SimulatedMailbox mailbox in _mailboxes)
        {
            Loop.Remove(mailbox);
            mailbox.Clear();
        }

        Loop.Trace.Note($"{Loop.Now:O} crash {Name}");
    }

    internal int CountWaitingForPool() => _mailboxes.Count(static m => m is { Kind: MailboxKind.ThreadPool, HasWork: true });

    private SimulatedMailbox Create(string name, MailboxKind kind)
    {
        TimeProvider time = kind == MailboxKind.ThreadPool ? Time : VitalTime;
        if (name == MailboxWithoutSkips)
        {
            time = new SimulatedTimeProvider(this, kind != MailboxKind.ThreadPool, countsSkips: false);
        }

        var mailbox = new SimulatedMailbox(this, $"{Name}/{name}", (Id * 1000) + _made++, time, kind);
        _mailboxes.Add(mailbox);
        return mailbox;
    }
}
