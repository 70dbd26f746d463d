// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent;
using Swarm.Core;

namespace Swarm.Tests.Agents;

/// <summary>A store that simulates a full disk by failing all writes after a chosen point.</summary>
internal sealed class FaultyStore(TaskStateStore inner) : TaskStateStore
{
    private int _writesUntilFailure = int.MaxValue;

    internal override ITaskBlobStore Blobs => inner.Blobs;

    internal override Agent.Layers.ILayerDisk Layers => inner.Layers;

    internal void FailFrom(int write) => _writesUntilFailure = write - 1;

    internal void Heal() => _writesUntilFailure = int.MaxValue;

    internal override Task<IReadOnlyList<StoredTask>> LoadAsync(CancellationToken cancellationToken) => inner.LoadAsync(cancellationToken);

    internal override Task WriteAsync(IReadOnlyList<TaskStateWrite> writes, CancellationToken cancellationToken) =>
        --_writesUntilFailure >= 0
            ? inner.WriteAsync(writes, cancellationToken)
            : Task.FromException(new SwarmException(SwarmErrorCode.FailedPrecondition, "disk full"));

    public override ValueTask DisposeAsync() => inner.DisposeAsync();
}
