// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Store;

/// <summary>The state and the operations that a controller can use in one turn.</summary>
public interface IControllerContext
{
    /// <summary>Gets the current state. It includes all writes so far, also those of this controller.</summary>
    IStoreReader Head { get; }

    /// <summary>Gets the time of the turn.</summary>
    DateTimeOffset Now { get; }

    /// <summary>Gets <see cref="Now"/>, with the means to compare it with stored times.</summary>
    ControllerTime Time { get; }

    /// <summary>Gets the keys of the timers that are due, ordered by due time. Each due timer is listed in one turn only.</summary>
    IReadOnlyList<string> DueTimers { get; }

    /// <summary>Gets the random number stream of this call of <see cref="IController.Reconcile"/>.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    SeededRandom Random { get; }

    /// <summary>Returns a random number that simulations can reproduce, for example to break a tie. Never use it for secrets.</summary>
    /// <param name="maxValue">The exclusive upper bound, at least 1. The lower bound is 0.</param>
    /// <exception cref="ArgumentOutOfRangeException"><paramref name="maxValue"/> is less than 1.</exception>
    int NextRandom(int maxValue) => Random.Next(maxValue);

    /// <summary>
    /// Runs a transaction. Put each decision completely into one transaction: the next transaction can be in a different log entry.
    /// </summary>
    /// <param name="update">Reads and writes the state. The writer may run it twice, each time from the same state.</param>
    /// <returns>
    /// True if the writes were accepted. False if this controller cannot write more in this turn: stop, and return true from
    /// <see cref="IController.Reconcile"/>.
    /// </returns>
    /// <exception cref="SwarmException">
    /// The error that <paramref name="update"/> threw, or <see cref="SwarmErrorCode.ResourceExhausted"/>: the transaction is larger than a
    /// log entry can be. In both cases nothing was written.
    /// </exception>
    bool TryUpdate(Action<IStoreTransaction> update);

    /// <summary>Sets a timer of this controller. If the timer exists, its due time changes.</summary>
    /// <param name="key">The name of the timer. It must be unique within the controller.</param>
    /// <param name="due">The due time. A time in the past means the next turn.</param>
    void SetTimer(string key, DateTimeOffset due);

    /// <summary>Cancels a timer of this controller. Does nothing if the timer does not exist.</summary>
    /// <param name="key">The name of the timer.</param>
    void CancelTimer(string key);

    /// <summary>
    /// Reports an error of work that the controller skips. Only the first error in each call of <see cref="IController.Reconcile"/> is
    /// logged and counted.
    /// </summary>
    /// <param name="error">The reason why the controller cannot do the work.</param>
    void ReportError(SwarmException error);

    /// <summary>
    /// Reports something that a user of the cluster can correct, for example a network without free addresses. Only the first warning in each
    /// call of <see cref="IController.Reconcile"/> is logged and counted.
    /// </summary>
    /// <param name="message">What happened, then what to do, without the last full stop.</param>
    void ReportWarning(string message);

    /// <summary>
    /// Logs an event of a user's work as a warning, for example a run of a batch job that has failed. Each call is logged when the
    /// earlier changes are committed. None counts as an error.
    /// </summary>
    /// <param name="message">What happened, without the last full stop.</param>
    void Log(string message)
    {
        // Contexts for tests need no log.
    }

    /// <summary>
    /// Logs that the controller cannot process an object, once for each version of the object. The controller can then continue with the
    /// next object. Use this method as an exception filter: <c>catch (Exception e) when (context.TrySkip(subject, e))</c>.
    /// </summary>
    /// <returns>
    /// True if the controller can skip the object. False if the exception is an internal error of the store, which must not be caught.
    /// </returns>
    bool TrySkip(IStoreObject subject, Exception error);

    /// <summary>
    /// Counts an event for the metric <c>swarm.store.controller.events</c>. Its labels are the names of the controller and of the event.
    /// Has no effect on the state.
    /// </summary>
    /// <param name="name">The name of the event, for example <c>restart</c>. Use only a few different names: each is a time series.</param>
    void CountEvent(string name)
    {
        // Contexts for tests need no metrics.
    }
}
