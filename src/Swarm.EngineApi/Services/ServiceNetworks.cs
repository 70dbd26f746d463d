// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Swarm.Api.Objects;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Networks;
using Swarm.EngineApi.Objects;
using Swarm.EngineApi.Services.Specs;
using Swarm.Store;

namespace Swarm.EngineApi.Services;

/// <summary>Replaces the names of networks in the spec of a service by ids, because clients can send both.</summary>
internal static class ServiceNetworks
{
    /// <summary>Replaces all names.</summary>
    /// <param name="request">The request.</param>
    /// <param name="state">The state of the cluster.</param>
    /// <param name="spec">The spec from the client. This method changes it.</param>
    /// <exception cref="EngineApiException">The cluster has no such network.</exception>
    public static async Task ResolveAsync(EngineRequest request, IStoreReader state, DockerServiceSpec spec)
    {
        foreach (DockerNetworkAttachmentConfig network in (spec.TaskTemplate.Networks ?? []).Concat(spec.Networks ?? []))
        {
            network.Target = ClusterObjects.TryFind<Network>(state, "network", network.Target)?.Id
                ?? throw await RejectAsync(request, network.Target);
        }
    }

    private static async Task<EngineApiException> RejectAsync(EngineRequest request, string name) =>
        await LocalNetworks.HasNameAsync(request, name)
            ? EngineApiException.Forbidden(
                $"The network {name} cannot be used with services. Only networks scoped to the swarm can be used, "
                    + "such as those created with the overlay driver.")
            : EngineApiException.NotFound("network", name);
}
