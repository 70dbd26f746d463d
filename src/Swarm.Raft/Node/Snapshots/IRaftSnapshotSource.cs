// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>An immutable copy of the application state, ready to be serialized.</summary>
public interface IRaftSnapshotSource : IDisposable
{
    /// <summary>Writes the entire state. Called once, concurrently with other work.</summary>
    /// <param name="content">The stream to write to.</param>
    /// <param name="cancellationToken">Canceled when the member stops, to abort the write.</param>
    void WriteTo(Stream content, CancellationToken cancellationToken);
}
