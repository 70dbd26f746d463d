// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Core.Internal;
using Swarm.Gateway.Proxying;
using Swarm.Gateway.Publishing;
using Yarp.ReverseProxy.Forwarder;

namespace Swarm.Gateway.Serving;

/// <summary>Creates the per-service HTTP clients that the gateway uses to reach tasks. This class is thread-safe.</summary>
internal sealed class TaskClientFactory(BackendDialer dialer, TimeProvider time) : ForwarderHttpClientFactory
{
    private const int MaxResponseHeadersKiB = 1024;

    // Kept short because load balancers count idle gateway connections as clients for autoscaling.
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(2);

    // Kept short because a load balancer picks a task per connection. In-flight requests are not interrupted.
    private static readonly TimeSpan BalancedLifetime = TimeSpan.FromMilliseconds(100);

    // YARP does not compare the metadata.
    protected override bool CanReuseOldClient(ForwarderHttpClientContext context) =>
        base.CanReuseOldClient(context)
        && NeedsNewConnections(context.OldMetadata) == NeedsNewConnections(context.NewMetadata)
        && YarpClusterFactory.IsBalanced(context.OldMetadata) == YarpClusterFactory.IsBalanced(context.NewMetadata);

    protected override void ConfigureHandler(ForwarderHttpClientContext context, SocketsHttpHandler handler)
    {
        base.ConfigureHandler(context, handler);
        handler.ConnectTimeout = TaskConnector.Timeout;
        var connector = new TaskConnector(time, dialer.OpenAsync);
        bool isBalanced = YarpClusterFactory.IsBalanced(context.NewMetadata);
        handler.ConnectCallback = async (connection, stop) => await connector.ConnectAsync(connection.DnsEndPoint, isBalanced, stop);

#pragma warning disable CA2262 // The value is in KiB.
        handler.MaxResponseHeadersLength = MaxResponseHeadersKiB;
#pragma warning restore CA2262
        handler.PlaintextStreamFilter = (connection, _) =>
            ValueTask.FromResult(
                connection.NegotiatedHttpVersion.Major == 1 ? new TaskStream(connection.PlaintextStream, time) : connection.PlaintextStream
            );
        handler.PooledConnectionIdleTimeout = IdleTimeout;
        handler.PooledConnectionLifetime = NeedsNewConnections(context.NewMetadata) ? BalancedLifetime : BackendDialer.ConnectionLifetime;
        handler.RequestHeaderEncodingSelector = static (_, _) => Encoding.Latin1;
        handler.ResponseHeaderEncodingSelector = static (_, _) => Encoding.Latin1;
    }

    protected override HttpMessageHandler WrapHandler(ForwarderHttpClientContext context, HttpMessageHandler handler) =>
        new SendOnceHandler(handler);

    private static bool NeedsNewConnections(IReadOnlyDictionary<string, string>? metadata) =>
        metadata?.ContainsKey(YarpClusterFactory.NeedsNewConnections) == true;
}
