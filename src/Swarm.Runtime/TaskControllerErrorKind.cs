// SPDX-License-Identifier: Apache-2.0
using Swarm.Runtime.Internal;

namespace Swarm.Runtime;

/// <summary>Classifies task controller errors.</summary>
public enum TaskControllerErrorKind
{
    /// <summary>The task cannot run as specified, or its runtime failed permanently. Retrying will not help.</summary>
    Fatal,

    /// <summary>A transient error. The agent retries the call after one second.</summary>
    Temporary,

    /// <summary>The task was already prepared. Callers should treat this as success.</summary>
    AlreadyPrepared,

    /// <summary>
    /// The task was already started and may have exited since. Callers should treat this as success and wait for the task.
    /// </summary>
    AlreadyStarted,

    /// <summary>The controller is closed.</summary>
    Closed,
}
