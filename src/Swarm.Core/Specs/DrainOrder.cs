// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>Specifies how a running task is moved off a draining node.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum DrainOrder
{
    /// <summary>The replacement starts on another node, and the task stops once the replacement is ready.</summary>
    StartFirst,

    /// <summary>The replacement is prepared on another node but starts only after the task stops.</summary>
    StopFirst,

    /// <summary>
    /// The task stops after the others have moved. Applies to tasks that are pinned to their data, belong to a global service or batch job,
    /// or never restart.
    /// </summary>
    StopLast,
}
