// SPDX-License-Identifier: Apache-2.0
using Swarm.Runtime;

namespace Swarm.Agent.Tasks;

/// <summary>The next operation for a task.</summary>
internal enum TaskOperation
{
    /// <summary>Do nothing until the desired state changes.</summary>
    None,

    /// <summary>Report the new state, then decide again.</summary>
    Advance,

    /// <summary>Call <see cref="ITaskController.PrepareAsync"/>.</summary>
    Prepare,

    /// <summary>Call <see cref="ITaskController.StartAsync"/>.</summary>
    Start,

    /// <summary>Call <see cref="ITaskController.WaitAsync"/>.</summary>
    Wait,

    /// <summary>Cancel any pending wait and call <see cref="ITaskController.ShutdownAsync"/>.</summary>
    Shutdown,

    /// <summary>Call <see cref="ITaskController.TerminateAsync"/>.</summary>
    Terminate,
}
