// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>The ways in which a running task leaves a node that is drained.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum DrainOrder
{
    /// <summary>The replacement starts on another node. The task stops when the replacement is ready.</summary>
    StartFirst,

    /// <summary>Another node prepares the replacement. Then the task stops, and then the replacement starts.</summary>
    StopFirst,

    /// <summary>
    /// The task stops after the other tasks have moved. It stays with its data, belongs to a global service or a batch job, or never
    /// restarts.
    /// </summary>
    StopLast,
}
