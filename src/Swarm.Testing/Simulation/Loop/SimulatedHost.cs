// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Testing;

/// <summary>
/// A simulated machine that provides mailboxes and a clock to the code it runs. A crash discards its queued work and timers. Use it only
/// from the <see cref="SimulationLoop"/> thread.
/// </summary>
public sealed class SimulatedHost : IMailboxFactory
{
    private readonly List<SimulatedMailbox> _mailboxes = [];
    private int _createdCount;

    internal SimulatedHost(SimulationLoop loop, string name, int id, TimeSpan clockOffset)
    {
        Loop = loop;
        Name = name;
        Id = id;
        ClockOffset = clockOffset;
        Load = new SimulatedLoad(this);
        Time = new SimulatedTimeProvider(this, isDedicated: false);
        DedicatedTime = new SimulatedTimeProvider(this, isDedicated: true);
        TimerContext = (SimulatedMailbox)Create("timers");
        DedicatedTimerContext = (SimulatedMailbox)CreateDedicated("timers");
    }

    /// <summary>Gets the simulation this host belongs to.</summary>
    public SimulationLoop Loop { get; }

    /// <summary>Gets the name of the host.</summary>
    public string Name { get; }

    /// <summary>Gets whether the host has crashed.</summary>
    public bool Crashed { get; private set; }

    /// <inheritdoc/>
    public TimeProvider Time { get; }

    /// <summary>
    /// Gets or sets the offset of this host's wall clock from <see cref="SimulationLoop.Now"/>. Changing it does not affect timers.
    /// </summary>
    public TimeSpan ClockOffset { get; set; }

    // Tasks report this ID. A real process ID would vary the size of log entries and break determinism.
    int IMailboxFactory.ProcessId => 0;

    internal int Id { get; }

    internal DateTimeOffset PausedUntil { get; private set; }

    // The name of a mailbox whose timestamps do not advance in SimulationLoop.Skip.
    internal string? MailboxWithoutSkips { get; set; }

    // Timer callbacks that await something continue in this mailbox, not on the thread pool.
    internal SimulatedMailbox TimerContext { get; }

    internal SimulatedMailbox DedicatedTimerContext { get; }

    // A clock whose timers fire even while the thread pool is blocked.
    internal TimeProvider DedicatedTime { get; }

    internal SimulatedLoad Load { get; }

    // Whether the node samples its load every second, as a real node does. Simulations with thousands of nodes leave this off.
    internal bool IsMeasured { get; set; }

    /// <inheritdoc/>
    public Mailbox Create(string name) => Create(name, MailboxKind.ThreadPool);

    /// <inheritdoc/>
    public Mailbox CreateDedicated(string name) =>
        Create(name, name is "raft-log" or "raft-snapshot" ? MailboxKind.Disk : MailboxKind.Dedicated);

    ProcessUsage? IMailboxFactory.ReadUsage(bool includeThreads) => IsMeasured ? Load.Usage : null;

    /// <summary>
    /// Simulates a blocking call, such as synchronous I/O, by suspending the current mailbox for the given duration. The calling work item
    /// still finishes at the current simulated time.
    /// </summary>
    /// <param name="time">How long to block the mailbox. Must be greater than zero.</param>
    /// <exception cref="InvalidOperationException">The caller is not running on one of this host's mailboxes.</exception>
    public void BlockMailbox(TimeSpan time)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(time, TimeSpan.Zero);
        if (SynchronizationContext.Current is not SimulatedMailbox mailbox || !_mailboxes.Contains(mailbox))
        {
            throw new InvalidOperationException($"call {nameof(BlockMailbox)} in a mailbox of host {Name}");
        }

        mailbox.Block(time);
    }

    /// <summary>Suspends all work and timers on the host for the given duration, like <c>SIGSTOP</c>.</summary>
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
    /// Stops the host immediately and permanently, like <c>kill -9</c> on every process. To simulate a restart, add a new host.
    /// </summary>
    public void Crash()
    {
        Crashed = true;
        foreach (SimulatedMailbox mailbox in _mailboxes)
        {
            Loop.Remove(mailbox);
            mailbox.Clear();
        }

        Loop.Trace.Record($"{Loop.Now:O} crash {Name}");
    }

    internal int CountWaitingForPool() => _mailboxes.Count(static m => m.Kind == MailboxKind.ThreadPool && m.HasWork);

    private SimulatedMailbox Create(string name, MailboxKind kind)
    {
        TimeProvider time = kind == MailboxKind.ThreadPool ? Time : DedicatedTime;
        if (name == MailboxWithoutSkips)
        {
            time = new SimulatedTimeProvider(this, kind != MailboxKind.ThreadPool, countsSkips: false);
        }

        var mailbox = new SimulatedMailbox(this, $"{Name}/{name}", (Id * 1000) + _createdCount++, time, kind);
        _mailboxes.Add(mailbox);
        return mailbox;
    }
}
