// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Swarm.EngineApi.Http;

/// <summary>Helpers for requests of unbounded duration or size, such as image transfers, logs and events.</summary>
internal static class LongRunningRequest
{
    /// <summary>
    /// Disables the server's body size and minimum data rate limits. A client may stop reading for hours, for example when its output is
    /// piped to a pager.
    /// </summary>
    public static void RemoveLimits(HttpContext http)
    {
        if (http.Features.Get<IHttpMinResponseDataRateFeature>() is { } response)
        {
            response.MinDataRate = null;
        }

        if (http.Features.Get<IHttpMinRequestBodyDataRateFeature>() is { } request)
        {
            request.MinDataRate = null;
        }

        if (http.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } size)
        {
            size.MaxRequestBodySize = null;
        }
    }

    /// <summary>Creates a token source that is canceled when the client disconnects or the application stops.</summary>
    public static CancellationTokenSource CreateCancellationSource(HttpContext http) =>
        CancellationTokenSource.CreateLinkedTokenSource(
            http.RequestAborted,
            http.RequestServices.GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? CancellationToken.None
        );

    /// <summary>Starts a streaming response, flushing the headers immediately because clients wait for them.</summary>
    public static async Task StartResponseAsync(HttpContext http, string contentType)
    {
        RemoveLimits(http);
        http.Response.StatusCode = StatusCodes.Status200OK;
        http.Response.ContentType = contentType;
        await http.Response.Body.FlushAsync(http.RequestAborted);
    }
}
