// SPDX-License-Identifier: Apache-2.0
using System.Net.Http.Headers;
using System.Text;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Swarm.EngineApi.Http;
using Swarm.Hosting;

namespace Swarm.EngineApi.Tests.Support;

/// <summary>A node and its Engine API on a free local port.</summary>
internal sealed class EngineApp : IAsyncDisposable
{
    private readonly WebApplication _app;
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseCookies = false }) { Timeout = TestLimits.Hang };

    public EngineApp(EnginePlace place, SwarmNode node, Action<IServiceCollection>? configure, Action<RouteGroup<ClusterAccess>>? map)
    {
        Place = place;
        Node = node;
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders().AddSimpleConsole();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddSingleton(node);
        builder.Services.Configure<DockerEngineApiOptions>(static o =>
        {
            o.JoinTimeout = TestLimits.Hang;
            o.Engine = new Uri("unix:///nonexistent/docker.sock");
        });
        configure?.Invoke(builder.Services);
        builder.Services.AddDockerEngineApi();
        _app = builder.Build();
        IEndpointConventionBuilder api = _app.MapDockerEngineApi();
        _ = _app.Services.GetService<IOptions<AuthorizationOptions>>()?.Value.FallbackPolicy is { } policy
            ? api.RequireAuthorization(policy)
            : api.AllowAnonymous();
        map?.Invoke(new RouteGroup<ClusterAccess>(_app.MapGroup("").AllowAnonymous()));
    }

    public EnginePlace Place { get; }

    public SwarmNode Node { get; }

    /// <summary>Gets the API's address, for third-party clients.</summary>
    public Uri Address => new(_app.Urls.Single());

    public async Task StartAsync()
    {
        await Node.StartAsync(TestContext.Current.CancellationToken);
        await _app.StartAsync(TestContext.Current.CancellationToken);
    }

    public Task<EngineResponse> GetAsync(string path) => SendAsync(HttpMethod.Get, path);

    /// <summary>Gets an object with an extra header, which is also sent with all later requests.</summary>
    public Task<EngineResponse> GetAsync(string path, string header, string value)
    {
        _http.DefaultRequestHeaders.TryAddWithoutValidation(header, value);
        return GetAsync(path);
    }

    /// <summary>Opens a potentially endless response. The caller must dispose it.</summary>
    public Task<HttpResponseMessage> OpenAsync(string path) =>
        _http.GetAsync(new Uri(Address, path), HttpCompletionOption.ResponseHeadersRead, TestContext.Current.CancellationToken);

    public Task<EngineResponse> PostAsync(string path, string json, string contentType = "application/json") =>
        SendAsync(HttpMethod.Post, path, json, contentType);

    /// <summary>Sends a request.</summary>
    /// <param name="path">The path and query.</param>
    /// <param name="body">The body, or null for none.</param>
    /// <param name="contentType">The content type, or empty for none.</param>
    public async Task<EngineResponse> SendAsync(
        HttpMethod method,
        string path,
        string? body = null,
        string contentType = "application/json"
    )
    {
        using var request = new HttpRequestMessage(method, new Uri(Address, path));
        if (body is not null)
        {
            request.Content = new ByteArrayContent(Encoding.UTF8.GetBytes(body));
            if (contentType.Length > 0)
            {
                request.Content.Headers.TryAddWithoutValidation("Content-Type", contentType);
            }
        }

        using HttpResponseMessage response = await _http.SendAsync(request, TestContext.Current.CancellationToken);
        var headers = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (HttpHeaders group in (HttpHeaders[])[response.Headers, response.Content.Headers])
        {
            // The values exactly as the server sent them.
            foreach ((string name, HeaderStringValues value) in group.NonValidated)
            {
                headers[name] = value.ToString();
            }
        }

        return new EngineResponse(
            (int)response.StatusCode,
            await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken),
            headers
        );
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _app.DisposeAsync();
        await Node.DisposeAsync();
    }
}
