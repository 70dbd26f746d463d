// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>The reason for a change to a service's spec.</summary>
internal enum SpecCause
{
    /// <summary>A user created the service.</summary>
    Create,

    /// <summary>A user submitted a new spec.</summary>
    Update,

    /// <summary>A user rolled back to the previous spec or to a specific revision.</summary>
    Rollback,

    /// <summary>The leader rolled back to the previous spec after a failed update.</summary>
    AutomaticRollback,

    /// <summary>
    /// The leader created a new spec version, which updates the tasks. For example, a secret that the service follows has a new version.
    /// </summary>
    NewVersion,

    /// <summary>The leader changed the replica count. The spec version is unchanged, so no tasks are replaced.</summary>
    Scaling,

    /// <summary>The service was restored from a backup.</summary>
    Restore,
}
