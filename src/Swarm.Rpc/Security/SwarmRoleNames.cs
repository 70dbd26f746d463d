// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;

namespace Swarm.Rpc;

/// <summary>The names of roles in certificates. A client also uses them as the expected name of a server.</summary>
public static class SwarmRoleNames
{
    /// <summary>The organizational unit of a manager's certificate. It is also the server name for calls to managers.</summary>
    public const string Manager = "swarm-manager";

    /// <summary>The organizational unit of a worker's certificate.</summary>
    public const string Worker = "swarm-worker";

    /// <summary>The organizational unit of a client's certificate. A client is a program that is not a node.</summary>
    public const string Client = "swarm-client";

    /// <summary>The organizational unit of the certificate of a client that may only read.</summary>
    public const string ReadOnlyClient = "swarm-client-read-only";

    /// <summary>The organizational unit of a client that may call only the methods that features open to it.</summary>
    public const string RestrictedClient = "swarm-client-restricted";

    /// <summary>
    /// The common name of root certificates. It is also the server name for calls from a node without a certificate to a manager.
    /// </summary>
    public const string CertificateAuthority = "swarm-ca";

    /// <summary>Gets the organizational unit of a node's role.</summary>
    /// <returns><see cref="Manager"/> or <see cref="Worker"/>.</returns>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string OrganizationalUnit(NodeRole role) => role == NodeRole.Manager ? Manager : Worker;

    /// <summary>Gets the node role of an organizational unit.</summary>
    /// <param name="organizationalUnit">The organizational unit of the certificate.</param>
    /// <param name="role">The role, if the method returns true.</param>
    /// <returns>False if the organizational unit is not the role of a node.</returns>
    public static bool TryParse(string organizationalUnit, out NodeRole role)
    {
        role = organizationalUnit == Manager ? NodeRole.Manager : NodeRole.Worker;
        return organizationalUnit is Manager or Worker;
    }
}
