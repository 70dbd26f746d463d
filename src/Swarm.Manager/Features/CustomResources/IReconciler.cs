// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>Makes reality match the custom resources of one kind. Runs only on the leader.</summary>
/// <remarks>
/// Both methods must be idempotent. They run concurrently for different resources, but a manager never runs two calls for the same name at
/// once. A call that throws or times out is retried with exponential backoff, from 1 second up to 1 minute.
/// </remarks>
/// <typeparam name="TSpec">The desired state, which clients write.</typeparam>
/// <typeparam name="TStatus">The observed state, which the reconciler reports.</typeparam>
public interface IReconciler<TSpec, TStatus>
    where TSpec : class
    where TStatus : class
{
    /// <summary>Creates or repairs whatever a resource describes.</summary>
    /// <param name="resource">The latest committed state.</param>
    /// <param name="cancellationToken">Canceled on timeout or loss of leadership. The result is then discarded.</param>
    /// <returns>The status to store, and optionally when to run again.</returns>
    Task<ReconcileResult<TStatus>> ReconcileAsync(CustomResource<TSpec, TStatus> resource, CancellationToken cancellationToken);

    /// <summary>Cleans up after a resource whose deletion was requested. The resource is removed once this method succeeds.</summary>
    /// <param name="resource">The latest committed state. It may never have been reconciled successfully.</param>
    /// <param name="cancellationToken">Canceled on timeout or loss of leadership. The cleanup is then retried.</param>
    Task FinalizeAsync(CustomResource<TSpec, TStatus> resource, CancellationToken cancellationToken);
}
