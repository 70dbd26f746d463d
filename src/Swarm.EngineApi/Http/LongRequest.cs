// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Swarm.EngineApi.Http;

/// <summary>Prepares requests that can take any time and have any size, for example images, logs and events.</summary>
internal static class LongRequest
{
    /// <summary>
    /// Removes the limits of the web server for the size and the speed of the request and its response. A client can stop reading for
    /// hours, for example if the user reads its output page by page.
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

    /// <summary>Creates a token source that is cancelled when the client disconnects, or when the program stops.</summary>
    public static CancellationTokenSource CreateStop(HttpContext http) =>
        CancellationTokenSource.CreateLinkedTokenSource(
            http.RequestAborted,
            http.RequestServices.GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? CancellationToken.None
        );

    /// <summary>Starts a response without an end. Sends its headers immediately, because clients wait for them.</summary>
    public static async Task StartResponseAsync(HttpContext http, string contentType)
    {
        RemoveLimits(http);
        http.Response.StatusCode = StatusCodes.Status200OK;
        http.Response.ContentType = contentType;
        await http.Response.Body.FlushAsync(http.RequestAborted);
    }
}
