// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Store;

/// <summary>Reconciles the current state with the desired state. The orchestrator, allocator and scheduler are all controllers.</summary>
/// <remarks>
/// The writer recreates its controllers for each leadership term and after each clock jump, and never calls a controller concurrently. A
/// controller must be deterministic: it must not read the clock or have side effects outside the store, and may keep only data that
/// <see cref="Initialize"/> can rebuild from the store. A controller that implements <see cref="IDisposable"/> is disposed when it is no
/// longer used.
/// <para>
/// The members below describe how a standalone <see cref="StoreWriter"/> handles exceptions. A cluster manager isolates an application's
/// controllers instead: after any exception, it remains leader and recreates only that controller, with exponential backoff. By default it
/// also gives them private copies of stored objects, which they may modify and pass to <c>Update</c>.
/// </para>
/// </remarks>
public interface IController
{
    /// <summary>Gets a short name used for logs, metrics and random number streams.</summary>
    /// <remarks>
    /// Give each controller a unique name. The writer does not check this: controllers with the same name all run, but they share metrics
    /// and receive the same random numbers.
    /// </remarks>
    string Name { get; }

    /// <summary>
    /// Builds derived data from the store and sets timers. Called once, before any other method, with read-only access to the store.
    /// </summary>
    /// <param name="context">Provides access to the state and timers. Valid only during the call.</param>
    void Initialize(IControllerInitContext context);

    /// <summary>
    /// Updates derived data when an object changes in Head (the latest state, including uncommitted writes). Called for every change in
    /// order, including this controller's.
    /// </summary>
    /// <remarks>
    /// A transaction's changes are reported before <see cref="IControllerContext.TryUpdate"/> returns, so derived data always matches Head.
    /// Do not call <c>TryUpdate</c> while enumerating data that this method modifies. If this method throws, the writer logs the error and
    /// skips the object.
    /// </remarks>
    /// <param name="head">The state after the entire transaction. Valid only during the call.</param>
    void OnChanged(in StoreChange change, IStoreReader head);

    /// <summary>Makes the changes needed to reach the desired state. Must not write if the state has already converged.</summary>
    /// <remarks>
    /// Called at most once per turn (one pass of the writer loop): at the start of a term, after changes, when a timer is due, or if the
    /// previous call returned true. A <see cref="Swarm.Core.SwarmException"/> aborts the call and is logged. Any other exception ends the
    /// leadership term.
    /// </remarks>
    /// <param name="context">The context for this turn. Valid only during the call.</param>
    /// <returns>
    /// True to be called again in the next turn, because <see cref="IControllerContext.TryUpdate"/> returned false and work remains.
    /// </returns>
    bool Reconcile(IControllerContext context);
}
