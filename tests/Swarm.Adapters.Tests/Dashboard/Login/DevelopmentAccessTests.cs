// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Dashboard.Tests.Support;

namespace Swarm.Dashboard.Tests.Login;

/// <summary>Tests the dashboard in an application without authentication, with the services that the project templates add.</summary>
public sealed class DevelopmentAccessTests : IAsyncDisposable, ILoggerProvider, ILogger
{
    private readonly FakeTasks _cluster = new();
    private readonly ConcurrentQueue<Uri> _links = [];

    public static TheoryData<string> Templates => new("webapi", "mvc", "webapp");

    public async ValueTask DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [MemberData(nameof(Templates))]
    public async Task InDevelopment_ALocalRequestViews_AndTheLoggedLinkAllowsChanges(string template)
    {
        await using DashboardApp app = await StartAsync(template, "Development");

        Assert.Equal(200, (await app.SendAsync(HttpMethod.Get, "", null)).Status);
        Assert.Equal("{}", (await app.SendAsync(HttpMethod.Get, "api/access", null)).Body);
        ApiResult change = await app.SendAsync(HttpMethod.Post, "api/actions", "{}");
        Assert.Equal(403, change.Status);
        MessageAssert.Mentions(change.Error, "link", "log");

        Uri link = Assert.Single(_links);
        Assert.Equal(new Uri(app.Address, "login").AbsoluteUri, link.GetLeftPart(UriPartial.Path));
        Task<ApiResult> SignInAsync(Uri link) => app.SendAsync(HttpMethod.Post, "login", $$"""{"code":"{{link.Fragment[1..]}}"}""");
        (string, string) session = ("Swarm-Session", (await SignInAsync(link)).GetText("accessToken"));
        Assert.Contains(
            "\"canChange\":true,",
            (await app.SendAsync(HttpMethod.Get, "api/access", null, session)).Body,
            StringComparison.Ordinal
        );

        await app.SendAsync(HttpMethod.Post, "api/logout", null, session);
        Assert.Equal("{}", (await app.SendAsync(HttpMethod.Get, "api/access", null, session)).Body);
        Assert.Equal(403, (await SignInAsync(link)).Status);
        Assert.Equal(200, (await SignInAsync(_links.Last())).Status);
    }

    [Theory]
    [InlineData("X-Forwarded-For", "192.0.2.9")]
    [InlineData("Host", "shop.example")]
    public async Task InDevelopment_AProxiedRequest_IsRefused(string header, string value)
    {
        await using DashboardApp app = await StartAsync("mvc", "Development");

        foreach (string path in (string[])["", "api/access", "login"])
        {
            ApiResult result = await app.SendAsync(HttpMethod.Get, path, null, (header, value));
            Assert.Equal(403, result.Status);
            MessageAssert.Mentions(result.Error, "localhost", "AllowAnonymous");
        }

        Assert.Empty(_links);
    }

    [Theory]
    [MemberData(nameof(Templates))]
    public async Task Elsewhere_EvenALocalRequest_IsToldWhatIsMissing(string template)
    {
        await using DashboardApp app = await StartAsync(template, "Staging");

        foreach (string path in (string[])["", "api/access", "login"])
        {
            MessageAssert.Mentions((await app.SendAsync(HttpMethod.Get, path, null)).Error, "The dashboard", "AddAuthentication");
        }

        Assert.Empty(_links);
    }

    ILogger ILoggerProvider.CreateLogger(string categoryName) => this;

    void IDisposable.Dispose() { }

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => true;

    void ILogger.Log<TState>(LogLevel level, EventId id, TState state, Exception? error, Func<TState, Exception?, string> format)
    {
        if (format(state, error).Split(' ').FirstOrDefault(static word => word.Contains("/login#", StringComparison.Ordinal)) is { } link)
        {
            _links.Enqueue(new Uri(link));
        }
    }

    private Task<DashboardApp> StartAsync(string template, string environment) =>
        DashboardApp.StartAsync(
            _cluster.Client,
            services =>
            {
                services.AddSingleton<ILoggerProvider>(this);
                _ = template switch
                {
                    "mvc" => services.AddControllersWithViews(),
                    "webapp" => services.AddRazorPages(),
                    _ => null,
                };
            },
            app =>
            {
                app.Services.GetRequiredService<IHostEnvironment>().EnvironmentName = environment;
                app.MapSwarmDashboard();
            }
        );
}
