// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Matching;
using Swarm.Gateway.Publishing;
using Yarp.ReverseProxy;
using Yarp.ReverseProxy.Transforms.Builder;

namespace Swarm.Gateway.Proxying;

/// <summary>Routes requests that match no application endpoint to a published service.</summary>
/// <param name="gateway">The published services.</param>
/// <param name="clusters">The lookup for a service's YARP cluster.</param>
/// <param name="transforms">The builder for request transforms.</param>
internal sealed class GatewayMatcherPolicy(GatewayConfigProvider gateway, IProxyStateLookup clusters, ITransformBuilder transforms)
    : MatcherPolicy,
        IEndpointSelectorPolicy
{
    private static readonly Endpoint _ambiguousPath = new(RejectPathAsync, null, "swarm ambiguous path");

    /// <summary>Gets an order that runs this policy after the others have eliminated non-matching endpoints.</summary>
    public override int Order => 1000;

    public bool AppliesToEndpoints(IReadOnlyList<Endpoint> endpoints) => endpoints.Any(GatewayRoute.IsCatchAll);

    public async Task ApplyAsync(HttpContext httpContext, CandidateSet candidates)
    {
        for (int i = 0; i < candidates.Count; i++)
        {
            if (!candidates.IsValidCandidate(i))
            {
                continue;
            }

            Endpoint template = candidates[i].Endpoint;
            if (!GatewayRoute.IsCatchAll(template))
            {
                // Candidates are sorted by priority, so this application endpoint wins.
                return;
            }

            if (!gateway.Loaded.IsCompleted)
            {
                await gateway.Loaded.WaitAsync(httpContext.RequestAborted);
            }

            // Use the raw header, because routes store host names in Punycode and Request.Host would decode them.
            string host = new HostString(httpContext.Request.Headers.Host.ToString()).Host;
            candidates.ReplaceEndpoint(i, Select(host, httpContext.Request.Path, template), candidates[i].Values);
        }
    }

    private Endpoint? Select(string host, PathString path, Endpoint template)
    {
        RouteTable<GatewayRoute> routes = gateway.Routes;
        if (routes.Find(host, path) is not { } route)
        {
            return null;
        }

        // Servers interpret paths such as /api/..%2fadmin or //admin differently. Allow the request only if every interpretation selects
        // the same route.
        if (RequestTarget.NormalizeLeniently(path.Value ?? "") is not { } tolerant || routes.Find(host, new PathString(tolerant)) != route)
        {
            return _ambiguousPath;
        }

        return route.FindRedirect(host) ?? route.GetEndpoint(template, clusters, transforms);
    }

    private static Task RejectPathAsync(HttpContext context)
    {
        context.Response.StatusCode = StatusCodes.Status400BadRequest;
        context.Response.ContentType = "text/plain";
        return context.Response.WriteAsync("The path is ambiguous. Remove encoded dots and slashes, backslashes and empty segments.\n");
    }
}
