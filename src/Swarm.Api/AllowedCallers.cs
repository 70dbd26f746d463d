// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Api;

/// <summary>The callers that may call a method, by the role in their certificate.</summary>
[Flags]
public enum AllowedCallers
{
    /// <summary>No caller: the method is unknown.</summary>
    None = 0,

    /// <summary>Callers with a manager certificate of this cluster.</summary>
    Manager = 1,

    /// <summary>Callers with a worker certificate of this cluster.</summary>
    Worker = 2,

    /// <summary>
    /// All nodes, and also callers without a certificate. It does not include clients. The table always combines this value with
    /// <see cref="Manager"/> and <see cref="Worker"/>.
    /// </summary>
    Anyone = 4,

    /// <summary>Clients that may read and change the cluster. A client is a program that is not a node.</summary>
    Client = 8,

    /// <summary>Clients that may only read.</summary>
    ReadOnlyClient = 16,

    /// <summary>
    /// Changes the meaning of <see cref="Client"/>: programs on workers never count as clients, even if the cluster allows this for other
    /// methods.
    /// </summary>
    ExceptWorkers = 32,

    /// <summary>Clients that may call only the methods that features open to them.</summary>
    RestrictedClient = 64,
}
