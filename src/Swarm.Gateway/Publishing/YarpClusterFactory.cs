// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.AspNetCore.Http;
using Swarm.Core.Internal;
using Swarm.ServiceDiscovery;
using Yarp.ReverseProxy.Configuration;
using Yarp.ReverseProxy.Forwarder;
using Yarp.ReverseProxy.Health;
using Yarp.ReverseProxy.SessionAffinity;

namespace Swarm.Gateway.Publishing;

/// <summary>Creates the YARP cluster configuration for a published service.</summary>
internal static class YarpClusterFactory
{
    /// <summary>The metadata key that marks clusters whose requests are already counted as connections by the nodes.</summary>
    public const string CountedByNodes = "swarm.counted-by-nodes";

    /// <summary>The metadata key that marks clusters that need new connections to spread requests across tasks.</summary>
    public const string NeedsNewConnections = "swarm.needs-new-connections";

    private const string IdPrefix = "swarm/";
    private const int DefaultPort = -1;
    private const string Http2WithoutTls = "h2c";

    private static readonly SessionAffinityCookieConfig _cookie = new()
    {
        HttpOnly = true,
        SameSite = SameSiteMode.Lax,
        SecurePolicy = CookieSecurePolicy.SameAsRequest,
    };

    private static readonly HealthCheckConfig _healthCheck = new()
    {
        Passive = new PassiveHealthCheckConfig { Enabled = true, Policy = ConnectionFailurePolicy.PolicyName },
        AvailableDestinationsPolicy = HealthCheckConstants.AvailableDestinations.HealthyOrPanic,
    };

    /// <summary>Gets the cluster and route ID, which is prefixed to avoid collisions with the application's IDs.</summary>
    public static string GetId(PublishedService service) => IdPrefix + service.Name;

    /// <summary>Determines whether a cluster belongs to a published service.</summary>
    public static bool IsPublished(string clusterId) => clusterId.StartsWith(IdPrefix, StringComparison.Ordinal);

    /// <summary>Gets the host and port of a destination. A loopback port gets a name that only <c>BackendDialer</c> resolves.</summary>
    public static (string Host, int Port) GetAuthority(SwarmEndpoint endpoint) =>
        endpoint.IsLoopbackOnly ? ($"{endpoint.Id}.task.invalid", endpoint.TunnelPort) : (endpoint.Host, endpoint.Port);

    /// <summary>Determines whether a cluster's destinations are node load balancers. Only those clusters have metadata.</summary>
    public static bool IsBalanced(IReadOnlyDictionary<string, string>? metadata) => metadata is not null;

    /// <summary>Creates the configuration.</summary>
    /// <returns>The configuration.</returns>
    public static ClusterConfig Create(PublishedService service, IReadOnlyList<SwarmEndpoint> endpoints, bool isBalanced) =>
        new()
        {
            ClusterId = GetId(service),
            Destinations = endpoints
                .Where(static e => Uri.CheckHostName(GetAuthority(e).Host) != UriHostNameType.Unknown)
                .ToDictionary(
                    static e => e.Id,
                    e => new DestinationConfig { Address = GetAddress(service, e) },
                    StringComparer.OrdinalIgnoreCase
                ),
            HealthCheck = _healthCheck,
            Metadata = isBalanced ? CreateBalancedMetadata(service) : null,
            HttpRequest = CreateRequestConfig(service),
            SessionAffinity = !service.IsSticky
                ? null
                : new SessionAffinityConfig
                {
                    Enabled = true,
                    Policy = SessionAffinityConstants.Policies.HashCookie,
                    AffinityKeyName = "swarm-" + service.Name,
                    Cookie = _cookie,
                },
        };

    private static ForwarderRequestConfig CreateRequestConfig(PublishedService service)
    {
        var config = new ForwarderRequestConfig { ActivityTimeout = service.Timeout ?? Timeout.InfiniteTimeSpan };
        if (service.Protocol == Http2WithoutTls)
        {
            return config with { Version = HttpVersion.Version20, VersionPolicy = HttpVersionPolicy.RequestVersionExact };
        }

        return config;
    }

    private static Dictionary<string, string> CreateBalancedMetadata(PublishedService service)
    {
        var metadata = new Dictionary<string, string>(StringComparer.Ordinal);

        // With HTTP/2, many requests share one connection.
        if (service.Protocol != Http2WithoutTls)
        {
            metadata[CountedByNodes] = "true";
        }

        // The affinity cookie pins only the load balancer, so a new connection could send a sticky session to a different task.
        if (!service.IsSticky)
        {
            metadata[NeedsNewConnections] = "true";
        }

        return metadata;
    }

    private static string GetAddress(PublishedService service, SwarmEndpoint endpoint)
    {
        bool isHttps = service.Protocol is null ? endpoint.IsHttps : service.Protocol == Uri.UriSchemeHttps;
        string scheme = isHttps ? Uri.UriSchemeHttps : Uri.UriSchemeHttp;
        (string host, int port) = GetAuthority(endpoint);
        return new UriBuilder(scheme, host, port > 0 ? port : DefaultPort).Uri.AbsoluteUri;
    }
}
