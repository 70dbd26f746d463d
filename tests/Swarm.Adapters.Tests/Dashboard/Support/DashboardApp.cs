// SPDX-License-Identifier: Apache-2.0
using System.Net.ServerSentEvents;
using System.Net.WebSockets;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Swarm.Client;

namespace Swarm.Dashboard.Tests.Support;

/// <summary>A web application with the dashboard at <c>/swarm</c>, on a free local port.</summary>
internal sealed class DashboardApp : IAsyncDisposable
{
    private readonly WebApplication _app;
    private readonly HttpClient _http = new(new SocketsHttpHandler { AllowAutoRedirect = false, UseCookies = false })
    {
        Timeout = TestLimits.Hang,
    };

    private DashboardApp(WebApplication app) => _app = app;

    public Uri Address => new(new Uri(_app.Urls.Single()), "/swarm/");

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    /// <summary>Starts the application. The <c>User</c> request header names the user. Only "ana" may change the cluster.</summary>
    public static Task<DashboardApp> StartAsync(SwarmClient client, Action<SwarmDashboardOptions>? configure = null) =>
        StartAsync(client, AddUsers, app => app.MapSwarmDashboard(configure: options =>
                {
                    options.ChangePolicy = HeaderUsers.Operators;
                    configure?.Invoke(options);
                })
                .RequireAuthorization(static policy => policy.RequireAuthenticatedUser()));

    /// <summary>Adds authentication based on the <c>User</c> header, and the operator policy.</summary>
    public static void AddUsers(IServiceCollection services)
    {
        services.AddAuthentication(HeaderUsers.Name).AddScheme<AuthenticationSchemeOptions, HeaderUsers>(HeaderUsers.Name, null);
        services.AddAuthorization(static o => o.AddPolicy(HeaderUsers.Operators, static p => p.RequireRole(HeaderUsers.Operators)));
    }

    public static async Task<DashboardApp> StartAsync(
        SwarmClient client,
        Action<IServiceCollection> addServices,
        Action<WebApplication> map
    )
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddSingleton(client);
        addServices(builder.Services);
        WebApplication app = builder.Build();
        map(app);
        await app.StartAsync(Cancellation);
        return new DashboardApp(app);
    }

    public Task<ApiResult> GetAsync(string path, string user = "ana") => SendAsync(HttpMethod.Get, path, null, ("User", user));

    public Task<ApiResult> PostAsync(string path, string json, string user = "ana") =>
        SendAsync(HttpMethod.Post, path, json, ("User", user));

    public async Task<ApiResult> SendAsync(HttpMethod method, string path, string? json, params (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(method, new Uri(Address, path));
        foreach ((string name, string value) in headers)
        {
            request.Headers.TryAddWithoutValidation(name, value);
        }

        request.Content = json is null ? null : new StringContent(json, Encoding.UTF8, "application/json");
        using HttpResponseMessage response = await _http.SendAsync(request, Cancellation);
        return new ApiResult(
            (int)response.StatusCode,
            await response.Content.ReadAsStringAsync(Cancellation),
            response
                .Headers.Concat(response.Content.Headers)
                .ToDictionary(static h => h.Key, static h => string.Join(", ", h.Value), StringComparer.OrdinalIgnoreCase)
        );
    }

    /// <summary>Reads an event stream until the caller stops.</summary>
    public async IAsyncEnumerable<(string Type, JsonElement Data)> ReadEventsAsync(string path, (string Name, string Value)? user = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(Address, path));
        (string name, string value) = user ?? ("User", "bob");
        request.Headers.Add(name, value);
        using HttpResponseMessage response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Cancellation);
        Assert.Equal("text/event-stream", response.Content.Headers.ContentType?.MediaType);
        await using Stream stream = await response.Content.ReadAsStreamAsync(Cancellation);
        await foreach (SseItem<string> item in SseParser.Create(stream).EnumerateAsync(Cancellation))
        {
            using JsonDocument document = JsonDocument.Parse(item.Data);
            yield return (item.EventType, document.RootElement.Clone());
        }
    }

    /// <summary>Opens a WebSocket. The caller disposes it.</summary>
    public Task<ClientWebSocket> ConnectAsync(string path, params (string Name, string Value)[] headers) => ConnectAsync(path, [], headers);

    /// <summary>Opens a WebSocket with subprotocols. The caller disposes it.</summary>
    public async Task<ClientWebSocket> ConnectAsync(string path, string[] protocols, params (string Name, string Value)[] headers)
    {
        var socket = new ClientWebSocket();
        Array.ForEach(protocols, socket.Options.AddSubProtocol);
        foreach ((string name, string value) in headers)
        {
            socket.Options.SetRequestHeader(name, value);
        }

        await socket.ConnectAsync(new UriBuilder(new Uri(Address, path)) { Scheme = "ws" }.Uri, Cancellation);
        return socket;
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _app.StopAsync(Cancellation);
        await _app.DisposeAsync();
    }
}
