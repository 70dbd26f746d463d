// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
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
    public async Task Retry_AfterABusyClientHasWritten_ReturnsTheFirstResult()
    {
        await using TestManager manager = await TestManager.StartAsync();
        SwarmClient client = LoseResponses(manager, () => WriteManyAsync(() => manager.Client, "other", Receipts.MaxReceipts));

        await client.Services.CreateAsync(TestObjects.Spec("web"), Cancellation);

        Assert.Equal(2, manager.Writer.Committed.ResourcesByKind(Receipts.Kind).Count());
    }

    [Fact]
    public async Task Retry_ReceiptWasEvicted_FailsInsteadOfRunningAgain()
    {
        await using TestManager manager = await TestManager.StartAsync();
        SwarmClient client = LoseResponses(manager, async () =>
        {
            await manager.Client.Services.RemoveAsync(manager.Writer.Committed.GetByName<Service>("web")!.Id, Cancellation);
            await WriteManyAsync(() => new SwarmClient(manager.Invoker), "other", Receipts.MaxReceipts);
        });

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() =>
            client.Services.CreateAsync(TestObjects.Spec("web"), Cancellation)
        );

        Assert.Equal((SwarmErrorCode.OutcomeUnknown, RetryProtocol.SessionExpiredReason), (error.Code, error.Reason));
        Assert.Null(manager.Writer.Committed.GetByName<Service>("web"));
        Assert.Equal(Receipts.MaxReceipts, manager.Writer.Committed.ResourcesByKind(Receipts.Kind).Count());
    }

    [Fact]
    public async Task Retry_InAnOldSession_KeepsItsReceipt()
    {
        await using TestManager manager = await TestManager.StartAsync();
        int round = 0;
        SwarmClient client = LoseResponses(manager, () =>
            WriteManyAsync(() => new SwarmClient(manager.Invoker), $"round{++round}", (Receipts.MaxReceipts / 2) + 1)
        );
        await client.Services.CreateAsync(TestObjects.Spec("first"), Cancellation);

        Service second = await client.Services.CreateAsync(TestObjects.Spec("second"), Cancellation);

        Assert.Equal(manager.Writer.Committed.GetByName<Service>("second")!.Id, second.Id);
    }

    [Fact]
    public async Task Attempt_ArrivesAfterTheNextWrite_IsRejected()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Func<Task>? delayed = null;
        var delay = new FirstAttempt(send =>
        {
            delayed ??= send;
            return Task.CompletedTask;
        });
        var client = new SwarmClient(manager.Invoker.Intercept(delay), manager.Time);
        await client.Services.CreateAsync(TestObjects.Spec("web"), Cancellation);
        await client.Services.RemoveAsync(manager.Writer.Committed.GetByName<Service>("web")!.Id, Cancellation);

        Assert.Equal(StatusCode.Aborted, (await Assert.ThrowsAsync<RpcException>(delayed!)).StatusCode);
    }

    private static SwarmClient LoseResponses(TestManager manager, Func<Task> beforeRetry)
    {
        var lost = new FirstAttempt(async send =>
        {
            await send();
            await beforeRetry();
        });
        return new SwarmClient(manager.Invoker.Intercept(lost), manager.Time);
    }

    private static async Task WriteManyAsync(Func<SwarmClient> getClient, string prefix, int count)
    {
        for (int i = 0; i < count; i++)
        {
            await getClient().Services.CreateAsync(TestObjects.Spec($"{prefix}-{i}"), Cancellation);
        }
    }
}
