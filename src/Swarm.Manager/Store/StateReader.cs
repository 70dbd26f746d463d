// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Objects;
using Swarm.Rpc;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Selects the state for the reads of a service. Thread-safe.</summary>
/// <param name="writer">Has the last state that this manager received.</param>
/// <param name="read">Returns the current state of the cluster.</param>
internal sealed class StateReader(StoreWriter writer, Func<CancellationToken, Task<StoreView>> read)
{
    /// <summary>
    /// Returns the current state. If there is no leader, and the caller accepts an earlier state, returns the last state that this manager
    /// received.
    /// </summary>
    public Task<StoreView> ReadAsync(ServerCallContext context)
    {
        // A manager that has not read its log yet has no state. To the caller, this must not be an empty cluster.
        StoreView earlier = writer.Committed;
        return EarlierState.IsUsed(context) && earlier.All<Cluster>().Any() ? Task.FromResult(earlier) : read(context.CancellationToken);
    }
}
