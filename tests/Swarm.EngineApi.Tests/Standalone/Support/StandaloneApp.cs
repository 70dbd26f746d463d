// SPDX-License-Identifier: Apache-2.0
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Tests.Standalone.Support;

/// <summary>The API in front of several fake engines, on a free local port.</summary>
internal sealed class StandaloneApp : IAsyncDisposable
{
    private readonly WebApplication _app;
    private readonly HttpClient _http = new() { Timeout = TestLimits.Hang };

    private StandaloneApp(FakeEngine[] engines, Action<StandaloneSwarmOptions>? configure)
    {
        Engines = engines;
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddStandaloneSwarm(options =>
        {
            Array.ForEach(engines, engine => options.Engines.Add(engine.Address));
            options.ResponseTimeout = TestLimits.Hang;
            options.RetryDelay = TimeSpan.FromMilliseconds(50);
            configure?.Invoke(options);
        });
        _app = builder.Build();
        _app.MapStandaloneSwarm().AllowAnonymous();
    }

    public FakeEngine[] Engines { get; }

    public StandaloneCluster Cluster => _app.Services.GetRequiredService<StandaloneCluster>();

    public Uri Address => new(_app.Urls.Single());

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <summary>Starts engines named node-1, node-2 and so on, and the API in front of them.</summary>
    public static Task<StandaloneApp> StartAsync(int engines, Action<StandaloneSwarmOptions>? configure = null) =>
        StartAsync([.. Enumerable.Range(1, engines).Select(static i => new FakeEngine($"node-{i}"))], configure);

    public static async Task<StandaloneApp> StartAsync(FakeEngine[] engines, Action<StandaloneSwarmOptions>? configure = null)
    {
        await Task.WhenAll(engines.Select(static e => e.StartAsync()));
        var app = new StandaloneApp(engines, configure);
        await app._app.StartAsync(Cancel);
        return app;
    }

    /// <summary>Waits until the cluster sees an engine in the given state.</summary>
    public Task WaitAsync(FakeEngine engine, EngineState state) =>
        Cluster.GetMember(engine.Address.OriginalString).WaitAsync(s => s == state, Cancel).WaitAsync(TestLimits.Hang, Cancel);

    public Task<(int Status, string Body)> GetAsync(string path) => SendAsync(HttpMethod.Get, path);

    /// <summary>Gets a JSON value from a request that must succeed.</summary>
    public async Task<JsonNode> GetJsonAsync(string path)
    {
        (int status, string body) = await GetAsync(path);
        Assert.True(status == 200, $"{path}: {status} {body}");
        return JsonNode.Parse(body)!;
    }

    public Task<(int Status, string Body)> PostAsync(string path, string json = "{}") => SendAsync(HttpMethod.Post, path, json);

    public async Task<(int Status, string Body)> SendAsync(HttpMethod method, string path, string? json = null)
    {
        using var request = new HttpRequestMessage(method, new Uri(Address, path));
        request.Content = json is null ? null : new StringContent(json, Encoding.UTF8, "application/json");
        using HttpResponseMessage response = await _http.SendAsync(request, Cancel);
        return ((int)response.StatusCode, await response.Content.ReadAsStringAsync(Cancel));
    }

    /// <summary>Creates a container and returns its ID.</summary>
    public async Task<string> CreateAsync(string name, string body = """{"Image":"busybox"}""")
    {
        (int status, string response) = await PostAsync($"/v1.50/containers/create?name={name}", body);
        Assert.True(status == 201, $"{status} {response}");
        return JsonNode.Parse(response)!["Id"]!.GetValue<string>();
    }

    /// <summary>Opens the event stream.</summary>
    public async Task<StreamReader> OpenEventsAsync(string query = "") =>
        new(await _http.GetStreamAsync(new Uri(Address, "/events" + query), Cancel));

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _app.DisposeAsync();
        foreach (FakeEngine engine in Engines)
        {
            await engine.DisposeAsync();
        }
    }
}
