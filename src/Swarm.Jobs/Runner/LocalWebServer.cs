// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Api.Ext;
using Swarm.Hosting;

namespace Swarm.Jobs;

/// <summary>Discovers the port of the application's web server once it has started. Thread-safe.</summary>
internal sealed class LocalWebServer
{
    private volatile WebEndpoint? _endpoint;

    /// <param name="services">The application's services.</param>
    /// <param name="port">The value of <see cref="NodeAddressOptions.HttpPort"/>.</param>
    public LocalWebServer(IServiceProvider services, int port) =>
        services
            .GetService<IHostApplicationLifetime>()
            ?.ApplicationStarted.Register(() =>
                _endpoint = Select(services.GetService<IServer>()?.Features.Get<IServerAddressesFeature>()?.Addresses ?? [], port)
            );

    // Prefer HTTP, because certificates rarely include the node's address.
    public static WebEndpoint? Select(IEnumerable<string> addresses, int port)
    {
        WebEndpoint? found = addresses
            .Select(BindingAddress.Parse)
            .Where(address => address.Port > 0 && (port == 0 || address.Port == port))
            .Select(static address => new WebEndpoint { Port = (uint)address.Port, IsHttps = address.Scheme == Uri.UriSchemeHttps })
            .MinBy(static endpoint => endpoint.IsHttps);
        return found is null && port > 0 ? new WebEndpoint { Port = (uint)port } : found;
    }

    public WebEndpoint? Find() => _endpoint;
}
