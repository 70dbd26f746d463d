// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Microsoft.AspNetCore.Http;
using Yarp.ReverseProxy.Forwarder;
using Yarp.ReverseProxy.Health;
using Yarp.ReverseProxy.Model;

namespace Swarm.Gateway.Publishing;

/// <summary>
/// Sends no requests for some seconds to an address that accepts no connection. The managers need some seconds until they know that a node
/// has failed. If all addresses of the service have failed, all are used.
/// </summary>
/// <param name="health">Changes the health of an address.</param>
internal sealed class ConnectionFailurePolicy(IDestinationHealthUpdater health) : IPassiveHealthCheckPolicy
{
    /// <summary>The name of the policy in the configuration of YARP.</summary>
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

    /// <summary>Gets whether a request was not sent. A slow response has no inner TimeoutException. Then the task may be healthy.</summary>
    public static bool IsConnectionFailure(IForwarderErrorFeature failure) =>
        failure.Error switch
        {
            // HttpClient does not wrap the error of a new connection that is reset at once.
            ForwarderError.Request => failure.Exception
                is HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError }
                    or SocketException { SocketErrorCode: SocketError.NotConnected },
            ForwarderError.RequestTimedOut => failure.Exception is OperationCanceledException { InnerException: TimeoutException },
            _ => false,
        };
}
