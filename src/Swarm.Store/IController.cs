// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Store;

/// <summary>
/// A controller compares the desired state with the current state and writes the difference. Examples: orchestrator, allocator, scheduler.
/// </summary>
/// <remarks>
/// The writer creates new controllers for each leadership term and after each step of the clock. It never calls a controller from two threads at once. A controller must be
/// deterministic: it has no effects outside the store and does not read the clock. It keeps only data that <see cref="Initialize"/> can
/// rebuild from the store. A controller that implements <see cref="IDisposable"/> is disposed when it is no longer used.
/// <para>
/// The members below describe how a standalone <see cref="StoreWriter"/> handles exceptions. A cluster manager isolates an application's
/// controllers instead: after any exception, it keeps leading and recreates only that controller, with exponential backoff.
/// By default it also gives them private copies of stored objects, which they may modify and pass to <c>Update</c>.
/// </para>
/// </remarks>
public interface IController
{
    /// <summary>
    /// Gets a short name for logs, counters and random number streams. Each controller of a writer needs a different name.
    /// </summary>
    string Name { get; }

    /// <summary>
    /// Builds the derived data from the store and sets timers. Called once, before all other methods. Cannot write to the store.
    /// </summary>
    /// <param name="context">The state and the timers. Valid during the call.</param>
    void Initialize(IControllerInitContext context);

    /// <summary>
    /// Updates the derived data after a change of an object in Head. Called for each change, in order, also for the changes of this
    /// controller.
    /// </summary>
    /// <remarks>
    /// The changes of a transaction are reported before <see cref="IControllerContext.TryUpdate"/> returns, so the derived data always
    /// matches Head. Do not call <c>TryUpdate</c> while you enumerate derived data that this method changes. If this method throws, the
    /// writer logs the error and skips the object.
    /// </remarks>
    /// <param name="head">The state after the complete transaction. Valid during the call.</param>
    void OnChanged(in StoreChange change, IStoreReader head);

    /// <summary>
    /// Writes the difference between the desired state and the current state. If there is no difference, it must not write.
    /// </summary>
    /// <remarks>
    /// Called at most once per turn: in the first turn of a term, after changes, when a timer is due, and after a call that returned true.
    /// A <see cref="Swarm.Core.SwarmException"/> ends this call and is logged. Any other exception ends the leadership term.
    /// </remarks>
    /// <param name="context">The state and the operations of this turn. Valid during the call.</param>
    /// <returns>
    /// True if work is left because <see cref="IControllerContext.TryUpdate"/> returned false. The next turn then calls this method again.
    /// </returns>
    bool Reconcile(IControllerContext context);
}
