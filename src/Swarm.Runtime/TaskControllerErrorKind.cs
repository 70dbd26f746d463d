// SPDX-License-Identifier: Apache-2.0
using Swarm.Runtime.Internal;

namespace Swarm.Runtime;

/// <summary>The kinds of errors of a task's controller.</summary>
public enum TaskControllerErrorKind
{
    /// <summary>The task cannot run as specified, or its runtime failed permanently. A retry does not help.</summary>
    Fatal,

    /// <summary>A temporary error. The agent repeats the call after <see cref="TaskStateMachine.RetryDelay"/>.</summary>
    Temporary,

    /// <summary>Prepare: the task was already prepared. Treat this error as success.</summary>
    AlreadyPrepared,

    /// <summary>Start: the task was already started. It runs or has ended. Treat this error as success, then call wait.</summary>
    AlreadyStarted,

    /// <summary>The controller is closed.</summary>
    Closed,
}
