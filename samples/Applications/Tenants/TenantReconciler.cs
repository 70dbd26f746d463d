// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Manager;

namespace Tenants;

public sealed record TenantSpec(int Replicas, string Image = "nginx");

public sealed record TenantStatus(string NetworkId, int Running);

/// <summary>Maintains a private network and a web service for each tenant.</summary>
public sealed class TenantReconciler(SwarmClient cluster) : IReconciler<TenantSpec, TenantStatus>
{
    public const string OwnerLabel = "example.tenant";

    public static ResourceKind<TenantSpec, TenantStatus> Kind { get; } = new("tenant", TenantJson.Default);

    public async Task<ReconcileResult<TenantStatus>> ReconcileAsync(
        CustomResource<TenantSpec, TenantStatus> resource,
        CancellationToken cancellationToken
    )
    {
        string name = $"tenant-{resource.Name}";
        (Network? network, Service? service) = await FindOwnedAsync(resource.Name, cancellationToken);
        network ??= await cluster.Networks.CreateAsync(NetworkBuilder.Overlay(name).Label(OwnerLabel, resource.Name), cancellationToken);

        ServiceSpec desired = ServiceBuilder
            .Replicated(name, resource.Spec.Replicas)
            .Image(resource.Spec.Image)
            .Network(network.Id)
            .Label(OwnerLabel, resource.Name);
        if (service is null)
        {
            await cluster.Services.CreateAsync(desired, cancellationToken);
        }
        else if (!service.Spec.Equals(desired))
        {
            await cluster.Services.UpdateAsync(service.Id, _ => desired, cancellationToken);
        }

        int running = (int)(await cluster.Services.GetProgressAsync(name, cancellationToken)).Running;
        return new(new TenantStatus(network.Id, running))
        {
            RequeueAfter = running == resource.Spec.Replicas ? null : TimeSpan.FromSeconds(10),
        };
    }

    public async Task FinalizeAsync(CustomResource<TenantSpec, TenantStatus> resource, CancellationToken cancellationToken)
    {
        // A previous leader may already have removed either object.
        (Network? network, Service? service) = await FindOwnedAsync(resource.Name, cancellationToken);
        if (service is not null)
        {
            await cluster.Services.RemoveAsync(service.Id, cancellationToken);
        }

        if (network is not null)
        {
            await cluster.Networks.RemoveAsync(network.Id, cancellationToken);
        }
    }

    // Selecting by label protects unrelated objects that happen to have the same name.
    private async Task<(Network? Network, Service? Service)> FindOwnedAsync(string tenant, CancellationToken cancellationToken)
    {
        IReadOnlyList<Network> networks = await cluster.Networks.ListAsync(new() { Labels = { [OwnerLabel] = tenant } }, cancellationToken);
        IReadOnlyList<Service> services = await cluster.Services.ListAsync(new() { Labels = { [OwnerLabel] = tenant } }, cancellationToken);
        return (networks.SingleOrDefault(), services.SingleOrDefault());
    }
}

[JsonSourceGenerationOptions(RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(TenantSpec))]
[JsonSerializable(typeof(TenantStatus))]
internal sealed partial class TenantJson : JsonSerializerContext;
