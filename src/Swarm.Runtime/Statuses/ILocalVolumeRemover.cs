// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Runtime.Internal;

/// <summary>An executor that can delete its node's named volumes. Implementations are thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ILocalVolumeRemover
{
    /// <summary>Deletes a volume and its files. Does nothing if it is missing, or another volume now has its name.</summary>
    /// <param name="name">The volume name.</param>
    /// <param name="identity">The volume's identity, or an empty string if unknown.</param>
    /// <param name="cancellationToken">Cancels the call. The volume may still be deleted.</param>
    /// <exception cref="Swarm.Core.SwarmException">A container uses the volume, or the engine failed.</exception>
    Task RemoveVolumeAsync(string name, string identity, CancellationToken cancellationToken);
}
