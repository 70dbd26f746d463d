// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Dashboard;
using Swarm.DashboardPage.Tests.Browsing;

namespace Swarm.DashboardPage.Tests;

/// <summary>A browser, and a web server that serves the dashboard's modules and their tests.</summary>
public sealed class ModuleSite : IAsyncLifetime
{
    private WebApplication _site = null!;

    internal static string Folder { get; } = Path.Combine(AppContext.BaseDirectory, "Modules");

    internal Chromium Browser { get; } = new();

    internal string Address => _site.Urls.Single();

    public async ValueTask InitializeAsync()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        _site = builder.Build();
        _site.MapGet("/", static () => Results.Content("<!doctype html><script type=module src=/tests/run.js></script>", "text/html"));
        _site.MapGet("/tests/{file}", static (string file) => Script(File.OpenRead(Path.Combine(Folder, Path.GetFileName(file)))));
        _site.MapGet("/page/{**file}", static (string file) =>
            Script(typeof(SwarmDashboardOptions).Assembly.GetManifestResourceStream("page/" + file))
        );
        await _site.StartAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await Browser.DisposeAsync();
        await _site.DisposeAsync();
    }

    private static IResult Script(Stream? content) => content is null ? Results.NotFound() : Results.Stream(content, "text/javascript");
}
