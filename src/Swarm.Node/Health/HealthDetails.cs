// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Http;

namespace Swarm.Hosting;

/// <summary>Decides who may read why a node is unhealthy. The reason can contain addresses, paths and job names.</summary>
internal static class HealthDetails
{
    private static readonly string[] ProxyHeaders = ["Forwarded", "Via", "X-Forwarded-", "X-Original-", "X-Real-IP"];

    /// <summary>Checks whether a request passed the endpoint's authorization policy, or came directly from this machine.</summary>
    public static bool AreVisibleTo(HttpContext http) => IsAuthorized(http) || IsLocal(http);

    private static bool IsAuthorized(HttpContext http)
    {
        EndpointMetadataCollection metadata = http.GetEndpoint()?.Metadata ?? EndpointMetadataCollection.Empty;
        return metadata.GetMetadata<IAuthorizeData>() is not null && metadata.GetMetadata<IAllowAnonymous>() is null;
    }

    // A reverse proxy on this machine also connects from loopback. It adds headers, passes on the public host name, or uses HTTP/1.0.
    private static bool IsLocal(HttpContext http)
    {
        HttpRequest request = http.Request;
        return http.Connection.RemoteIpAddress is { } address
            && IPAddress.IsLoopback(address)
            && Uri.TryCreate($"http://{request.Headers.Host}", UriKind.Absolute, out Uri? url)
            && url.IsLoopback
            && !HttpProtocol.IsHttp10(request.Protocol)
            && !request.Headers.Keys.Any(static name => ProxyHeaders.Any(p => name.StartsWith(p, StringComparison.OrdinalIgnoreCase)));
    }
}
