// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Testing;

/// <summary>What delays the threads of a <see cref="SimulatedHost"/> that runs: its application, its CPU and its disk.</summary>
internal sealed class SimulatedLoad(SimulatedHost host)
{
    // Linux pauses a process that has reached its CPU limit in periods of this length.
    private static readonly TimeSpan CpuPeriod = TimeSpan.FromMilliseconds(100);

    private readonly List<SimulatedMailbox> _waiting = [];
    private DateTimeOffset _poolFreeAt;
    private DateTimeOffset _vitalFreeAt;
    private TimeSpan _cpuTime;

    /// <summary>Gets or sets the time for which each piece of work waits for the thread pool.</summary>
    public TimeSpan PoolDelay { get; set; }

    /// <summary>Gets or sets the duration of each write to the log.</summary>
    public TimeSpan DiskDelay { get; set; }

    /// <summary>Gets or sets the CPUs that the process can use. Null: work takes no time.</summary>
    public double? Cpus { get; set; }

    /// <summary>Gets the time until which the application blocks all threads of the pool. Its timers wait, too.</summary>
    public DateTimeOffset PoolBlockedUntil { get; private set; }

    /// <summary>Gets whether work waits for the thread pool now.</summary>
    public bool IsPoolWaiting => _waiting.Exists(static m => m.Kind == MailboxKind.ThreadPool);

    /// <summary>Gets the last time at which work or timers wait for the thread pool.</summary>
    public DateTimeOffset LastPoolWait { get; private set; }

    /// <summary>Gets or sets the bytes that the process can use. Set it before the start. Null: no limit.</summary>
    public long? MemoryLimit { get; set; }

    public ProcessUsage Usage =>
        new(_cpuTime, TimeSpan.Zero, Cpus is { } cpus ? (long)(_cpuTime / cpus / CpuPeriod) : 0) { MemoryLimit = MemoryLimit };

    private DateTimeOffset Now => host.Loop.Now;

    public void BlockPool(TimeSpan time)
    {
        PoolBlockedUntil = Max(PoolBlockedUntil, Now + time);
        LastPoolWait = Max(LastPoolWait, PoolBlockedUntil);
        _poolFreeAt = Max(_poolFreeAt, PoolBlockedUntil);
    }

    /// <summary>Uses CPU time on a thread of the pool.</summary>
    /// <remarks>
    /// This is the worst case of a fair scheduler: all work that waits has a thread, and the vital threads run after each of them had its turn.
    /// </remarks>
    public void Spend(TimeSpan cpuTime)
    {
        if (Cpus is not { } cpus)
        {
            return;
        }

        _cpuTime += cpuTime;
        _poolFreeAt = Max(_poolFreeAt, Now) + (cpuTime / cpus);
        if (Now > _vitalFreeAt)
        {
            _vitalFreeAt = Now + (cpuTime / cpus * host.CountWaitingForPool());
        }
    }

    /// <summary>Ends all delays. Work that waits continues now.</summary>
    public void Reset()
    {
        PoolDelay = TimeSpan.Zero;
        DiskDelay = TimeSpan.Zero;
        Cpus = null;
        PoolBlockedUntil = default;
        _poolFreeAt = default;
        _vitalFreeAt = default;
        _waiting.ToList().ForEach(Continue);
    }

    /// <summary>Stops a mailbox if its next item cannot run now.</summary>
    /// <param name="hasWaited">True if this item has waited before.</param>
    public bool TryDelay(SimulatedMailbox mailbox, bool hasWaited)
    {
        TimeSpan delay = mailbox.Kind switch
        {
            MailboxKind.Vital => hasWaited ? TimeSpan.Zero : _vitalFreeAt - Now,
            MailboxKind.Disk => hasWaited ? TimeSpan.Zero : DiskDelay,
            _ => Max(_poolFreeAt, hasWaited ? Now : Now + PoolDelay) - Now,
        };
        if (delay <= TimeSpan.Zero)
        {
            return false;
        }

        if (mailbox.Kind == MailboxKind.ThreadPool)
        {
            LastPoolWait = Max(LastPoolWait, Now);
        }

        mailbox.Delay();
        _waiting.Add(mailbox);
        host.VitalTime.CreateTimer(_ => Continue(mailbox), null, delay, Timeout.InfiniteTimeSpan);
        return true;
    }

    private static DateTimeOffset Max(DateTimeOffset a, DateTimeOffset b) => a > b ? a : b;

    private void Continue(SimulatedMailbox mailbox)
    {
        if (_waiting.Remove(mailbox))
        {
            if (mailbox.Kind == MailboxKind.ThreadPool)
            {
                LastPoolWait = Max(LastPoolWait, Now);
            }
            mailbox.EndDelay();
        }
    }
}
