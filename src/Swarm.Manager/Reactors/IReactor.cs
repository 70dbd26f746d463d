// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Reacts to committed cluster state changes with external side effects, such as sending notifications or calling another system. For logic
/// that only writes to the store, use an <see cref="IController"/>.
/// </summary>
/// <remarks>
/// The leader creates a new reactor for each leadership term, and disposes it at the end of the term. It calls one method at a time, in a
/// mailbox. If a call throws, the reactor is disposed and recreated with exponential backoff, and the log and health check name it. A
/// change can therefore be reported twice, so effects must be idempotent.
/// </remarks>
internal interface IReactor
{
    /// <summary>Gets the object kinds whose changes this reactor receives. The default is all kinds.</summary>
    IReadOnlyCollection<ObjectKind> Kinds => Enum.GetValues<ObjectKind>();

    /// <summary>
    /// Processes a full snapshot. Called at startup, and again whenever the reactor falls so far behind that changes are dropped.
    /// </summary>
    /// <param name="state">An immutable snapshot of the committed state.</param>
    /// <param name="cancellationToken">Canceled when leadership is lost.</param>
    /// <returns>A task that completes when the reactor is ready for changes.</returns>
    Task OnStateAsync(StoreView state, CancellationToken cancellationToken);

    /// <summary>Processes the changes committed by one log entry.</summary>
    /// <param name="changes">One or more changes, in order. The objects must not be modified.</param>
    /// <param name="state">An immutable snapshot of the state after the changes.</param>
    /// <param name="cancellationToken">Canceled when leadership is lost.</param>
    /// <returns>A task that completes when the reactor is ready for more changes.</returns>
    Task OnChangesAsync(IReadOnlyList<StoreChange> changes, StoreView state, CancellationToken cancellationToken);
}
