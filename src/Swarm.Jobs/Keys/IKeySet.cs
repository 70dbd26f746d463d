// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>The keys of work that was added with <c>AddKeyedWork</c>. Dependency injection provides it. Thread-safe.</summary>
/// <typeparam name="TWork">The class that runs for each key.</typeparam>
/// <remarks>
/// A key is a case-sensitive text of 1 to 256 characters, without control characters. Other texts cause an <see cref="ArgumentException"/>. All
/// changes are idempotent. They throw a <see cref="Core.SwarmException"/> if no leader responds for 10 s (Unavailable), if the work is full
/// (ResourceExhausted), or if it has fixed shards (FailedPrecondition).
/// </remarks>
public interface IKeySet<TWork>
    where TWork : class
{
    /// <summary>Adds a key, unless it exists. Does not wait until it runs.</summary>
    /// <param name="cancellationToken">Ends the wait. The change can still be stored.</param>
    /// <returns>Completes when a quorum has stored the change.</returns>
    Task AddAsync(string key, CancellationToken cancellationToken = default);

    /// <summary>Removes a key and its checkpoint. Does not wait until its owner has stopped.</summary>
    /// <param name="cancellationToken">Ends the wait. The change can still be stored.</param>
    /// <returns>Completes when a quorum has stored the change.</returns>
    Task RemoveAsync(string key, CancellationToken cancellationToken = default);

    /// <summary>Adds the missing keys, and removes all others. The keys that stay do not restart. This is not one transaction.</summary>
    /// <param name="keys">All keys, at most 1,000,000.</param>
    /// <param name="cancellationToken">Ends the wait. The change can still be stored.</param>
    /// <returns>Completes when a quorum has stored the change.</returns>
    Task SetAsync(IEnumerable<string> keys, CancellationToken cancellationToken = default);

    /// <summary>Lists the keys.</summary>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>All keys, in ordinal order.</returns>
    Task<IReadOnlyList<string>> ListAsync(CancellationToken cancellationToken = default);

    /// <summary>Finds the owner of a key in a local copy, without a call. The copy can be old, so the receiver must check that it has the key.</summary>
    /// <returns>The owner. Null if the key does not exist or has no owner now, or if this host has lost its lease.</returns>
    KeyOwner? FindOwner(string key);

    /// <summary>Gets the object that runs a key on this host. It can get its stop request at any time after this call.</summary>
    /// <returns>The object. Null if the key does not run here, is still starting, or has got its stop request.</returns>
    TWork? FindLocal(string key);

    /// <summary>
    /// Creates an address at which an <see cref="HttpClient"/> reaches the web server of the present owner of a key. The client must come from
    /// <c>IHttpClientFactory</c>, and the application must call <c>AddSwarmEndpoints</c> of the package Swarm.ServiceDiscovery.
    /// </summary>
    /// <param name="pathAndQuery">The path on this web server. Escape the values in it, as in any URI.</param>
    /// <returns>The address. It stays valid when the key moves.</returns>
    Uri GetUri(string key, string pathAndQuery = "/");
}
