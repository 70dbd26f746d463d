// SPDX-License-Identifier: Apache-2.0
using Grpc.Core.Interceptors;
using Swarm.Api;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>
/// Wraps a manager's gRPC services with <see cref="ClientCheck"/>, <see cref="ReadOnlyFilter"/> and the sandbox clients' filter. A
/// manager serves only wrapped catalogs, so no service can bypass these interceptors.
/// </summary>
/// <remarks>
/// A service is exempt only if <see cref="MethodPolicy"/> shows that each of its methods is for managers only, for all nodes including
/// reserved ones, or open to anonymous callers.
/// </remarks>
internal static class SecuredServices
{
    public static ServiceCatalog Create(SwarmManager manager, ServiceCatalog services, Interceptor sandboxClients) =>
        services.Wrap(
            (methods, allNames) =>
                allNames.Any(static name => NeedsRules(MethodPolicy.Of(name).Callers))
                    ? methods.With(new ClientCheck(manager), new ReadOnlyFilter(manager), sandboxClients)
                    : methods
        );

    // None means that the table does not contain the method.
    private static bool NeedsRules(AllowedCallers callers) =>
        callers == AllowedCallers.None
        || callers == (AllowedCallers.Worker | AllowedCallers.Manager)
        || callers.HasFlag(AllowedCallers.SandboxClient)
        || (
            (callers & (AllowedCallers.Client | AllowedCallers.ReadOnlyClient | AllowedCallers.RestrictedClient)) != 0
            && !callers.HasFlag(AllowedCallers.Anyone)
        );
}
