// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>
/// The gRPC services of a manager, with the rules for clients: <see cref="ClientCheck"/> and <see cref="ReadOnlyFilter"/>. A manager serves
/// only such a list, so nobody can register a service without its rules.
/// </summary>
/// <remarks>
/// A service has no rules only if <see cref="MethodRoles"/> shows that none of its methods needs them. Clients cannot call such a method, or
/// everybody can call it without a certificate.
/// </remarks>
internal static class SecuredServices
{
    public static ServiceCatalog Create(SwarmManager manager, ServiceCatalog services) =>
        services.Wrap(
            (methods, allNames) =>
                allNames.Any(static name => NeedsRules(MethodRoles.Of(name)))
                    ? methods.With(new ClientCheck(manager), new ReadOnlyFilter(manager))
                    : methods
        );

    // None means that the table does not contain the method.
    private static bool NeedsRules(AllowedCallers callers) =>
        callers == AllowedCallers.None
        || (
            (callers & (AllowedCallers.Client | AllowedCallers.ReadOnlyClient | AllowedCallers.RestrictedClient)) != 0
            && !callers.HasFlag(AllowedCallers.Anyone)
        );
}
