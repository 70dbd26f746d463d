// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// A log of one manager, in memory. The cluster state is lost when the process ends, and the cluster cannot have other managers.
/// Thread-safe.
/// </summary>
public sealed class InMemoryClusterLog : ClusterLog
{
    private readonly LocalProposer? _owned;

    /// <summary>Creates an empty log.</summary>
    /// <param name="mailbox">Runs the work of the log.</param>
    public InMemoryClusterLog(Mailbox mailbox) => Writes = _owned = new LocalProposer(mailbox);

    /// <summary>Uses another log, for example a log with faults in a test.</summary>
    /// <param name="writes">Appends the writes of the store. The caller disposes it.</param>
    public InMemoryClusterLog(IProposer writes)
    {
        ArgumentNullException.ThrowIfNull(writes);
        Writes = writes;
    }

    internal override IProposer Writes { get; }

    /// <inheritdoc/>
    public override ValueTask DisposeAsync()
    {
        _owned?.Dispose();
        return ValueTask.CompletedTask;
    }

    internal override IManagerGroup Connect(ManagerContext context) => new OnlyManager(context);
}
