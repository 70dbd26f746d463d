// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>Writes a snapshot. Disposing the writer before <see cref="Commit"/> discards the snapshot.</summary>
public interface IRaftSnapshotWriter : IDisposable
{
    /// <summary>Gets the stream to write the snapshot content to.</summary>
    Stream Content { get; }

    /// <summary>Makes the complete snapshot durable and visible.</summary>
    void Commit();
}
