// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>The phase of a service on its way to its desired state.</summary>
public enum ServicePhase
{
    /// <summary>Tasks are missing or not running yet, or there are too many tasks, or some tasks have an older spec.</summary>
    Converging,

    /// <summary>Exactly the desired tasks are running, all with the newest spec. For a batch job: all its tasks have completed.</summary>
    Converged,

    /// <summary>An update or rollback is paused after failures. The service does not change until someone updates it.</summary>
    Paused,

    /// <summary>The last update failed, and the cluster restored the previous spec. Exactly the desired tasks are running with it.</summary>
    RolledBack,

    /// <summary>
    /// A task ended, and the restart policy does not allow a replacement. The service does not converge until someone updates it.
    /// </summary>
    Stopped,

    /// <summary>The canaries of an update run. The other tasks keep the previous spec until the promotion.</summary>
    Canary,
}
