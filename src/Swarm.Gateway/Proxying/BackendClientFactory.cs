// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;
using Swarm.Gateway.Publishing;
using Yarp.ReverseProxy.Forwarder;

namespace Swarm.Gateway.Proxying;

/// <summary>Makes an application's YARP connect to published services with <see cref="BackendDialer"/>. This class is thread-safe.</summary>
/// <param name="others">Creates the clients of the application's own clusters, if it has registered a factory.</param>
internal sealed class BackendClientFactory(BackendDialer dialer, IForwarderHttpClientFactory? others)
    : ForwarderHttpClientFactory,
        IForwarderHttpClientFactory
{
    HttpMessageInvoker IForwarderHttpClientFactory.CreateClient(ForwarderHttpClientContext context) =>
        others is null || YarpClusterFactory.IsPublished(context.ClusterId) ? CreateClient(context) : others.CreateClient(context);

    protected override void ConfigureHandler(ForwarderHttpClientContext context, SocketsHttpHandler handler)
    {
        base.ConfigureHandler(context, handler);
        handler.ConnectCallback = async (connection, stop) => await dialer.OpenAsync(connection.DnsEndPoint, stop);
        handler.PooledConnectionLifetime = BackendDialer.ConnectionLifetime;
        handler.PooledConnectionIdleTimeout = BackendDialer.ConnectionLifetime;
    }

    protected override HttpMessageHandler WrapHandler(ForwarderHttpClientContext context, HttpMessageHandler handler) =>
        new SendOnceHandler(handler);
}
