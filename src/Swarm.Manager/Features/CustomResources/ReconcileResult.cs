// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>The outcome of a successful reconcile. Immutable.</summary>
/// <typeparam name="TStatus">The observed state, which the reconciler reports.</typeparam>
/// <param name="status">The status to store, up to 64 KiB as JSON.</param>
public sealed class ReconcileResult<TStatus>(TStatus status)
    where TStatus : class
{
    /// <summary>Gets the status to store. An unchanged status causes no write.</summary>
    public TStatus Status { get; } = status ?? throw new ArgumentNullException(nameof(status));

    /// <summary>
    /// Gets how soon to reconcile again even if nothing changes, clamped between 100 ms and <see cref="ReconcilerOptions.ResyncInterval"/>.
    /// Null (the default) or an infinite value waits for the next resync.
    /// </summary>
    public TimeSpan? RequeueAfter { get; init; }
}
