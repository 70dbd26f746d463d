// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.ServiceDiscovery;
using Swarm.Core;
using Swarm.ServiceDiscovery.Tests.Support;

namespace Swarm.ServiceDiscovery.Tests;

/// <summary>Resolves names as HttpClient does, with Microsoft.Extensions.ServiceDiscovery.</summary>
public sealed class ServiceDiscoveryTests : IAsyncDisposable
{
    private readonly FixedEndpoints _cluster = new();
    private readonly List<string> _calls = [];
    private readonly ServiceProvider _services;

    public ServiceDiscoveryTests()
    {
        IConfiguration configuration = new ConfigurationBuilder()
            .AddInMemoryCollection([new("Services:configured:http:0", "http://192.0.2.99:1")])
            .Build();
        _services = new ServiceCollection()
            .AddSingleton(configuration)
            .AddSingleton<ISwarmEndpoints>(_cluster)
            .AddServiceDiscovery()
            .AddSwarmEndpoints()
            .ConfigureHttpClientDefaults(http => http.AddServiceDiscovery().ConfigurePrimaryHttpMessageHandler(() => new Tasks(_calls)))
            .BuildServiceProvider();
    }

    public async ValueTask DisposeAsync()
    {
        await _services.DisposeAsync();
        _cluster.Dispose();
    }

    [Theory]
    [InlineData("http://web", "web", null, "http", "192.0.2.1:8080")]
    [InlineData("http://web:9000", "web", "9000", "http", "192.0.2.1:8080")]
    [InlineData("http://_admin.web", "web", "admin", "http", "192.0.2.1:8080")]
    [InlineData("https+http://web", "web", null, "https,http", "http://192.0.2.1:8080/")]
    public async Task Resolve_NameOfAService_GivesItsTasks(string uri, string service, string? port, string schemes, string expected)
    {
        _cluster.Set(new SwarmEndpoint("t1", "192.0.2.1", 8080));

        Assert.Equal([expected], await ResolveAsync(uri));

        EndpointQuery query = Assert.Single(_cluster.Queries);
        Assert.Equal((service, port, schemes), (query.Service, query.Port, string.Join(',', query.Schemes)));
    }

    [Fact]
    public async Task Resolve_PortWithTls_SelectsHttps()
    {
        _cluster.Set(new SwarmEndpoint("t1", "192.0.2.1", 8443, IsHttps: true));

        Assert.Equal(["https://192.0.2.1:8443/"], await ResolveAsync("https+http://web"));
    }

    [Fact]
    public async Task Resolve_EndpointsChange_GivesTheNewOnes()
    {
        _cluster.Set(new SwarmEndpoint("t1", "192.0.2.1", 8080));
        Assert.Equal(["192.0.2.1:8080"], await ResolveAsync("http://web"));

        _cluster.Set(new SwarmEndpoint("t2", "192.0.2.2", 8080), new SwarmEndpoint("t3", "node-3", 0));

        Assert.Equal(["192.0.2.2:8080", "node-3"], await ResolveAsync("http://web"));
    }

    [Fact]
    public async Task Resolve_NoEndpoints_LeavesTheNameForDns() => Assert.Equal(["web:80"], await ResolveAsync("http://web"));

    [Theory]
    [InlineData("http://api.example")]
    [InlineData("http://localhost:5000")]
    [InlineData("http://192.0.2.5")]
    public async Task Resolve_OtherHost_DoesNotAskTheCluster(string uri)
    {
        Assert.Single(await ResolveAsync(uri));

        Assert.Empty(_cluster.Queries);
    }

    [Fact]
    public async Task Resolve_ConfiguredService_HasPriority()
    {
        _cluster.Set(new SwarmEndpoint("t1", "192.0.2.1", 8080));

        Assert.Equal(["http://192.0.2.99:1/"], await ResolveAsync("http://configured"));
    }

    [Theory]
    [InlineData("http://web/order", "refuses")]
    [InlineData("http://_admin.web/order", "refuses")]
    [InlineData("http://web/order", "resets-at-once")]
    public async Task Send_TasksRefuseTheConnection_GoesToTheNextTask(string uri, string failing)
    {
        _cluster.Set(new SwarmEndpoint("t1", failing, 1), new SwarmEndpoint("t2", failing, 2), new SwarmEndpoint("t3", "responds", 3));

        for (int call = 0; call < 3; call++)
        {
            using HttpResponseMessage response = await PostAsync(uri);
        }

        Assert.Equal(3, _calls.Count(static host => host == "responds"));
    }

    [Theory]
    [InlineData("http://web", "resets", 2, 1)]
    [InlineData("http://web", "redirects", 2, 1)]
    [InlineData("http://web", "refuses", 1, 1)]
    [InlineData("http://web", "refuses", 2, 16)]
    [InlineData("http://refuses.example", "refuses", 2, 1)]
    public async Task Send_NoTaskResponds_RepeatsOnlyWhatWasNotSent(string uri, string host, int tasks, int attempts)
    {
        _cluster.Set([.. Enumerable.Range(1, tasks).Select(port => new SwarmEndpoint($"t{port}", host, port))]);

        await Assert.ThrowsAsync<HttpRequestException>(() => PostAsync(uri));

        Assert.Equal(attempts, _calls.Count);
    }

    [Theory]
    [InlineData("POST", null, false)]
    [InlineData("POST", null, true)]
    [InlineData("POST", "{}", false)]
    [InlineData("POST", "{}", true)]
    [InlineData("PATCH", null, false)]
    [InlineData("DELETE", null, true)]
    [InlineData("PURGE", null, false)]
    public async Task Send_TaskCrashesOnTheRequest_NoOtherTaskGetsIt(string method, string? body, bool isPooled)
    {
        await using DroppingServer first = new(crashes: true);
        await using DroppingServer second = new(crashes: true);
        _cluster.Set(new SwarmEndpoint("t1", "127.0.0.1", first.Port), new SwarmEndpoint("t2", "127.0.0.1", second.Port));
        await using ServiceProvider services = Build(static http => http.UseSocketsHttpHandler(static (h, _) => h.UseProxy = false));
        HttpClient client = services.GetRequiredService<HttpClient>();
        for (int i = 0; isPooled && i < 2; i++)
        {
            await client.GetStringAsync("http://web", TestContext.Current.CancellationToken);
        }

        using var request = new HttpRequestMessage(new HttpMethod(method), "http://web/order");
        request.Content = body is null ? null : new StringContent(body);
        request.Headers.ExpectContinue = body is not null;
        await Assert.ThrowsAsync<HttpRequestException>(() => client.SendAsync(request, TestContext.Current.CancellationToken));

        Assert.Single(first.Dropped.Concat(second.Dropped));
    }

    [Fact]
    public async Task Send_RefusedAfterTheApplicationsOwnRetry_GoesToNoFurtherTask()
    {
        _cluster.Set(new SwarmEndpoint("t1", "refuses", 1), new SwarmEndpoint("t2", "refuses", 2));
        await using ServiceProvider services = Build(http =>
            http.AddHttpMessageHandler(static () => new SendsTwice()).ConfigurePrimaryHttpMessageHandler(() => new Tasks(_calls))
        );

        await Assert.ThrowsAsync<HttpRequestException>(() =>
            services.GetRequiredService<HttpClient>().PostAsync("http://web", null, TestContext.Current.CancellationToken)
        );

        Assert.Equal(["responds", "refuses"], _calls);
    }

    [Fact]
    public async Task Send_OtherHost_IsNotChanged()
    {
        using var request = new HttpRequestMessage(HttpMethod.Put, "http://storage.example");
        request.Headers.ExpectContinue = true;

        await Assert.ThrowsAsync<HttpRequestException>(() =>
            _services.GetRequiredService<HttpClient>().SendAsync(request, TestContext.Current.CancellationToken)
        );

        Assert.Null(request.Content);
        Assert.True(request.Headers.ExpectContinue);
    }

    [Fact]
    public void AddSwarmEndpoints_WithoutAConnection_SaysWhatToDo()
    {
        using ServiceProvider services = new ServiceCollection().AddSwarmEndpoints().BuildServiceProvider();

        SwarmException error = Assert.Throws<SwarmException>(() => services.GetRequiredService<ISwarmEndpoints>());

        Assert.Equal(SwarmErrorCode.InvalidArgument, error.Code);
        Assert.Contains("ClientFile", error.Message, StringComparison.Ordinal);
    }

    private async Task<string[]> ResolveAsync(string uri)
    {
        ServiceEndpointSource found = await _services
            .GetRequiredService<ServiceEndpointResolver>()
            .GetEndpointsAsync(uri, TestContext.Current.CancellationToken);
        return [.. found.Endpoints.Select(static e => e.ToString()!)];
    }

    private Task<HttpResponseMessage> PostAsync(string uri) =>
        _services.GetRequiredService<HttpClient>().PostAsync(new Uri(uri), null, TestContext.Current.CancellationToken);

    private ServiceProvider Build(Action<IHttpClientBuilder> configure) =>
        new ServiceCollection()
            .AddSingleton(_services.GetRequiredService<IConfiguration>())
            .AddSingleton<ISwarmEndpoints>(_cluster)
            .AddServiceDiscovery()
            .AddSwarmEndpoints()
            .ConfigureHttpClientDefaults(http => configure(http.AddServiceDiscovery()))
            .BuildServiceProvider();

    // Like a resilience handler that retries after an error status.
    private sealed class SendsTwice : DelegatingHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            Uri? target = request.RequestUri;
            request.RequestUri = new Uri("http://responds");
            (await base.SendAsync(request, cancellationToken)).Dispose();
            request.RequestUri = target;
            return await base.SendAsync(request, cancellationToken);
        }
    }

    // The host name determines the response.
    private sealed class Tasks(List<string> calls) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            string host = request.RequestUri!.Host;
            calls.Add(host);
            request.RequestUri = host == "redirects" ? new Uri("http://elsewhere.example") : request.RequestUri;
            return host switch
            {
                "responds" => Task.FromResult(new HttpResponseMessage(HttpStatusCode.OK)),
                "resets-at-once" => throw new SocketException((int)SocketError.NotConnected),
                "resets" => throw new HttpRequestException(
                    HttpRequestError.Unknown,
                    host,
                    new SocketException((int)SocketError.ConnectionReset)
                ),
                _ => throw new HttpRequestException(
                    HttpRequestError.ConnectionError,
                    host,
                    new SocketException((int)SocketError.ConnectionRefused)
                ),
            };
        }
    }
}
