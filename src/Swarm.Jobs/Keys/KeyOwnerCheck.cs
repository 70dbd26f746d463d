// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;
using Swarm.Jobs.Internal;

namespace Swarm.Jobs;

/// <summary>Rejects HTTP requests for keys that are not running on this host, so that callers with a stale owner cache retry.</summary>
internal sealed class KeyOwnerCheck(ClaimRunner runner) : IStartupFilter
{
    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app => next(app.Use(CheckAsync));

    private Task CheckAsync(HttpContext context, RequestDelegate next)
    {
        if (
            context.Request.Headers.TryGetValue(KeyAddress.Header, out StringValues key)
            && runner.LocalKeys.Find(KeyAddress.ReadClaimId(key.ToString())) is null
        )
        {
            context.Response.StatusCode = StatusCodes.Status421MisdirectedRequest;
            return Task.CompletedTask;
        }

        return next(context);
    }
}
