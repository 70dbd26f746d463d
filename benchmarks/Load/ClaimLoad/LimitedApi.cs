// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Load.ClaimLoad;

/// <summary>A web server that rejects calls above a per-second rate limit. Thread-safe.</summary>
internal sealed class LimitedApi(WebApplication app) : IAsyncDisposable
{
    public const int CallsPerSecond = 5;

    private readonly List<long> _accepted = [];

    public int Port => new Uri(app.Urls.Single()).Port;

    public int Accepted => _accepted.Count;

    public int Refused { get; private set; }

    public static async Task<LimitedApi> StartAsync()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(["--urls", "http://127.0.0.1:0"]);
        builder.Logging.ClearProviders();
        WebApplication app = builder.Build();
        var api = new LimitedApi(app);
        app.Run(api.RespondAsync);
        await app.StartAsync();
        return api;
    }

    public ValueTask DisposeAsync() => app.DisposeAsync();

    private Task RespondAsync(HttpContext call)
    {
        lock (_accepted)
        {
            if (_accepted.Count >= CallsPerSecond && Stopwatch.GetElapsedTime(_accepted[^CallsPerSecond]) < TimeSpan.FromSeconds(1))
            {
                Refused++;
                call.Response.StatusCode = StatusCodes.Status429TooManyRequests;
            }
            else
            {
                _accepted.Add(Stopwatch.GetTimestamp());
            }
        }

        return Task.CompletedTask;
    }
}
