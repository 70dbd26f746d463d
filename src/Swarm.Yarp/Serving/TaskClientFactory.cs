// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Yarp.Publishing;
using Yarp.ReverseProxy.Forwarder;

namespace Swarm.Yarp.Serving;

/// <summary>Creates the HTTP clients that connect a gateway to the tasks. Each service has its own client. Thread-safe.</summary>
internal sealed class TaskClientFactory : ForwarderHttpClientFactory
{
    // For automatic scaling, balancers count an idle connection of the gateway as a client.
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(2);

    // A balancer selects a task only for a new connection. Requests in progress continue after this time.
    private static readonly TimeSpan BalancedLifetime = TimeSpan.FromMilliseconds(100);

    // YARP does not compare the metadata.
    protected override bool CanReuseOldClient(ForwarderHttpClientContext context) =>
        base.CanReuseOldClient(context) && NeedsNewConnections(context.OldMetadata) == NeedsNewConnections(context.NewMetadata);

    protected override void ConfigureHandler(ForwarderHttpClientContext context, SocketsHttpHandler handler)
    {
        base.ConfigureHandler(context, handler);
        handler.PooledConnectionIdleTimeout = IdleTimeout;
        handler.PooledConnectionLifetime = NeedsNewConnections(context.NewMetadata) ? BalancedLifetime : Timeout.InfiniteTimeSpan;
        handler.RequestHeaderEncodingSelector = static (_, _) => Encoding.Latin1;
        handler.ResponseHeaderEncodingSelector = static (_, _) => Encoding.Latin1;
    }

    private static bool NeedsNewConnections(IReadOnlyDictionary<string, string>? metadata) =>
        metadata?.ContainsKey(ClusterFactory.NeedsNewConnections) == true;
}
