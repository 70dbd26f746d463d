// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager;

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
}
