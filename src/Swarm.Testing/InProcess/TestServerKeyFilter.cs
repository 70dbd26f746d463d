// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Http;
using Swarm.Jobs;
using Swarm.Jobs.Internal;

namespace Swarm.Testing;

/// <summary>Routes requests addressed to a key's owner to the in-memory test server. Other requests go over the network.</summary>
internal sealed class TestServerKeyFilter(IServiceProvider services) : IHttpMessageHandlerBuilderFilter
{
    public Action<HttpMessageHandlerBuilder> Configure(Action<HttpMessageHandlerBuilder> next) =>
        builder =>
        {
            next(builder);
            builder.AdditionalHandlers.Add(new Handler(services));
        };

    private sealed class Handler(IServiceProvider services) : DelegatingHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (!request.Headers.Contains(KeyAddress.Header) || services.GetService<IServer>() is not TestServer server)
            {
                return await base.SendAsync(request, cancellationToken);
            }

            using var invoker = new HttpMessageInvoker(server.CreateHandler());
            return await invoker.SendAsync(request, cancellationToken);
        }
    }
}
