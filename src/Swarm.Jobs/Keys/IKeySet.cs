// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>Manages the keys of work registered with <c>AddKeyedWork</c>. Available through dependency injection. Thread-safe.</summary>
/// <typeparam name="TWork">The class that runs for each key.</typeparam>
/// <remarks>
/// Keys are case-sensitive strings of 1 to 256 characters with no control characters. An invalid key causes an
/// <see cref="ArgumentException"/>. Changes are idempotent, and throw <see cref="Core.SwarmException"/> if no leader responds within 10 s
/// (Unavailable), the work is at capacity (ResourceExhausted), or it has fixed shards (FailedPrecondition).
/// </remarks>
public interface IKeySet<TWork>
    where TWork : class
{
    /// <summary>Adds a key if it does not exist, without waiting for it to start.</summary>
    /// <param name="cancellationToken">Cancels the call. The change may still be committed.</param>
    /// <returns>A task that completes when the change is committed.</returns>
    Task AddAsync(string key, CancellationToken cancellationToken = default);

    /// <summary>Removes a key and its checkpoint, without waiting for its owner to stop.</summary>
    /// <param name="cancellationToken">Cancels the call. The change may still be committed.</param>
    /// <returns>A task that completes when the change is committed.</returns>
    Task RemoveAsync(string key, CancellationToken cancellationToken = default);

    /// <summary>Adds and removes keys to match the specified set, without restarting unchanged keys. The operation is not atomic.</summary>
    /// <param name="keys">The complete set of keys: by default at most 30,000. See <see cref="LeaseOptions.MaxStorageBytes"/>.</param>
    /// <param name="cancellationToken">Cancels the call. Changes may still be committed.</param>
    /// <returns>A task that completes when all changes are committed.</returns>
    Task SetAsync(IEnumerable<string> keys, CancellationToken cancellationToken = default);

    /// <summary>Lists the keys.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>All keys, in ordinal order.</returns>
    Task<IReadOnlyList<string>> ListAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Looks up a key's owner in a local cache. The cache can be stale, so the receiving host must verify that it owns the key.
    /// </summary>
    /// <returns>The owner, or null if the key does not exist, it is unassigned, or this host has lost its lease.</returns>
    KeyOwner? FindOwner(string key);

    /// <summary>Gets the instance that is running a key on this host. It may be asked to stop at any time.</summary>
    /// <returns>The instance, or null if the key is not running here, is still starting, or has been asked to stop.</returns>
    TWork? FindLocal(string key);

    /// <summary>
    /// Creates a URI that routes <see cref="HttpClient"/> requests to the key's current owner. The client must come from
    /// <c>IHttpClientFactory</c>, and the application must call <c>AddSwarmEndpoints</c> from the Swarm.ServiceDiscovery package.
    /// </summary>
    /// <param name="pathAndQuery">The path and query on the owner's web server, with values URI-escaped.</param>
    /// <returns>A URI that remains valid when the key moves.</returns>
    /// <remarks>
    /// <para>
    /// A host that doesn't own the key returns 421 (Misdirected Request) before the endpoint runs. The client retries a 421 or a failure to
    /// connect for 16 seconds with the default lease, so the request body must be replayable. If the connection drops or the owner's
    /// machine is off, only GET and HEAD are resent.
    /// </para>
    /// <para>
    /// An unknown key throws <see cref="HttpRequestException"/> immediately. Without a quorum, a request fails within 30 seconds.
    /// <c>SwarmNodeOptions.Addresses.HttpPort</c> selects the owner's port. HTTPS requires a certificate for the IP address, and is not
    /// tested.
    /// </para>
    /// </remarks>
    Uri GetUri(string key, string pathAndQuery = "/");
}
