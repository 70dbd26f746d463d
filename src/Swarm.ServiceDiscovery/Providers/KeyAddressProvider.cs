// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.Extensions.ServiceDiscovery;
using Swarm.Jobs;
using Swarm.Jobs.Internal;

namespace Swarm.ServiceDiscovery.Providers;

/// <summary>
/// Passes a key address through unchanged for <see cref="KeyOwnerFilter"/> to resolve, so that no later provider looks it up in DNS.
/// </summary>
internal sealed class KeyAddressProvider : IServiceEndpointProvider
{
    public ValueTask PopulateAsync(IServiceEndpointBuilder endpoints, CancellationToken cancellationToken)
    {
        endpoints.Endpoints.Add(ServiceEndpoint.Create(new DnsEndPoint(KeyAddress.Host, port: 0)));
        return default;
    }

    public ValueTask DisposeAsync() => default;
}
