// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Runtime.ExceptionServices;
using Swarm.Core;

namespace Swarm.Testing;

/// <summary>
/// Runs a distributed system on a single thread in simulated time. The mailboxes and timers of all hosts run in an order determined solely
/// by the seed, and time jumps to the next timer whenever nothing is ready. This type is not thread-safe: use the same thread throughout,
/// including for setup.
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

    /// <summary>Creates an empty simulation.</summary>
    /// <param name="seed">The seed for all random choices.</param>
    /// <param name="start">The initial time. The default is 2026-01-01T00:00Z.</param>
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

    /// <summary>Gets the current simulated time. Individual host clocks may be offset from it.</summary>
    public DateTimeOffset Now { get; private set; }

    /// <summary>Gets the number of steps (mailbox items and timers) run so far.</summary>
    public long Steps { get; private set; }

    /// <summary>Gets the trace that hashes the simulation's history.</summary>
    public SimulationTrace Trace { get; }

    /// <summary>Gets the total time skipped by <see cref="Skip"/>.</summary>
    internal TimeSpan Skipped { get; private set; }

    /// <summary>Gets the number of timers that have fired.</summary>
    internal long FiredTimers { get; private set; }

    /// <summary>Gets the number of pending timers.</summary>
    internal int PendingTimers => _timers.UnorderedItems.Count(static t => t.Element.IsDue(t.Priority.Due));

    /// <summary>Adds a host: a set of mailboxes and timers that crash together.</summary>
    /// <param name="name">The name of the host, for traces.</param>
    /// <param name="clockOffset">The offset of the host's clock from <see cref="Now"/>. The default is zero.</param>
    /// <returns>The running host.</returns>
    public SimulatedHost AddHost(string name, TimeSpan clockOffset = default) => new(this, name, _hosts++, clockOffset);

    /// <summary>Creates an independent random number generator. Its sequence depends on the order of calls to this method.</summary>
    /// <returns>A new generator.</returns>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public SeededRandom ForkRandom() => _forks.Fork();

    /// <summary>Runs one item from a ready mailbox, or fires the next timer if no mailbox is ready.</summary>
    /// <returns>False if there are no ready mailboxes or pending timers left.</returns>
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
    /// <param name="condition">The condition to check after every step.</param>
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

    /// <summary>Runs the simulation for the given duration.</summary>
    /// <param name="time">The duration, in simulated time.</param>
    public void RunFor(TimeSpan time) => RunUntil(static () => false, time);

    /// <summary>Starts asynchronous work on a mailbox and runs the simulation until it completes.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    /// <param name="mailbox">The mailbox that runs the work.</param>
    /// <param name="limit">The maximum simulated time.</param>
    /// <returns>The result.</returns>
    /// <exception cref="TimeoutException">The work did not complete within the limit.</exception>
    public T Run<T>(Mailbox mailbox, Func<Task<T>> work, TimeSpan limit)
    {
        ArgumentNullException.ThrowIfNull(mailbox);
        Task<T> task = mailbox.RunAsync(work);
        if (!RunUntil(() => task.IsCompleted, limit))
        {
            throw new TimeoutException(
                $"The work in mailbox '{mailbox.Name}' did not complete within {limit} of simulated time (seed {Seed})."
            );
        }

        return task.GetAwaiter().GetResult();
    }

    /// <summary>Starts asynchronous work on a mailbox and runs the simulation until it completes.</summary>
    /// <param name="mailbox">The mailbox that runs the work.</param>
    /// <param name="limit">The maximum simulated time.</param>
    /// <exception cref="TimeoutException">The work did not complete within the limit.</exception>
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
    /// Jumps ahead in time without running anything. Overdue timers then fire once each, in order, before any timers set later.
    /// </summary>
    /// <param name="end">The new time.</param>
    /// <param name="longDelay">The jump stops early rather than pass the due time of a timer with at least this delay.</param>
    internal void Skip(DateTimeOffset end, TimeSpan longDelay)
    {
        // Purge dead timers, because a long one would keep a crashed host's objects in memory.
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
