// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Swarm.Core.Internal;

namespace Swarm.Gateway.Serving;

/// <summary>Detects and rejects requests that loop through the gateway.</summary>
internal sealed partial class GatewayServer
{
    private static int CountHops(HttpRequest request) =>
        request.Headers[LoopHeader].ToString().Split(',', StringSplitOptions.TrimEntries).Count(static hop => hop == LoopName);

    // Compare hosts to rule out a task that merely copied the headers into a request to another service.
    private static bool IsLoopedRequest(HttpRequest request) =>
        CountHops(request) > 0
        && string.Equals(
            request.Headers["X-Forwarded-Host"].ToString(),
            request.Headers.Host.ToString(),
            StringComparison.OrdinalIgnoreCase
        );

    private Task StopLoopAsync(HttpContext context, RequestDelegate next)
    {
        string hops = context.Request.Headers[LoopHeader].ToString();
        if (CountHops(context.Request) < MaxHops && !context.Items.ContainsKey(LoopName))
        {
            context.Request.Headers[LoopHeader] = hops.Length == 0 ? LoopName : $"{hops}, {LoopName}";
            return next(context);
        }

        PublishedService service = context.GetEndpoint()!.Metadata.GetRequiredMetadata<PublishedService>();
        if (_reportedLoops.TryAdd(service, LoopName))
        {
            GatewayLog.RequestLoops(loggers.CreateLogger<GatewayServer>(), service.Name);
        }

        context.Response.StatusCode = StatusCodes.Status508LoopDetected;
        return Task.CompletedTask;
    }
}
