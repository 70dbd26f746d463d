// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.Extensions.ServiceDiscovery;
using Swarm.Jobs;

namespace Swarm.ServiceDiscovery.Providers;

/// <summary>Leaves the address of a key as it is, for <see cref="KeyOwnerFilter"/>. So no later provider asks DNS for it.</summary>
internal sealed class KeyAddressProvider : IServiceEndpointProvider
{
    public ValueTask PopulateAsync(IServiceEndpointBuilder endpoints, CancellationToken cancellationToken)
    {
        endpoints.Endpoints.Add(ServiceEndpoint.Create(new DnsEndPoint(KeyAddress.Host, port: 0)));
        return default;
    }

    public ValueTask DisposeAsync() => default;
}
