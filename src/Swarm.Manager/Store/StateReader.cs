// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Objects;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Chooses the state snapshot that a gRPC service reads from. Thread-safe.</summary>
/// <param name="writer">Provides this manager's last known state.</param>
/// <param name="read">Returns the current cluster state.</param>
internal sealed class StateReader(StoreWriter writer, Func<CancellationToken, Task<StoreView>> read)
{
    /// <summary>
    /// Returns the current state, or this manager's last known state if there is no leader and the caller accepts stale reads.
    /// </summary>
    public Task<StoreView> ReadAsync(ServerCallContext context)
    {
        // A manager that hasn't replayed its log yet has no state, which must not be reported as an empty cluster.
        StoreView earlier = writer.Committed;
        return StaleReads.IsStale(context) && earlier.All<Cluster>().Any() ? Task.FromResult(earlier) : read(context.CancellationToken);
    }
}
