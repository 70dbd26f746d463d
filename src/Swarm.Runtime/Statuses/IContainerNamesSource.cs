// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Runtime.Internal;

/// <summary>A controller for a standalone container's attachment to a network.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IContainerNamesSource
{
    /// <summary>
    /// Gets the container's DNS names, formatted by <see cref="Swarm.Core.Internal.ContainerNames.Format"/>, or null if unknown, in which
    /// case previously reported names remain in effect.
    /// </summary>
    string? Names { get; }
}
