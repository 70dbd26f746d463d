// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Swarm.Client;
using Swarm.ServiceDiscovery;

namespace Swarm.Gateway.Tests.Support;

/// <summary>A gateway and the web servers behind it, on free local ports.</summary>
internal sealed class GatewayApp : IAsyncDisposable
{
    private readonly List<WebApplication> _apps = [];
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseCookies = false }) { Timeout = TestLimits.Hang };
    private Uri _address = null!;

    public FakeCluster Cluster { get; } = new();

    public RecordedLog Log { get; } = new();

    public int Port => _address.Port;

    /// <summary>Gets the gateway's ASP.NET Core routes.</summary>
    public IReadOnlyList<Endpoint> Endpoints => [.. ((IEndpointRouteBuilder)_apps[0]).DataSources.SelectMany(static d => d.Endpoints)];

    /// <summary>Starts a gateway.</summary>
    /// <param name="configure">Adds the application's own endpoints.</param>
    /// <param name="ready">The task that the initial cluster state waits for.</param>
    /// <param name="client">The client for tunnels.</param>
    public static async Task<GatewayApp> StartAsync(
        Action<WebApplication>? configure = null,
        Task? ready = null,
        SwarmClient? client = null
    )
    {
        var gateway = new GatewayApp();
        gateway.Cluster.Ready = ready ?? Task.CompletedTask;
        WebApplicationBuilder builder = CreateBuilder();
        builder.Logging.AddProvider(gateway.Log);
        builder.Services.AddSingleton<ISwarmEndpoints>(gateway.Cluster);
        if (client is not null)
        {
            builder.Services.AddSingleton(client);
        }

        builder.Services.AddReverseProxy().LoadFromSwarm();
        WebApplication app = builder.Build();
        app.MapReverseProxy();
        configure?.Invoke(app);
        gateway._address = await gateway.RunAsync(app);
        return gateway;
    }

    /// <summary>Starts a web server that returns its name and the request that it received.</summary>
    public async Task<SwarmEndpoint> AddServerAsync(string name)
    {
        WebApplication app = CreateBuilder().Build();
        app.Run(http => http.Response.WriteAsync($"{name} {http.Request.Host} {http.Request.Path}"));
        Uri address = await RunAsync(app);
        return new SwarmEndpoint(name, address.Host, address.Port);
    }

    public async Task<(HttpStatusCode Status, string Body, string? Cookie)> GetAsync(string host, string path, string? cookie = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(_address, path));
        request.Headers.Host = host;
        if (cookie is not null)
        {
            request.Headers.Add("Cookie", cookie);
        }

        using HttpResponseMessage response = await _http.SendAsync(request, TestContext.Current.CancellationToken);
        string? set = response.Headers.TryGetValues("Set-Cookie", out IEnumerable<string>? cookies) ? cookies.Single().Split(';')[0] : null;
        return (response.StatusCode, await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken), set);
    }

    /// <summary>Sends requests until a change has taken effect.</summary>
    public async Task UntilAsync(string host, string path, string body)
    {
        using var limit = new CancellationTokenSource(TestLimits.Hang);
        while ((await GetAsync(host, path)).Body != body)
        {
            limit.Token.ThrowIfCancellationRequested();
        }
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        foreach (WebApplication app in _apps)
        {
            await app.DisposeAsync();
        }

        Cluster.Dispose();
        Log.Dispose();
    }

    private static WebApplicationBuilder CreateBuilder()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        return builder;
    }

    private async Task<Uri> RunAsync(WebApplication app)
    {
        _apps.Add(app);
        await app.StartAsync(TestContext.Current.CancellationToken);
        return new Uri(app.Urls.Single());
    }
}
