// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Swarm.Hosting;

/// <summary>
/// Delays requests that carry cookies until the keys are loaded, because ASP.NET Core treats a user whose cookie it cannot decrypt as
/// signed out.
/// </summary>
internal sealed class EarlyCookieFilter(SharedKeyRing keys) : IStartupFilter
{
    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app => next(app.Use(InvokeAsync));

    private Task InvokeAsync(HttpContext http, RequestDelegate next) =>
        keys.Current is not null || http.Request.Headers.Cookie.Count == 0 ? next(http) : DelayAsync(http, next);

    private async Task DelayAsync(HttpContext http, RequestDelegate next)
    {
        if (await keys.WaitUntilAsync(() => keys.Current is not null, http.RequestAborted))
        {
            await next(http);
            return;
        }

        http.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        http.Response.Headers.RetryAfter = "1";
        await http.Response.WriteAsync("This host has not loaded its Data Protection keys yet. Try again.\n", http.RequestAborted);
    }
}
