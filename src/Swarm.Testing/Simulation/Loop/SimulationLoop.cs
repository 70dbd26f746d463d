// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Runtime.ExceptionServices;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Testing;

/// <summary>
/// Runs a complete distributed system in one thread with simulated time. It runs all mailboxes and timers of all simulated hosts. Only the
/// seed decides their order. When nothing is ready to run, the time advances to the next timer. Not thread-safe: use one thread for
/// everything, including the preparation.
/// </summary>
public sealed class SimulationLoop
{
    private readonly List<SimulatedMailbox> _ready = [];
    private readonly PriorityQueue<SimulatedTimer, (DateTimeOffset Due, long Order)> _timers = new();
    private readonly int _thread = Environment.CurrentManagedThreadId;
    private readonly SeededRandom _choice;
    private readonly SeededRandom _forks;
    private ExceptionDispatchInfo? _failure;
    private long _timerOrder;
    private int _hosts;

    /// <summary>Creates a simulation without hosts.</summary>
    /// <param name="seed">Decides all random choices.</param>
    /// <param name="start">The time at the start. Null: 2026-01-01T00:00Z.</param>
    public SimulationLoop(ulong seed, DateTimeOffset? start = null)
    {
        Seed = seed;
        Now = start ?? new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
        var root = new SeededRandom(seed);
        _choice = root.Fork();
        _forks = root.Fork();
        Trace = new SimulationTrace();
    }

    /// <summary>Gets the seed of this simulation.</summary>
    public ulong Seed { get; }

    /// <summary>Gets the current simulated time. The clock of a host can have an offset.</summary>
    public DateTimeOffset Now { get; private set; }

    /// <summary>Gets the number of steps until now: mailbox items and timers.</summary>
    public long Steps { get; private set; }

    /// <summary>Gets the history of the simulation, as a hash.</summary>
    public SimulationTrace Trace { get; }

    /// <summary>Gets the sum of all times that <see cref="Skip"/> has left out.</summary>
    internal TimeSpan Skipped { get; private set; }

    /// <summary>Gets the number of timers that have fired.</summary>
    internal long FiredTimers { get; private set; }

    /// <summary>Gets the number of timers that are set.</summary>
    internal int PendingTimers => _timers.UnorderedItems.Count(static t => t.Element.IsDue(t.Priority.Due));

    /// <summary>Adds a host: a set of mailboxes and timers that crash together.</summary>
    /// <param name="name">The name of the host, for traces.</param>
    /// <param name="clockOffset">The difference between the clock of the host and <see cref="Now"/>. Zero by default.</param>
    /// <returns>The running host.</returns>
    public SimulatedHost AddHost(string name, TimeSpan clockOffset = default) => new(this, name, _hosts++, clockOffset);

    /// <summary>Creates a separate random generator. The order of these calls decides which generator each caller gets.</summary>
    /// <returns>A new generator.</returns>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public SeededRandom ForkRandom() => _forks.Fork();

    /// <summary>Runs one item of a ready mailbox. If no mailbox is ready, runs the next timer.</summary>
    /// <returns>False if no mailbox is ready and no timer is set. Then nothing can happen any more.</returns>
    public bool Step()
    {
        if (_ready.Count == 0 && !FireNextTimer())
        {
            return false;
        }

        if (_ready.Count > 0)
        {
            int index = _choice.Next(_ready.Count);
            SimulatedMailbox mailbox = _ready[index];
            Steps++;
            Trace.Add(Now, mailbox.Id);
            mailbox.RunOne();
            if (!mailbox.CanRun)
            {
                _ready.Remove(mailbox);
            }
        }

        _failure?.Throw();
        return true;
    }

    /// <summary>Runs until a condition is true.</summary>
    /// <param name="condition">The condition. It is checked after every step.</param>
    /// <param name="limit">The maximum simulated time.</param>
    /// <returns>True if the condition is true; false if the limit was reached first.</returns>
    public bool RunUntil(Func<bool> condition, TimeSpan limit)
    {
        ArgumentNullException.ThrowIfNull(condition);
        DateTimeOffset end = Now + limit;
        while (!condition())
        {
            if (!NextIsBefore(end))
            {
                Now = Now < end ? end : Now;
                return condition();
            }

            Step();
        }

        return true;
    }

    /// <summary>Runs for an amount of simulated time.</summary>
    /// <param name="time">The amount of time.</param>
    public void RunFor(TimeSpan time) => RunUntil(static () => false, time);

    /// <summary>Runs asynchronous work on a host, and advances the simulation until the work has ended.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    /// <param name="mailbox">The mailbox that runs the work.</param>
    /// <param name="limit">The maximum simulated time.</param>
    /// <returns>The result.</returns>
    /// <exception cref="TimeoutException">The work did not end within the limit.</exception>
    public T Run<T>(Mailbox mailbox, Func<Task<T>> work, TimeSpan limit)
    {
        ArgumentNullException.ThrowIfNull(mailbox);
        Task<T> task = mailbox.RunAsync(work);
        if (!RunUntil(() => task.IsCompleted, limit))
        {
            throw new TimeoutException($"The work in mailbox '{mailbox.Name}' did not end within {limit} of simulated time (seed {Seed}).");
        }

        return task.GetAwaiter().GetResult();
    }

    /// <summary>Runs asynchronous work on a host, and advances the simulation until the work has ended.</summary>
    /// <param name="mailbox">The mailbox that runs the work.</param>
    /// <param name="limit">The maximum simulated time.</param>
    /// <exception cref="TimeoutException">The work did not end within the limit.</exception>
    public void Run(Mailbox mailbox, Func<Task> work, TimeSpan limit) =>
        Run(
            mailbox,
            async () =>
            {
                await work();
                return true;
            },
            limit
        );

    /// <summary>
    /// Advances the time without running anything. Afterwards, each late timer fires once. The late timers keep their order, and fire
    /// before all timers that are set later.
    /// </summary>
    /// <param name="end">The new time.</param>
    /// <param name="longDelay">A timer with at least this delay is never late: the time advances only until it is due.</param>
    internal void Skip(DateTimeOffset end, TimeSpan longDelay)
    {
        // The long timer of a crashed host would keep all objects of this host in memory.
        var timers = _timers.UnorderedItems.Where(static t => t.Element.IsDue(t.Priority.Due)).ToList();
        _timers.Clear();
        _timers.EnqueueRange(timers);
        end = timers.Where(t => t.Element.Delay >= longDelay).Select(static t => t.Priority.Due).Append(end).Min();
        if (end > Now)
        {
            Skipped = Skipped + (end - Now);
            Now = end;
        }
    }

    internal void SetTimer(SimulatedTimer timer, DateTimeOffset due)
    {
        CheckThread();
        _timers.Enqueue(timer, (due, _timerOrder++));
    }

    internal void MarkReady(SimulatedMailbox mailbox) => _ready.Add(mailbox);

    internal void Remove(SimulatedMailbox mailbox) => _ready.Remove(mailbox);

    internal void Fail(Exception e) => _failure ??= ExceptionDispatchInfo.Capture(e);

    internal void CheckThread()
    {
        if (Environment.CurrentManagedThreadId != _thread)
        {
            var e = new InvalidOperationException(
                "Code left the simulation and ran on another thread. Do not use Task.Run, ConfigureAwait(false), Task.WhenAny over a "
                    + "completion source, or real I/O."
            );
            Fail(e);
            throw e;
        }
    }

    private bool NextIsBefore(DateTimeOffset end)
    {
        DropDeadTimers();
        return _ready.Count > 0 || (_timers.TryPeek(out _, out var next) && next.Due <= end);
    }

    private bool FireNextTimer()
    {
        DropDeadTimers();
        if (!_timers.TryDequeue(out SimulatedTimer? timer, out var key))
        {
            return false;
        }

        Now = key.Due > Now ? key.Due : Now;
        Steps++;
        FiredTimers++;
        Trace.Add(Now, -1 - timer.Host.Id);
        SynchronizationContext? before = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(timer.Context);
        try
        {
            timer.Fire();
        }
        catch (Exception e)
        {
            Fail(e);
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(before);
        }

        return true;
    }

    private void DropDeadTimers()
    {
        while (_timers.TryPeek(out SimulatedTimer? timer, out var key) && !timer.IsDue(key.Due))
        {
            _timers.Dequeue();
        }
    }
}
