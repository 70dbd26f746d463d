// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Api;

/// <summary>Specifies who may call a method, based on the role in the caller's certificate.</summary>
[Flags]
public enum AllowedCallers
{
    /// <summary>No callers are allowed. Used for unknown methods.</summary>
    None = 0,

    /// <summary>Callers with a manager certificate for this cluster.</summary>
    Manager = 1,

    /// <summary>Callers with a worker certificate for this cluster, unless their node is reserved.</summary>
    Worker = 2,

    /// <summary>
    /// All nodes and callers without a certificate, but not clients. Built-in methods always combine this value with
    /// <see cref="Manager"/> and <see cref="Worker"/>.
    /// </summary>
    Anyone = 4,

    /// <summary>Clients with read and write access. A client is an application that is not a cluster node.</summary>
    Client = 8,

    /// <summary>Clients with read-only access.</summary>
    ReadOnlyClient = 16,

    /// <summary>
    /// Excludes applications on worker nodes from <see cref="Client"/>, even if the cluster treats them as clients for other methods.
    /// </summary>
    ExceptWorkers = 32,

    /// <summary>Clients that may call only the methods that a feature explicitly grants them.</summary>
    RestrictedClient = 64,

    /// <summary>
    /// Extends <see cref="Worker"/> to reserved workers, which run untrusted code and are otherwise denied. Add it only if the method is
    /// safe to offer to an attacker.
    /// </summary>
    ReservedWorker = 128,

    /// <summary>
    /// Clients that can use only their own sandboxes. Managers reject any request that they can't confine to those, so this value has no
    /// use in your own features.
    /// </summary>
    SandboxClient = 256,
}
