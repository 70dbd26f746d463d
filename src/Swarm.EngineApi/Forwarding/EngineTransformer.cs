// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Swarm.EngineApi.Http;
using Yarp.ReverseProxy.Forwarder;

namespace Swarm.EngineApi.Forwarding;

/// <summary>
/// Rewrites forwarded requests to use an API version that the engine supports, and responses to carry this API's headers.
/// </summary>
internal sealed class EngineTransformer : HttpTransformer
{
    // Drop the engine's identifying headers so that clients see this API's values.
    private static readonly string[] OwnHeaders = ["Api-Version", "Docker-Experimental", "Ostype", "Server"];

    private EngineTransformer() { }

    /// <summary>Gets the singleton instance.</summary>
    public static EngineTransformer Instance { get; } = new();

    /// <summary>Gets the request path without its version prefix.</summary>
    public static PathString GetPath(HttpContext http)
    {
        PathString path = http.Request.Path;
        return http.GetRouteValue(EngineEndpoint.VersionPart) is string version
            ? new PathString(path.Value!["/v".Length..][version.Length..])
            : path;
    }

    /// <summary>Gets the engine URL prefix for an API version.</summary>
    public static string GetPrefix(Version version) => $"{EngineLink.BaseAddress}/v{version}";

    public override async ValueTask TransformRequestAsync(
        HttpContext httpContext,
        HttpRequestMessage proxyRequest,
        string destinationPrefix,
        CancellationToken cancellationToken
    )
    {
        await base.TransformRequestAsync(httpContext, proxyRequest, destinationPrefix, cancellationToken);
        proxyRequest.Headers.Host = null;
        RepeatedHeader.Keep(proxyRequest.Headers);
        proxyRequest.RequestUri = RequestUtilities.MakeDestinationAddress(
            destinationPrefix,
            GetPath(httpContext),
            httpContext.Request.QueryString
        );
    }

    public override async ValueTask<bool> TransformResponseAsync(
        HttpContext httpContext,
        HttpResponseMessage? proxyResponse,
        CancellationToken cancellationToken
    )
    {
        if (proxyResponse is null)
        {
            return false;
        }

        foreach (string name in OwnHeaders)
        {
            proxyResponse.Headers.Remove(name);
        }

        await base.TransformResponseAsync(httpContext, proxyResponse, cancellationToken);
        if (proxyResponse.Content.Headers.ContentLength is null)
        {
            // 'docker run' waits for the response headers before starting the container, but the body arrives only when it exits.
            await httpContext.Response.Body.FlushAsync(cancellationToken);
        }

        return true;
    }
}
