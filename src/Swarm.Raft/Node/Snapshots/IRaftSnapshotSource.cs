// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>An unchanging copy of the program's state, ready to be written.</summary>
public interface IRaftSnapshotSource : IDisposable
{
    /// <summary>Writes the complete state. Called once, while other work continues.</summary>
    /// <param name="content">The stream to write to.</param>
    /// <param name="cancellationToken">Cancelled when the member stops. Stop writing then.</param>
    void WriteTo(Stream content, CancellationToken cancellationToken);
}
