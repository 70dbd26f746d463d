// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Rpc.Internal;

namespace Swarm.Client.Tests.Connections;

/// <summary>Tests writes whose first response is lost.</summary>
public sealed class RetryTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Clients_CreateAndRevoke_ReturnTheFirstResult()
    {
        await using ServedManagers managers = await ServedManagers.StartAsync(1);
        await using SwarmClient local = managers.ConnectLocally();
        var client = new SwarmClient(local.Invoker.Intercept(new FirstAttempt(static send => send())));

        ClientFile file = await client.Clients.CreateAsync("alice", cancellationToken: Cancellation);

        await using SwarmClient alice = SwarmClient.Connect(managers.Addresses, file);
        Assert.Empty(await alice.Configs.ListAsync(cancellationToken: Cancellation));
        Assert.Equal("alice", (await client.Clients.RevokeAsync("alice", Cancellation)).Name);
    }

    [Fact]
    public async Task Edit_LeaderStoresNoReceipts_IsNotAppliedTwice()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.Client.Services.CreateAsync(TestObjects.Spec("web"), Cancellation);
        CallInvoker withoutKeys = manager.Invoker.Intercept(static _ => []);
        var client = new SwarmClient(withoutKeys.Intercept(new FirstAttempt(static send => send())), manager.Time);

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() =>
            client.Services.EditAsync("web", static s => s.Replicated.Replicas++, Cancellation)
        );

        Assert.Equal(SwarmErrorCode.OutcomeUnknown, error.Code);
        Assert.Equal(3UL, manager.Writer.Committed.GetByName<Service>("web")!.Spec.Replicated.Replicas);
    }

    [Fact]
    public async Task Edit_StatusChangesBeforeTheRetry_IsApplied()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.Client.Services.CreateAsync(TestObjects.Spec("web"), Cancellation);
        int attempts = 0;
        var lost = new FirstAttempt(send =>
            attempts++ > 0 ? send() : manager.WriteAsync(static tx => tx.Update(tx.GetByName<Service>("web")!.WithUpdateStatus(new())))
        );

        await new SwarmClient(manager.Invoker.Intercept(lost), manager.Time).Services.EditAsync(
            "web",
            static s => s.Replicated.Replicas++,
            Cancellation
        );

        Assert.Equal((2, 3UL), (attempts, manager.Writer.Committed.GetByName<Service>("web")!.Spec.Replicated.Replicas));
    }

    [Fact]
    public async Task Create_MoreWritesThanReceipts_KeepsTheLatestReceipts()
    {
        await using TestManager manager = await TestManager.StartAsync();
        var client = new SwarmClient(manager.Invoker.Intercept(new FirstAttempt(static send => send())), manager.Time);

        for (int i = 0; i < Receipts.MaxReceipts + 2; i++)
        {
            await client.Services.CreateAsync(TestObjects.Spec($"web-{i}"), Cancellation);
        }

        Assert.Equal(Receipts.MaxReceipts, manager.Writer.Committed.ResourcesByKind(Receipts.Kind).Count());
    }

    // The first attempt of each write runs the function, which can send the call. Then the connection breaks.
    internal sealed class FirstAttempt(Func<Func<Task>, Task> run) : Interceptor
    {
        private readonly HashSet<string> _keys = [];

        public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
            TRequest request,
            ClientInterceptorContext<TRequest, TResponse> context,
            AsyncUnaryCallContinuation<TRequest, TResponse> continuation
        )
        {
            var broken = new Status(StatusCode.Unavailable, "the connection broke");
            return context.Options.Headers?.GetValue(RetryProtocol.KeyHeader) is { } key && _keys.Add(key)
                ? new(FailAsync(), Task.FromResult(Metadata.Empty), () => broken, static () => [], static () => { })
                : continuation(request, context);

            async Task<TResponse> FailAsync()
            {
                await run(() => continuation(request, context).ResponseAsync);
                throw new RpcException(broken);
            }
        }
    }
}
