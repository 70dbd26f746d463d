// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Testing;

/// <summary>Simulates thread pool starvation, CPU throttling and disk latency on a <see cref="SimulatedHost"/>.</summary>
internal sealed class SimulatedLoad(SimulatedHost host)
{
    // The period over which Linux enforces CPU limits.
    private static readonly TimeSpan CpuPeriod = TimeSpan.FromMilliseconds(100);

    private readonly List<SimulatedMailbox> _waiting = [];
    private DateTimeOffset _poolFreeAt;
    private DateTimeOffset _dedicatedFreeAt;
    private TimeSpan _cpuTime;

    /// <summary>Gets or sets how long each work item waits in the thread pool queue.</summary>
    public TimeSpan PoolDelay { get; set; }

    /// <summary>Gets or sets the latency of each log write.</summary>
    public TimeSpan DiskDelay { get; set; }

    /// <summary>Gets or sets the number of CPUs available to the process. If null, work takes no time.</summary>
    public double? Cpus { get; set; }

    /// <summary>Gets the time until which the thread pool and its timers are blocked.</summary>
    public DateTimeOffset PoolBlockedUntil { get; private set; }

    /// <summary>Gets whether any work is waiting for the thread pool.</summary>
    public bool IsPoolWaiting => _waiting.Exists(static m => m.Kind == MailboxKind.ThreadPool);

    /// <summary>Gets the latest time at which work or timers are known to be held up by the thread pool.</summary>
    public DateTimeOffset LastPoolWait { get; private set; }

    /// <summary>Gets or sets the process memory limit in bytes, or null for no limit. Set it before the node starts.</summary>
    public long? MemoryLimit { get; set; }

    public ProcessUsage Usage =>
        new(_cpuTime, TimeSpan.Zero, Cpus is { } cpus ? (long)(_cpuTime / cpus / CpuPeriod) : 0)
        {
            MemoryLimit = MemoryLimit,
            CpuLimit = Cpus,
        };

    private DateTimeOffset Now => host.Loop.Now;

    public void BlockPool(TimeSpan time)
    {
        PoolBlockedUntil = Max(PoolBlockedUntil, Now + time);
        LastPoolWait = Max(LastPoolWait, PoolBlockedUntil);
        _poolFreeAt = Max(_poolFreeAt, PoolBlockedUntil);
    }

    /// <summary>Consumes CPU time on a thread pool thread.</summary>
    /// <remarks>
    /// Models the worst case under a fair scheduler: all pending work has a thread, and each gets a time slice before the dedicated threads
    /// run.
    /// </remarks>
    public void Spend(TimeSpan cpuTime)
    {
        if (Cpus is not { } cpus)
        {
            return;
        }

        _cpuTime += cpuTime;
        _poolFreeAt = Max(_poolFreeAt, Now) + (cpuTime / cpus);
        if (Now > _dedicatedFreeAt)
        {
            _dedicatedFreeAt = Now + (cpuTime / cpus * host.CountWaitingForPool());
        }
    }

    /// <summary>Clears all delays and resumes any waiting work.</summary>
    public void Reset()
    {
        PoolDelay = TimeSpan.Zero;
        DiskDelay = TimeSpan.Zero;
        Cpus = null;
        PoolBlockedUntil = default;
        _poolFreeAt = default;
        _dedicatedFreeAt = default;
        _waiting.ToList().ForEach(Continue);
    }

    /// <summary>Suspends a mailbox if its next item cannot run yet.</summary>
    /// <param name="hasWaited">Whether the item has already been delayed.</param>
    public bool TryDelay(SimulatedMailbox mailbox, bool hasWaited)
    {
        TimeSpan delay = mailbox.Kind switch
        {
            MailboxKind.Dedicated => hasWaited ? TimeSpan.Zero : _dedicatedFreeAt - Now,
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
        host.DedicatedTime.CreateTimer(_ => Continue(mailbox), null, delay, Timeout.InfiniteTimeSpan);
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
