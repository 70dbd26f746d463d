// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Reacts to committed changes of the cluster state. A reactor can have effects outside of the store: it can notify people or call another
/// system. For decisions that only write to the store, use an <see cref="IController"/>.
/// </summary>
/// <remarks>
/// The leader creates a new reactor for each leadership term, and disposes it at the end of the term. It calls one method at a time. After
/// an error, it logs the error and creates the reactor again after a delay. So a change can be reported twice: effects must be idempotent.
/// </remarks>
public interface IReactor
{
    /// <summary>Gets the kinds of objects whose changes this reactor receives. Default: all kinds.</summary>
    IReadOnlyCollection<ObjectKind> Kinds => Enum.GetValues<ObjectKind>();

    /// <summary>
    /// Processes the complete state. Called first, and again if the reactor was so slow that changes were lost.
    /// </summary>
    /// <param name="context">The state and the writer of the store.</param>
    /// <param name="cancellationToken">Cancelled at the end of the leadership term. The method must then end soon.</param>
    /// <returns>Completes when the reactor can process changes.</returns>
    Task OnStateAsync(ReactorContext context, CancellationToken cancellationToken);

    /// <summary>Processes the committed changes of one log entry.</summary>
    /// <param name="changes">The changes, in order. Never empty. Never modify the objects.</param>
    /// <param name="context">The state after the changes, and the writer of the store.</param>
    /// <param name="cancellationToken">Cancelled at the end of the leadership term. The method must then end soon.</param>
    /// <returns>Completes when the reactor can process the next changes.</returns>
    Task OnChangesAsync(IReadOnlyList<StoreChange> changes, ReactorContext context, CancellationToken cancellationToken);
}
