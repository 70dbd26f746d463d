// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Swarm.EngineApi.Http;
using Yarp.ReverseProxy.Forwarder;

namespace Swarm.EngineApi.Forwarding;

/// <summary>
/// Changes requests for the engine and its responses: the version in the path becomes a version that the engine supports, and responses
/// have the headers of this API.
/// </summary>
internal sealed class EngineTransformer : HttpTransformer
{
    // The engine describes itself in these headers. But clients must see the version of this API.
    private static readonly string[] OwnHeaders = ["Api-Version", "Docker-Experimental", "Ostype", "Server"];

    private EngineTransformer() { }

    /// <summary>Gets the only instance.</summary>
    public static EngineTransformer Instance { get; } = new();

    /// <summary>Gets the path of a request without its version.</summary>
    public static PathString GetPath(HttpContext http)
    {
        PathString path = http.Request.Path;
        return http.GetRouteValue(EngineEndpoint.VersionPart) is string version
            ? new PathString(path.Value!["/v".Length..][version.Length..])
            : path;
    }

    /// <summary>Gets the start of the address for requests with a version.</summary>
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
            // 'docker run' waits for the headers of a response before it starts the container. The body follows when the container ends.
            await httpContext.Response.Body.FlushAsync(cancellationToken);
        }

        return true;
    }
}
