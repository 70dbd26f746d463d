// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs;

/// <summary>Lists all work, and controls keys, leader-only work and locks. Thread-safe.</summary>
/// <remarks>
/// A claim is a job, key or lock request. Leader-only work has a single claim. Methods with a <c>work</c> parameter can also throw the same
/// errors as <see cref="ResolveAsync"/>, and InvalidArgument if the kind of work does not support the action. For jobs, see
/// <see cref="IJobManager"/>.
/// </remarks>
public interface IWorkManager
{
    /// <summary>Lists all work, with claim and host counts.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Job kinds followed by other work, each ordered by id.</returns>
    /// <exception cref="SwarmException">The call failed.</exception>
    Task<IReadOnlyList<WorkSummary>> ListAsync(CancellationToken cancellationToken = default);

    /// <summary>Finds work by id or name, ignoring case.</summary>
    /// <param name="work">An id such as <c>job/sendmail</c> or <c>lock/</c>, or a name such as <c>sendmail</c> or <c>locks</c>.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="SwarmException">NotFound: the work does not exist. InvalidArgument: the name is ambiguous.</exception>
    Task<WorkSummary> ResolveAsync(string work, CancellationToken cancellationToken = default);

    /// <summary>Lists the claims for the specified work, without their data.</summary>
    /// <param name="work">The work id or name.</param>
    /// <param name="state">The state to filter by, or null for all states.</param>
    /// <param name="limit">The maximum number of claims, or 0 for no limit.</param>
    /// <param name="after">The key to start after, or empty to start at the beginning.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The claims, ordered by key. Lock names are in <see cref="Claim.Lock"/>.</returns>
    /// <exception cref="SwarmException">The call failed.</exception>
    Task<IReadOnlyList<Claim>> ListClaimsAsync(
        string work,
        State? state = null,
        int limit = 0,
        string after = "",
        CancellationToken cancellationToken = default
    );

    /// <summary>Gets a claim. For a lock, returns the holder's claim.</summary>
    /// <param name="work">The work id or name.</param>
    /// <param name="key">The key, job's unique key or lock name. Leave empty for leader-only work.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The claim, with its data.</returns>
    /// <exception cref="SwarmException">
    /// NotFound: the key does not exist, or nobody holds the lock. PermissionDenied: a read-only client can get only locks.
    /// </exception>
    Task<Claim> GetClaimAsync(string work, string key = "", CancellationToken cancellationToken = default);

    /// <summary>Restarts a key or leader-only work now, skipping its backoff or quarantine. Has no effect while it is running.</summary>
    /// <param name="work">The work id or name.</param>
    /// <param name="key">The key. Empty for leader-only work.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="SwarmException">NotFound: the key does not exist. InvalidArgument: the work is a job kind.</exception>
    Task RetryAsync(string work, string key, CancellationToken cancellationToken = default);

    /// <summary>Removes a key and its checkpoint. Its owner is asked to stop first.</summary>
    /// <exception cref="SwarmException">
    /// NotFound: the key does not exist. FailedPrecondition: the work has fixed keys. InvalidArgument: the work is a job kind.
    /// </exception>
    Task RemoveKeyAsync(string work, string key, CancellationToken cancellationToken = default);

    /// <summary>
    /// Revokes a claim without waiting for its holder to stop. A job fails, and other work is reassigned. The previous holder may keep
    /// running with a stale fencing token.
    /// </summary>
    /// <param name="work">The work id or name.</param>
    /// <param name="key">The key, job's unique key or lock name. Leave empty for leader-only work.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the change is committed.</returns>
    /// <exception cref="SwarmException">
    /// NotFound: the key does not exist, or nobody holds the lock. FailedPrecondition: the claim has no holder. PermissionDenied: the caller is
    /// a worker.
    /// </exception>
    Task RevokeAsync(string work, string key = "", CancellationToken cancellationToken = default);

    /// <summary>Revokes a claim like <see cref="RevokeAsync"/>, but only if its holder has not changed since it was read.</summary>
    /// <param name="claim">A claim returned by <see cref="GetClaimAsync"/> or <see cref="ListClaimsAsync"/>.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the change is committed.</returns>
    /// <exception cref="SwarmException">
    /// NotFound: the claim no longer exists. FailedPrecondition: it has no holder, or the holder changed. PermissionDenied: the caller is a
    /// worker.
    /// </exception>
    Task RevokeClaimAsync(Claim claim, CancellationToken cancellationToken = default);

    /// <summary>Removes work that is no longer registered on any host, deleting all its jobs, keys and checkpoints.</summary>
    /// <param name="work">The work id or name.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the change is committed.</returns>
    /// <exception cref="SwarmException">
    /// FailedPrecondition: the work is registered on a running host. PermissionDenied: the caller is a worker.
    /// </exception>
    Task RemoveAsync(string work, CancellationToken cancellationToken = default);
}
