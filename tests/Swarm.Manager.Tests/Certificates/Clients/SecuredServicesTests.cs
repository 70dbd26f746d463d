// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Manager.Tests.EndToEnd;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager.Tests.Clients;

public sealed class SecuredServicesTests
{
    private const string Revoked = "this client was revoked";

    [Fact]
    public void Manager_RevokedClient_IsRejectedByAllMethodsForClients()
    {
        var world = new ManagerWorld();

        Dictionary<string, string> errors = CallAll(world, world.Manager.LocalServices, static callers =>
            callers.HasFlag(AllowedCallers.Client) && !callers.HasFlag(AllowedCallers.Anyone)
        );

        Assert.Contains("/docker.swarmkit.v1.Control/ListNodes", errors.Keys);
        Assert.Contains("/swarm.ext.v1.TaskStreams/Open", errors.Keys);
        Assert.All(errors, static error => Assert.Contains(Revoked, error.Value, StringComparison.Ordinal));
    }

    [Fact]
    public void SecuredServices_UnknownMethod_GetsTheRules()
    {
        var world = new ManagerWorld();
        Marshaller<object> messages = Marshallers.Create(static _ => [], static _ => new object());
        ServerServiceDefinition service = ServerServiceDefinition
            .CreateBuilder()
            .AddMethod(new Method<object, object>(MethodType.Unary, "new.Service", "Get", messages, messages), static (r, _) =>
                Task.FromResult(r)
            )
            .Build();

        Dictionary<string, string> errors = CallAll(
            world,
            SecuredServices.Create(world.Manager, [service], new SandboxClientFilter(world.Manager.Writer)),
            static _ => true
        );

        Assert.Contains(Revoked, Assert.Single(errors).Value, StringComparison.Ordinal);
    }

    [Fact]
    public void SecuredServices_MethodWithoutCertificate_AcceptsUnknownClients()
    {
        var world = new ManagerWorld();

        Dictionary<string, string> errors = CallAll(
            world,
            SecuredServices.Create(
                world.Manager,
                [Api.Ext.Peer.BindService(new PeerService("1", []))],
                new SandboxClientFilter(world.Manager.Writer)
            ),
            static _ => true
        );

        Assert.Equal("", Assert.Single(errors).Value);
    }

    private static Dictionary<string, string> CallAll(
        ManagerWorld world,
        IEnumerable<ServerServiceDefinition> services,
        Func<AllowedCallers, bool> select
    )
    {
        var caller = new UnknownClient(world, select);
        foreach (ServerServiceDefinition service in services)
        {
            service.BindService(caller);
        }

        return caller.Errors;
    }

    // Calls every method except Capabilities without a request. The call must be rejected before the service reads the request.
    private sealed class UnknownClient(ManagerWorld world, Func<AllowedCallers, bool> select) : ServiceBinderBase
    {
        public Dictionary<string, string> Errors { get; } = [];

        public override void AddMethod<TIn, TOut>(Method<TIn, TOut> method, UnaryServerMethod<TIn, TOut>? handler) =>
            Call(method, context => handler!((new Api.Ext.CapabilitiesRequest() as TIn)!, context));

        public override void AddMethod<TIn, TOut>(Method<TIn, TOut> method, ClientStreamingServerMethod<TIn, TOut>? handler) =>
            Call(method, context => handler!(null!, context));

        public override void AddMethod<TIn, TOut>(Method<TIn, TOut> method, ServerStreamingServerMethod<TIn, TOut>? handler) =>
            Call(method, context => handler!(null!, null!, context));

        public override void AddMethod<TIn, TOut>(Method<TIn, TOut> method, DuplexStreamingServerMethod<TIn, TOut>? handler) =>
            Call(method, context => handler!(null!, null!, context));

        private void Call(IMethod method, Func<ServerCallContext, Task> call)
        {
            if (select(world.Manager.GetAllowedCallers(method.FullName)))
            {
                var context = new TestCallContext(CancellationToken.None);
                context.SetCaller(new CallerIdentity(CallerRole.Client, "unknown", "cluster", IsLocal: false));
                Exception? error = Record.Exception(() => world.Do(world.Mailbox, () => call(context)));
                Errors.Add(method.FullName, error?.Message ?? "");
            }
        }
    }
}
