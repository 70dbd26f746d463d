// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Rpc;

/// <summary>The role that the caller's certificate states.</summary>
public enum CallerRole
{
    /// <summary>The caller has no certificate, for example a node that joins.</summary>
    None,

    /// <summary>A worker of this cluster.</summary>
    Worker,

    /// <summary>A manager of this cluster.</summary>
    Manager,

    /// <summary>A client that may read and change this cluster. A client is a program that is not a node.</summary>
    Client,

    /// <summary>A client that may only read.</summary>
    ReadOnlyClient,

    /// <summary>A client that may call only the methods that features open to it.</summary>
    RestrictedClient,
}
