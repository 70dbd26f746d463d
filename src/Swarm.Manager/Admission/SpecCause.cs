// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>The reason why a service gets a spec.</summary>
internal enum SpecCause
{
    /// <summary>A user creates the service.</summary>
    Create,

    /// <summary>A user sends a new spec.</summary>
    Update,

    /// <summary>A user returns to the previous spec, or to a revision.</summary>
    Rollback,

    /// <summary>An update has failed, and the leader returns to the previous spec.</summary>
    AutomaticRollback,

    /// <summary>
    /// The leader creates a new version of the spec, and the tasks are updated. For example, a secret that the service follows has a new version.
    /// </summary>
    NewVersion,

    /// <summary>The leader has chosen another number of replicas. The spec keeps its version, so no task is replaced.</summary>
    Scaling,

    /// <summary>The service comes from a backup.</summary>
    Restore,
}
