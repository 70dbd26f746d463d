// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Runtime.Internal;

/// <summary>A controller that reports the progress of a slow preparation, such as an image pull.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ITaskProgressSource
{
    /// <summary>Gets a one-line progress message, or null. The agent may read it from any thread while a client is waiting.</summary>
    string? Progress { get; }
}
