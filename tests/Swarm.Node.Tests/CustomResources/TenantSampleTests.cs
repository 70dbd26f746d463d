// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Agent.Internal;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Runtime;
using Swarm.Tests.Agents;
using Tenants;

namespace Swarm.Hosting.Tests.Reconcilers;

/// <summary>Runs the reconciler of the Tenants sample.</summary>
public sealed class TenantSampleTests
{
    private const string Owned = "tenant-acme";

    [Fact]
    public void Tenant_IsProvisionedAndRepaired_AndCleanedUpEvenIfTheLeaderDiesMidway()
    {
        using ReconcilerWorld world = Start(managers: 3);
        Provision(world, "acme");
        Assert.Null(world.State.GetByName<Service>(Owned)!.PreviousSpec);

        world.Call(static c => c.Services.EditAsync(Owned, static spec => spec.Replicated.Replicas = 5));
        Assert.InRange(world.Until(() => world.State.GetByName<Service>(Owned)!.Spec.Replicated.Replicas == 2), 0.1, 3);
        world.Call(static c => c.Services.RemoveAsync(Owned));
        Assert.InRange(world.Until(() => world.State.GetByName<Service>(Owned) is not null), 0.1, 3);

        world.Call(static c => c.Resources.RemoveAsync(TenantReconciler.Kind, "acme"));
        world.Until(() => world.State.GetByName<Service>(Owned) is null);
        world.Kill(world.Leader);
        world.Until(() => world.FindLeader() is not null);
        Assert.NotNull(world.State.GetByName<Network>(Owned));

        world.Until(() => world.Find(TenantReconciler.Kind, "acme") is null);
        Assert.Null(world.State.GetByName<Network>(Owned));
        Assert.Null(world.State.GetByName<Service>(Owned));
    }

    [Fact]
    public void Tenant_RemovedWhileItsTasksRun_LeavesNothingBehind()
    {
        List<string> calls = [];
        var drained = new TaskCompletionSource();
        var executor = new FakeExecutor(RuntimePlugins.Docker);
        var networks = new FakeNetworks(calls) { Draining = (_, _) => drained.Task };
        using var world = new ReconcilerWorld
        {
            Application = node =>
            {
                AddTenants(node);
                node.UseExecutor(_ => executor).Services.AddSingleton<INodeNetworks>(networks);
            },
        };
        Provision(world.Start(), "acme");
        world.Until(() => world.Find(TenantReconciler.Kind, "acme")!.Status is { Running: 2 });
        string networkId = world.State.GetByName<Network>(Owned)!.Id;
        Assert.True(IsNodeAttached());

        world.Call(static c => c.Resources.RemoveAsync(TenantReconciler.Kind, "acme"));
        world.Until(() => world.Find(TenantReconciler.Kind, "acme") is null);

        // The tasks are still draining connections, which must not block the network's removal.
        Assert.Equal(2, executor.World.Values.Count(static work => work.IsRunning));
        Assert.Null(world.State.Get<Network>(networkId));
        drained.SetResult();
        world.Until(() => world.State.Count<ClusterTask>() == 0 && !IsNodeAttached());
        world.Until(() => executor.World.All(work => work.Value.IsRemoved && calls.Contains($"release {work.Key}")));
        Assert.Equal(0, world.Logged("will be retried"));

        bool IsNodeAttached() => world.State.All<Node>().Single().Attachments.Any(a => a.Network?.Id == networkId);
    }

    [Fact]
    public void Tenant_WhoseServiceNameIsTaken_FailsWithoutTouchingThatService()
    {
        using ReconcilerWorld world = Start(managers: 1);
        world.Call(static c => c.Services.CreateAsync(ServiceBuilder.Replicated(Owned, 1).Image("redis")));

        world.Call(static c => c.Resources.CreateAsync(TenantReconciler.Kind, "acme", new TenantSpec(2)));
        world.Until(() => world.Find(TenantReconciler.Kind, "acme")!.Error is not null);
        world.Call(static c => c.Resources.RemoveAsync(TenantReconciler.Kind, "acme"));
        world.Until(() => world.Find(TenantReconciler.Kind, "acme") is null);

        Assert.Equal(1UL, world.State.GetByName<Service>(Owned)!.Spec.Replicated.Replicas);
        Assert.Null(world.State.GetByName<Network>(Owned));
    }

    [Fact]
    public void Backup_RestoresTenantsAfterTheirObjects_AndTheyAreStillFinalized()
    {
        using ReconcilerWorld source = Start(managers: 1);
        Provision(source, "acme");
        Assert.Equal(
            source.Find(TenantReconciler.Kind, "acme")!.Id,
            BackupContent.GetInRestoreOrder(source.State, source.Leader.Node.Manager!.Kinds).Last().Id
        );
        List<BackupPart> backup = source.Call(SaveAsync);
        using ReconcilerWorld target = Start(managers: 1, seed: 2);

        target.Call(c => RestoreAsync(c, backup));
        target.RunFor(10);

        Assert.True(target.Find(TenantReconciler.Kind, "acme") is { Spec.Replicas: 2, Status: not null, Error: null });
        Assert.Equal(source.State.GetByName<Service>(Owned)!.Id, target.State.GetByName<Service>(Owned)!.Id);
        target.Call(static c => c.Resources.RemoveAsync(TenantReconciler.Kind, "acme"));
        target.Until(() => target.State.GetByName<Network>(Owned) is null);
        Assert.Equal(0, target.Logged("will be retried"));
    }

    private static ReconcilerWorld Start(int managers, ulong seed = 1) =>
        new ReconcilerWorld(seed) { Application = AddTenants }.Start(managers);

    private static void AddTenants(ISwarmBuilder node) =>
        node.AddReconciler<TenantReconciler, TenantSpec, TenantStatus>(TenantReconciler.Kind, o =>
            o.OwnerLabel = TenantReconciler.OwnerLabel
        );

    private static void Provision(ReconcilerWorld world, string name)
    {
        world.Call(c => c.Resources.CreateAsync(TenantReconciler.Kind, name, new TenantSpec(2)));
        world.Until(() => world.Find(TenantReconciler.Kind, name)!.Status is not null);
        world.RunFor(5);
    }

    internal static async Task<List<BackupPart>> SaveAsync(SwarmClient client)
    {
        using AsyncServerStreamingCall<BackupPart> call = new Backup.BackupClient(client.Invoker).Save(new());
        List<BackupPart> parts = [];
        while (await call.ResponseStream.MoveNext(default))
        {
            parts.Add(call.ResponseStream.Current);
        }

        return parts;
    }

    internal static async Task RestoreAsync(SwarmClient client, List<BackupPart> parts)
    {
        using AsyncClientStreamingCall<RestoreRequest, RestoreResponse> call = new Backup.BackupClient(client.Invoker).Restore();
        await call.RequestStream.WriteAsync(new RestoreRequest { Settings = new RestoreSettings() });
        foreach (BackupPart part in parts)
        {
            await call.RequestStream.WriteAsync(new RestoreRequest { Part = part });
        }

        await call.RequestStream.CompleteAsync();
        await call;
    }
}
