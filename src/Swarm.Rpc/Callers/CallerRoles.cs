// SPDX-License-Identifier: Apache-2.0
using Swarm.Security;

namespace Swarm.Rpc;

/// <summary>Converts the roles of callers from and to the organizational units of certificates.</summary>
internal static class CallerRoles
{
    /// <summary>Gets the role of an organizational unit. None if it names no role.</summary>
    public static CallerRole Parse(string organizationalUnit) => organizationalUnit switch
    {
        SwarmRoleNames.Manager => CallerRole.Manager,
        SwarmRoleNames.Worker => CallerRole.Worker,
        SwarmRoleNames.Client => CallerRole.Client,
        SwarmRoleNames.ReadOnlyClient => CallerRole.ReadOnlyClient,
        _ => CallerRole.None,
    };

    /// <summary>Gets the organizational unit of a role. Empty for None.</summary>
    public static string ToOrganizationalUnit(this CallerRole role) => role switch
    {
        CallerRole.Manager => SwarmRoleNames.Manager,
        CallerRole.Worker => SwarmRoleNames.Worker,
        CallerRole.Client => SwarmRoleNames.Client,
        CallerRole.ReadOnlyClient => SwarmRoleNames.ReadOnlyClient,
        _ => "",
    };

    /// <summary>Gets whether the caller is a client, and not a node.</summary>
    public static bool IsClient(this CallerRole role) => role is CallerRole.Client or CallerRole.ReadOnlyClient;
}
