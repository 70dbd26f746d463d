// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Runtime.Internal;

/// <summary>A controller whose task can have local volumes.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IMountedVolumesSource
{
    /// <summary>
    /// Gets the mounted volumes, formatted by <see cref="Swarm.Core.Internal.EngineVolumes.FormatMounted"/>, as of the last
    /// <see cref="IContainerStatusSource.GetContainerStatusAsync"/> call, or null if unknown.
    /// </summary>
    string? Volumes { get; }
}
