// SPDX-License-Identifier: Apache-2.0
using System.Collections.ObjectModel;
using Grpc.Core;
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
internal sealed class SecuredServices(SwarmManager manager, IEnumerable<ServerServiceDefinition> services)
    : ReadOnlyCollection<ServerServiceDefinition>([.. services.Select(service => Secure(manager, service))])
{
    private static ServerServiceDefinition Secure(SwarmManager manager, ServerServiceDefinition service)
    {
        var methods = new MethodList();
        service.BindService(methods);
        return methods.Names.Select(MethodRoles.Of).Any(NeedsRules)
            ? service.With(new ClientCheck(manager), new ReadOnlyFilter(manager))
            : service;
    }

    // None means that the table does not contain the method.
    private static bool NeedsRules(AllowedCallers callers) =>
        callers == AllowedCallers.None
        || (
            (callers & (AllowedCallers.Client | AllowedCallers.ReadOnlyClient | AllowedCallers.RestrictedClient)) != 0
            && !callers.HasFlag(AllowedCallers.Anyone)
        );

    private sealed class MethodList : ServiceBinderBase
    {
        public List<string> Names { get; } = [];

        public override void AddMethod<TIn, TOut>(Method<TIn, TOut> method, UnaryServerMethod<TIn, TOut>? handler) =>
            Names.Add(method.FullName);

        public override void AddMethod<TIn, TOut>(Method<TIn, TOut> method, ClientStreamingServerMethod<TIn, TOut>? handler) =>
            Names.Add(method.FullName);

        public override void AddMethod<TIn, TOut>(Method<TIn, TOut> method, ServerStreamingServerMethod<TIn, TOut>? handler) =>
            Names.Add(method.FullName);

        public override void AddMethod<TIn, TOut>(Method<TIn, TOut> method, DuplexStreamingServerMethod<TIn, TOut>? handler) =>
            Names.Add(method.FullName);
    }
}
