// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent;
using Swarm.Core;

namespace Swarm.Tests.Agents;

/// <summary>A store that simulates a full disk by failing all writes after a chosen point.</summary>
internal sealed class FaultyStore(ITaskStateStore inner) : ITaskStateStore
{
    private int _writesUntilFailure = int.MaxValue;

    public ITaskBlobStore Blobs => inner.Blobs;

    internal void FailFrom(int write) => _writesUntilFailure = write - 1;

    internal void Heal() => _writesUntilFailure = int.MaxValue;

    public Task<IReadOnlyList<StoredTask>> LoadAsync(CancellationToken cancellationToken) => inner.LoadAsync(cancellationToken);

    public Task WriteAsync(IReadOnlyList<TaskStateWrite> writes, CancellationToken cancellationToken) =>
        --_writesUntilFailure >= 0
            ? inner.WriteAsync(writes, cancellationToken)
            : Task.FromException(new SwarmException(SwarmErrorCode.FailedPrecondition, "disk full"));

    public ValueTask DisposeAsync() => inner.DisposeAsync();
}
