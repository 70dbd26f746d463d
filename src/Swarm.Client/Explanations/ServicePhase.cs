// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>Describes where a service is in converging to its desired state.</summary>
public enum ServicePhase
{
    /// <summary>Some tasks are missing, not yet running, surplus or out of date.</summary>
    Converging,

    /// <summary>Exactly the desired tasks are running, all with the latest spec. For a batch job, all tasks have completed.</summary>
    Converged,

    /// <summary>An update or rollback was paused because of failures. It stays paused until the service is updated.</summary>
    Paused,

    /// <summary>The last update failed and was rolled back. Exactly the desired tasks are running with the previous spec.</summary>
    RolledBack,

    /// <summary>
    /// A task has exited and the restart policy prevents replacing it. The service will not converge until it is updated.
    /// </summary>
    Stopped,

    /// <summary>An update's canaries are running. The other tasks keep the previous spec until the update is promoted.</summary>
    Canary,
}
