// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Microsoft.AspNetCore.Http;
using Yarp.ReverseProxy.Forwarder;
using Yarp.ReverseProxy.Health;
using Yarp.ReverseProxy.Model;

namespace Swarm.Gateway.Publishing;

/// <summary>
/// Takes a destination out of rotation for a few seconds after a connection failure, covering the time that managers need to detect a
/// failed node. If every destination is unhealthy, all of them are used.
/// </summary>
/// <param name="health">The updater for destination health.</param>
internal sealed class ConnectionFailurePolicy(IDestinationHealthUpdater health) : IPassiveHealthCheckPolicy
{
    /// <summary>The policy name used in the YARP configuration.</summary>
    public const string PolicyName = "SwarmConnectionFailure";

    private static readonly TimeSpan _period = TimeSpan.FromSeconds(5);

    public string Name => PolicyName;

    public void RequestProxied(HttpContext context, ClusterState cluster, DestinationState destination)
    {
        if (context.GetForwarderErrorFeature() is { } failure && IsConnectionFailure(failure))
        {
            health.SetPassive(cluster, destination, DestinationHealth.Unhealthy, _period);
        }
    }

    /// <summary>
    /// Determines whether a request failed before it was sent. Response timeouts, which have no inner TimeoutException, don't count because
    /// the task may be healthy.
    /// </summary>
    public static bool IsConnectionFailure(IForwarderErrorFeature failure) =>
        failure.Error switch
        {
            // HttpClient doesn't wrap the SocketException when a new connection is reset immediately.
            ForwarderError.Request => failure.Exception
                is HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError }
                    or SocketException { SocketErrorCode: SocketError.NotConnected },
            ForwarderError.RequestTimedOut => failure.Exception is OperationCanceledException { InnerException: TimeoutException },
            _ => false,
        };
}
