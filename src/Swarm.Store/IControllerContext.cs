// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Store;

/// <summary>The state and operations available to a controller during one reconciliation turn.</summary>
public interface IControllerContext
{
    /// <summary>Gets the latest state, including uncommitted writes by this controller and others.</summary>
    IStoreReader Head { get; }

    /// <summary>Gets the time of the current turn.</summary>
    DateTimeOffset Now { get; }

    /// <summary>Gets <see cref="Now"/> along with the clock adjustments needed to compare it with stored timestamps.</summary>
    ControllerTime Time { get; }

    /// <summary>Gets the keys of the timers that are due, ordered by due time. Each due timer is listed in one turn only.</summary>
    IReadOnlyList<string> DueTimers { get; }

    /// <summary>Gets the random number stream for the current <see cref="IController.Reconcile"/> call.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    SeededRandom Random { get; }

    /// <summary>Returns a random number that simulations can reproduce, for example to break a tie. Never use it for secrets.</summary>
    /// <param name="maxValue">The exclusive upper bound, at least 1. The lower bound is 0.</param>
    /// <exception cref="ArgumentOutOfRangeException"><paramref name="maxValue"/> is less than 1.</exception>
    int NextRandom(int maxValue) => Random.Next(maxValue);

    /// <summary>
    /// Runs a transaction. Keep related writes in one transaction, because separate transactions may be committed in different log entries.
    /// </summary>
    /// <param name="update">The transaction body. The writer may run it twice, starting from the same state each time.</param>
    /// <returns>
    /// True if the writes were accepted, or false if the controller has used up its write budget for this turn. In that case, stop and
    /// return true from <see cref="IController.Reconcile"/>.
    /// </returns>
    /// <exception cref="SwarmException">
    /// <paramref name="update"/> threw, or the transaction exceeds the maximum log entry size
    /// (<see cref="SwarmErrorCode.ResourceExhausted"/>). Nothing is written in either case.
    /// </exception>
    bool TryUpdate(Action<IStoreTransaction> update);

    /// <summary>Sets a timer for this controller, or reschedules it if it already exists.</summary>
    /// <param name="key">The name of the timer. It must be unique within the controller.</param>
    /// <param name="due">The due time. If it has passed, the timer fires in the next turn.</param>
    void SetTimer(string key, DateTimeOffset due);

    /// <summary>Cancels one of this controller's timers, if it exists.</summary>
    /// <param name="key">The name of the timer.</param>
    void CancelTimer(string key);

    /// <summary>
    /// Reports an error that caused the controller to skip work. Only the first error per <see cref="IController.Reconcile"/> call is
    /// logged and counted.
    /// </summary>
    /// <param name="error">The reason the work was skipped.</param>
    void ReportError(SwarmException error);

    /// <summary>
    /// Reports a problem that the user can fix, such as a network running out of addresses. Only the first warning per
    /// <see cref="IController.Reconcile"/> call is logged and counted.
    /// </summary>
    /// <param name="message">The problem and how to fix it, without a trailing period.</param>
    void ReportWarning(string message);

    /// <summary>
    /// Logs a warning about a user workload, such as a failed batch job run. Every message is logged once the preceding changes commit, and
    /// is not counted as an error.
    /// </summary>
    /// <param name="message">The message, without a trailing period.</param>
    void Log(string message)
    {
        // No-op by default, so that test contexts need not implement it.
    }

    /// <summary>
    /// Logs a failure to process an object, once per object version, so that the controller can move on to the next one. Use this method as
    /// an exception filter: <c>catch (Exception e) when (context.TrySkip(subject, e))</c>.
    /// </summary>
    /// <returns>True if the object can be skipped, or false for an internal store error, which must not be caught.</returns>
    bool TrySkip(IStoreObject subject, Exception error);

    /// <summary>
    /// Increments the <c>swarm.store.controller.events</c> metric, tagged with the controller and event names. Does not affect the state.
    /// </summary>
    /// <param name="name">The event name, such as <c>restart</c>. Keep cardinality low, because each name creates a time series.</param>
    void CountEvent(string name)
    {
        // No-op by default, so that test contexts need not implement it.
    }
}
