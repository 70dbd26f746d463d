// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>A snapshot that is being written. If it is disposed before <see cref="Commit"/>, it is deleted.</summary>
public interface IRaftSnapshotWriter : IDisposable
{
    /// <summary>Gets the stream that receives the content of the snapshot.</summary>
    Stream Content { get; }

    /// <summary>Makes the complete snapshot durable and visible.</summary>
    void Commit();
}
