// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Rpc;

/// <summary>The role specified in the caller's certificate.</summary>
public enum CallerRole
{
    /// <summary>A caller without a certificate, such as a joining node.</summary>
    None,

    /// <summary>A worker in this cluster.</summary>
    Worker,

    /// <summary>A manager in this cluster.</summary>
    Manager,

    /// <summary>A client (an application that is not a node) with read and write access to the cluster.</summary>
    Client,

    /// <summary>A client with read-only access.</summary>
    ReadOnlyClient,

    /// <summary>A client limited to the methods that features explicitly allow for this role.</summary>
    RestrictedClient,

    /// <summary>A client that can use only its own sandboxes.</summary>
    SandboxClient,
}
