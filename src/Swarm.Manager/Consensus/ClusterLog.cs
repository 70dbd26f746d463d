// SPDX-License-Identifier: Apache-2.0
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The log with the cluster state of a manager. <see cref="ManagerConsensus"/> replicates the log to other managers.
/// <see cref="InMemoryClusterLog"/> is a log of one manager, in memory. Pass the log to a <see cref="SwarmManager"/>, which starts it.
/// Dispose it after that manager.
/// </summary>
public abstract class ClusterLog : IAsyncDisposable
{
    private protected ClusterLog() { }

    /// <summary>Appends the writes of the store.</summary>
    internal abstract IProposer Writes { get; }

    /// <inheritdoc/>
    public abstract ValueTask DisposeAsync();

    /// <summary>Creates the parts of a manager that depend on the kind of log.</summary>
    /// <param name="context">The store and the other shared objects of the manager.</param>
    /// <returns>The managers that share this log.</returns>
    internal abstract IManagerGroup Connect(ManagerContext context);
}
