// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Reacts to committed changes of the cluster state. A reactor can have effects outside of the store: it can notify people or call another
/// system. For decisions that only write to the store, use an <see cref="IController"/>.
/// </summary>
/// <remarks>
/// The leader creates a new reactor for each leadership term, and disposes it at the end of the term. It calls one method at a time. If a
/// call throws or takes longer than a minute, the reactor is disposed and recreated with exponential backoff, and the log and health check name
/// it. A change can therefore be reported twice, so effects must be idempotent. To change the cluster, use a <c>SwarmClient</c>.
/// </remarks>
public interface IReactor
{
    /// <summary>Gets the kinds of objects whose changes this reactor receives. Default: all kinds.</summary>
    IReadOnlyCollection<ObjectKind> Kinds => Enum.GetValues<ObjectKind>();

    /// <summary>
    /// Processes the complete state. Called first, and again if the reactor was so slow that changes were lost.
    /// </summary>
    /// <param name="state">An immutable snapshot of the committed state.</param>
    /// <param name="cancellationToken">Canceled if this call times out, or leadership is lost while it runs.</param>
    /// <returns>Completes when the reactor can process changes.</returns>
    Task OnStateAsync(StoreView state, CancellationToken cancellationToken);

    /// <summary>Processes the committed changes of one log entry.</summary>
    /// <param name="changes">The changes, in order. Never empty. Never modify the objects.</param>
    /// <param name="state">An immutable snapshot of the state after the changes.</param>
    /// <param name="cancellationToken">Canceled if this call times out, or leadership is lost while it runs.</param>
    /// <returns>Completes when the reactor can process the next changes.</returns>
    Task OnChangesAsync(IReadOnlyList<StoreChange> changes, StoreView state, CancellationToken cancellationToken);
}
