// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Client;
using Swarm.Core;
using Tenants;

// Provisions a tenant, and then deletes it. This one-node cluster has no Docker worker, so the tenant's containers stay pending.
DirectoryInfo state = Directory.CreateTempSubdirectory("tenants-");
HostApplicationBuilder builder = Host.CreateApplicationBuilder(args);
builder
    .Services.AddSwarmNode(node => node.StateDirectory = state.FullName)
    .AddReconciler<TenantReconciler, TenantSpec, TenantStatus>(TenantReconciler.Kind, o => o.OwnerLabel = TenantReconciler.OwnerLabel);

using (IHost host = builder.Build())
{
    await host.StartAsync();
    ResourceOperations resources = host.Services.GetRequiredService<SwarmClient>().Resources;
    await resources.CreateAsync(TenantReconciler.Kind, "acme", new TenantSpec(Replicas: 2));
    await foreach (ObjectChange<CustomResource<TenantSpec, TenantStatus>> change in resources.WatchAsync(TenantReconciler.Kind))
    {
        Console.WriteLine($"{change.Kind} {change.Value.Name}: {change.Value.Status}");
        if (change.Kind == ObjectChangeKind.Removed)
        {
            break;
        }

        if (change.Value is { Status: not null, IsDeleting: false })
        {
            await resources.RemoveAsync(TenantReconciler.Kind, "acme");
        }
    }

    await host.StopAsync();
}

state.Delete(recursive: true);
