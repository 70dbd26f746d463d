// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Runtime.Internal;

/// <summary>A controller whose task can have local volumes.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IMountedVolumesSource
{
    /// <summary>
    /// Gets the result of <see cref="Swarm.Core.Internal.MountedVolumes.Format"/>, as of the last call of
    /// <see cref="IContainerStatusSource.GetContainerStatusAsync"/>. Null while it is unknown.
    /// </summary>
    string? Volumes { get; }
}
