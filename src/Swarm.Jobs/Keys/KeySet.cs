// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Hosting;
using Swarm.Jobs.Internal;

namespace Swarm.Jobs;

/// <inheritdoc/>
internal sealed class KeySet<TWork>(string work, ClaimRunner runner, SwarmNode node) : IKeySet<TWork>
    where TWork : class
{
    // The outbox is bounded, so leave room for other callers.
    private const int MaxCallsInFlight = 5 * ClaimLimits.MaxBatch;

    public Task AddAsync(string key, CancellationToken cancellationToken = default) =>
        runner.CallAsync(Target(key).WithAddKey(new()), cancellationToken);

    public Task RemoveAsync(string key, CancellationToken cancellationToken = default) =>
        runner.CallAsync(Target(key).WithCancel(new()), cancellationToken);

    public async Task SetAsync(IEnumerable<string> keys, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(keys);
        string[] wanted = [.. keys.Select(static key => ClaimArguments.CheckKey(key, nameof(keys)))];
        IReadOnlyList<string> stored = await ListAsync(cancellationToken);
        IEnumerable<Task> removals = stored.Except(wanted).Select(key => RemoveAsync(key, cancellationToken));
        IEnumerable<Task> additions = wanted.Except(stored).Select(key => AddAsync(key, cancellationToken));
        foreach (Task[] calls in removals.Concat(additions).Chunk(MaxCallsInFlight))
        {
            foreach (Task call in calls)
            {
                await call;
            }
        }
    }

    public async Task<IReadOnlyList<string>> ListAsync(CancellationToken cancellationToken = default)
    {
        List<Claim> claims = await runner.ListAsync(new ListClaimsRequest { Work = work }, cancellationToken);
        return [.. claims.Where(static claim => claim.Stop != Claim.Types.Stop.Cancel).Select(static claim => claim.Key)];
    }

    public KeyOwner? FindOwner(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return runner.Owners.Find(ClaimIds.Of(work, key)) is { } owner
            ? new KeyOwner
            {
                NodeId = owner.NodeId,
                Hostname = owner.Hostname,
                Address = owner.Address,
                IsLocal = owner.NodeId == node.NodeId,
            }
            : null;
    }

    public TWork? FindLocal(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return (TWork?)runner.LocalKeys.Find(ClaimIds.Of(work, key));
    }

    public Uri GetUri(string key, string pathAndQuery = "/")
    {
        ArgumentNullException.ThrowIfNull(pathAndQuery);
        return KeyAddress.Create(ClaimIds.Of(work, ClaimArguments.CheckKey(key)), pathAndQuery);
    }

    private ClaimCommand Target(string key) => new() { Work = work, Key = ClaimArguments.CheckKey(key) };
}
