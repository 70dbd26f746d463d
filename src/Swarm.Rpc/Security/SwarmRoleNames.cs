// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;

namespace Swarm.Rpc;

/// <summary>The role names used in certificates. Clients also use them as expected server names.</summary>
public static class SwarmRoleNames
{
    /// <summary>The organizational unit of a manager's certificate. It is also the server name for calls to managers.</summary>
    public const string Manager = "swarm-manager";

    /// <summary>The organizational unit of a worker's certificate.</summary>
    public const string Worker = "swarm-worker";

    /// <summary>The organizational unit of a client's certificate. A client is an application that is not a node.</summary>
    public const string Client = "swarm-client";

    /// <summary>The organizational unit of a read-only client's certificate.</summary>
    public const string ReadOnlyClient = "swarm-client-read-only";

    /// <summary>The organizational unit of a client limited to the methods that features explicitly allow for this role.</summary>
    public const string RestrictedClient = "swarm-client-restricted";

    /// <summary>The organizational unit of a client that can use only its own sandboxes.</summary>
    public const string SandboxClient = "swarm-client-sandboxes";

    /// <summary>The common name of root certificates. Joining nodes also use it as the server name when calling a manager.</summary>
    public const string CertificateAuthority = "swarm-ca";

    /// <summary>Gets the organizational unit for a node role.</summary>
    /// <returns><see cref="Manager"/> or <see cref="Worker"/>.</returns>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string OrganizationalUnit(NodeRole role) => role == NodeRole.Manager ? Manager : Worker;

    /// <summary>Parses an organizational unit as a node role.</summary>
    /// <param name="organizationalUnit">The organizational unit of the certificate.</param>
    /// <param name="role">The role, if the method returns true.</param>
    /// <returns>True if the organizational unit is a node role; otherwise, false.</returns>
    public static bool TryParse(string organizationalUnit, out NodeRole role)
    {
        role = organizationalUnit == Manager ? NodeRole.Manager : NodeRole.Worker;
        return organizationalUnit is Manager or Worker;
    }
}
