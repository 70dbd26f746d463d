// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Hosting;
using Swarm.Jobs.Internal;

namespace Swarm.Jobs.Tests;

/// <summary>Calls key owners through real web servers.</summary>
public sealed class KeyOwnerHttpTests : IDisposable
{
    private readonly TemporaryDirectory _temporary = new();
    private int _calls;

    public void Dispose() => _temporary.Dispose();

    [Fact]
    public async Task Jobs_ReachTheOwner_AlsoWhileItsKeysMove()
    {
        await using WebApplication first = await StartAsync("first", join: null);
        await using WebApplication second = await StartAsync("second", first.Services.GetRequiredService<SwarmNode>());
        IKeySet<Idle> keys = first.Services.GetRequiredService<IKeySet<Idle>>();
        using HttpClient http = first.Services.GetRequiredService<IHttpClientFactory>().CreateClient();
        string[] names = ["acme.com", "ACME.com", "evil.example/@x?y#z", "m\u00fcller \U0001F600"];

        // A new lease gets work only after its second renewal.
        var history = new Api.Ext.JobHistory.JobHistoryClient(first.Services.GetRequiredService<SwarmNode>().Client.Invoker);
        await Eventually.TrueAsync("both hosts accept work", async () =>
            (await history.ListHostsAsync(new())).Hosts.Count(static host => !host.Lease.IsStarting) == 2
        );
        await keys.SetAsync(names);

        string[] owners = await Task.WhenAll(names.Select(PostAsync));
        Assert.Equal(names.Select(key => keys.FindOwner(key)!.Hostname), owners);
        Assert.Contains("second", owners);

        using var misdirected = new HttpRequestMessage(HttpMethod.Post, $"{first.Urls.Single()}/owner");
        misdirected.Headers.Add(KeyAddress.Header, keys.GetUri(names[Array.IndexOf(owners, "second")]).UserInfo);
        using HttpResponseMessage rejected = await http.SendAsync(misdirected);
        Assert.Equal((HttpStatusCode.MisdirectedRequest, names.Length), (rejected.StatusCode, _calls));

        await second.StopAsync();
        Assert.All(await Task.WhenAll(names.Select(PostAsync)), static owner => Assert.Equal("first", owner));

        HttpRequestException missing = await Assert.ThrowsAsync<HttpRequestException>(() => PostAsync("unknown"));
        MessageAssert.Mentions(missing.Message, "key/tenant/unknown", "does not exist");
        await first.StopAsync();

        async Task<string> PostAsync(string key)
        {
            using var content = new StringContent(key);
            using HttpResponseMessage response = await http.PostAsync(keys.GetUri(key, "/owner"), content);
            return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
        }
    }

    [Fact]
    public async Task ConnectionBreaks_OnlyAGetIsRepeated()
    {
        await using WebApplication app = await StartAsync("first", join: null);
        IKeySet<Idle> keys = app.Services.GetRequiredService<IKeySet<Idle>>();
        using HttpClient http = app.Services.GetRequiredService<HttpClient>();
        using var content = new StringContent("order");
        await keys.AddAsync("acme");

        HttpRequestException broken = await Assert.ThrowsAsync<HttpRequestException>(() =>
            http.PostAsync(keys.GetUri("acme", "/breaks"), content)
        );
        Assert.Contains("key/tenant/acme was lost", broken.Message, StringComparison.Ordinal);
        Assert.Equal(1, _calls);

        await http.GetStringAsync(keys.GetUri("acme", "/breaks"));
        await app.StopAsync();
    }

    [Fact]
    public async Task OwnerClosesTheConnection_NoChangeIsSentTwice()
    {
        await using WebApplication app = await StartAsync("first", join: null);
        await using var owner = new DroppingServer();
        await using ServiceProvider services = new ServiceCollection()
            .AddHttpClient()
            .AddSwarmEndpoints()
            .AddSingleton<IKeyOwnerResolver>(new FixedOwner(new Uri($"http://127.0.0.1:{owner.Port}")))
            .BuildServiceProvider();

        foreach (string method in DroppingServer.Methods)
        {
            Uri uri = app.Services.GetRequiredService<IKeySet<Idle>>().GetUri("acme", $"/{method}");
            using var request = new HttpRequestMessage(new HttpMethod(method), uri);
            await Assert.ThrowsAsync<HttpRequestException>(() => services.GetRequiredService<HttpClient>().SendAsync(request));
        }

        Assert.Equal(DroppingServer.Methods, owner.Dropped);
        await app.StopAsync();
    }

    [Fact]
    public async Task NewConnectionIsResetAtOnce_APostIsRepeatedToo()
    {
        await using WebApplication app = await StartAsync("first", join: null);
        IKeySet<Idle> keys = app.Services.GetRequiredService<IKeySet<Idle>>();
        await keys.AddAsync("acme");
        using var owner = new ResetsFirstConnection();
        await using ServiceProvider services = new ServiceCollection()
            .ConfigureHttpClientDefaults(http => http.ConfigurePrimaryHttpMessageHandler(() => owner))
            .AddSwarmEndpoints()
            .AddSingleton(app.Services.GetRequiredService<IKeyOwnerResolver>())
            .BuildServiceProvider();

        using HttpResponseMessage response = await services.GetRequiredService<HttpClient>().PostAsync(keys.GetUri("acme"), null);

        Assert.Equal((HttpStatusCode.OK, 2), (response.StatusCode, owner.Connections));
        await app.StopAsync();
    }

    [Theory]
    [InlineData("GET", true)]
    [InlineData("POST", false)]
    [InlineData("POST", true)]
    public async Task OwnersMachineIsOff_TheRequestFollowsTheKey_UnlessItMayHaveBeenHandled(string method, bool wasSent)
    {
        await using WebApplication app = await StartAsync("first", join: null);
        IKeySet<Idle> keys = app.Services.GetRequiredService<IKeySet<Idle>>();
        await keys.AddAsync("acme");

        // The kernel accepts connections and data for a listener that never answers, as if a pooled connection had been open.
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        int port = ((IPEndPoint)silent.LocalEndpoint).Port;
        using var sockets = new SocketsHttpHandler();
        sockets.ConnectCallback = async (context, token) =>
        {
            if (context.DnsEndPoint.Port == port && !wasSent)
            {
                await new TaskCompletionSource().Task.WaitAsync(token);
            }

            var client = new TcpClient();
            await client.ConnectAsync(IPAddress.Loopback, context.DnsEndPoint.Port, token);
            return client.GetStream();
        };
        bool isLost = method == "POST" && wasSent;
        var owner = new MovingOwner(
            new Uri($"http://127.0.0.1:{port}"),
            new Uri(app.Urls.Single()),
            isLost ? TimeSpan.Zero : TestLimits.Hang
        )
        {
            MovesAfter = wasSent ? silent.AcceptSocketAsync() : Task.CompletedTask,
        };
        await using ServiceProvider services = new ServiceCollection()
            .ConfigureHttpClientDefaults(http => http.ConfigurePrimaryHttpMessageHandler(() => sockets))
            .AddSwarmEndpoints()
            .AddSingleton<IKeyOwnerResolver>(owner)
            .BuildServiceProvider();
        using var request = new HttpRequestMessage(new HttpMethod(method), keys.GetUri("acme", "/echo"));
        request.Content = method == "POST" ? new StringContent("order") : null;

        Task<HttpResponseMessage> sending = services.GetRequiredService<HttpClient>().SendAsync(request);

        if (isLost)
        {
            await Assert.ThrowsAsync<HttpRequestException>(() => sending);
            Assert.Equal(0, _calls);
        }
        else
        {
            using HttpResponseMessage response = await sending;
            Assert.Equal(method == "POST" ? "text/plain; charset=utf-8 5 order" : "  ", await response.Content.ReadAsStringAsync());
            Assert.Equal(1, _calls);
        }

        await app.StopAsync();
    }

    [Fact]
    public async Task OwnerRedirectsToAClosedPort_TheJobIsNotRepeated()
    {
        await using WebApplication app = await StartAsync("first", join: null);
        IKeySet<Idle> keys = app.Services.GetRequiredService<IKeySet<Idle>>();
        using HttpClient http = app.Services.GetRequiredService<HttpClient>();
        await keys.AddAsync("acme");

        await Assert.ThrowsAsync<HttpRequestException>(() => http.PostAsync(keys.GetUri("acme", "/redirects"), null));

        Assert.Equal(1, _calls);
        await app.StopAsync();
    }

    [Fact]
    public async Task OwnerHasNoWebServer_TheCallerGivesUpWithTheReason()
    {
        using var world = new ClaimWorld();
        world.Start(hosts: 1).Call(0, static c => c.Keys.AddAsync("acme"));
        world.RunFor(1);
        var host = new Caller(world.Leader.Program.Services);
        await using ServiceProvider services = new ServiceCollection()
            .AddHttpClient()
            .AddSwarmEndpoints()
            .AddSingleton<IKeyOwnerResolver>(new WithoutFailoverTime(host.Services.GetRequiredService<IKeyOwnerResolver>()))
            .BuildServiceProvider();

        HttpRequestException error = await Assert.ThrowsAsync<HttpRequestException>(() =>
            services.GetRequiredService<HttpClient>().GetStringAsync(host.Keys.GetUri("acme"))
        );

        Assert.Matches("^cannot reach the owner of key/tenant/acme: .* has not reported a web server", error.Message);
    }

    [Theory]
    [InlineData("https://*:443 http://[::]:8080 http://+:9090", 0, "8080 False")]
    [InlineData("http://unix:/run/app.sock https://localhost:5001", 0, "5001 True")]
    [InlineData("http://*:80 https://*:443", 443, "443 True")]
    [InlineData("http://*:80", 8080, "8080 False")]
    [InlineData("http://unix:/run/app.sock", 0, " ")]
    public void Port_IsSelectedFromTheAddresses(string addresses, int option, string expected)
    {
        // ASP.NET Core accepts a socket path only in the current platform's format.
        string socket = OperatingSystem.IsWindows() ? "/c:/app.sock" : "/run/app.sock";

        WebEndpoint? selected = LocalWebServer.Select(
            addresses.Replace("/run/app.sock", socket, StringComparison.Ordinal).Split(' '),
            option
        );

        Assert.Equal(expected, $"{selected?.Port} {selected?.IsHttps}");
    }

    private async Task<WebApplication> StartAsync(string name, SwarmNode? join)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder
            .Services.AddServiceDiscovery()
            .AddSwarmEndpoints()
            .ConfigureHttpClientDefaults(static http => http.AddServiceDiscovery().AddHttpMessageHandler(static () => new RetryPosition()));
        builder
            .Services.AddFixedIds()
            .Configure<LeaseOptions>(static leases => leases.Duration = ClaimLimits.MaxLeaseDuration)
            .AddSwarmNode(node =>
            {
                node.Hostname = name;
                node.StateDirectory = _temporary.At(name);
                node.Cluster.JoinAddress = join?.Manager!.ManagerStatuses.Members[0].Addr ?? "";
                node.Cluster.JoinToken = join is null ? "" : NodeWorld.TokensOf(join).Worker;
            })
            .AddKeyedWork<Idle>("tenant");
        WebApplication app = builder.Build();
        app.MapPost("/owner", async (HttpRequest request, IKeySet<Idle> keys) =>
        {
            Interlocked.Increment(ref _calls);
            using var body = new StreamReader(request.Body);
            return keys.FindLocal(await body.ReadToEndAsync()) is null ? "nobody" : name;
        });
        app.Map("/echo", async (HttpRequest request) =>
        {
            Interlocked.Increment(ref _calls);
            using var body = new StreamReader(request.Body);
            return $"{request.ContentType} {request.ContentLength} {await body.ReadToEndAsync()}";
        });
        app.Map("/redirects", () => Results.Redirect($"http://127.0.0.1:1/{Interlocked.Increment(ref _calls)}", preserveMethod: true));
        app.Map("/breaks", (HttpContext http) =>
        {
            // HttpClient itself retries some requests up to three times.
            if (Interlocked.Increment(ref _calls) <= 6)
            {
                http.Abort();
            }
        });
        await app.StartAsync();

        // The call waits until the host has a lease.
        await app.Services.GetRequiredService<IKeySet<Idle>>().ListAsync();
        return app;
    }

    // Stands in for a resilience handler. If it saw a host's address, its retries could not follow the key.
    private sealed class RetryPosition : DelegatingHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            Assert.Equal(request.Content is null && request.RequestUri!.AbsolutePath == "/owner", request.RequestUri!.IsLoopback);
            return base.SendAsync(request, cancellationToken);
        }
    }

    private sealed class ResetsFirstConnection : HttpMessageHandler
    {
        public int Connections { get; private set; }

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            ++Connections == 1
                ? throw new SocketException((int)SocketError.NotConnected)
                : Task.FromResult(new HttpResponseMessage(HttpStatusCode.OK));
    }

    private sealed class FixedOwner(Uri owner) : IKeyOwnerResolver
    {
        public TimeProvider Time => TimeProvider.System;

        public TimeSpan FailoverTime => TestLimits.Hang;

        public ValueTask<Uri> ResolveAsync(string claimId, CancellationToken cancellationToken) => ValueTask.FromResult(owner);
    }

    private sealed class MovingOwner(Uri first, Uri next, TimeSpan failoverTime) : IKeyOwnerResolver
    {
        private int _lookups;

        public required Task MovesAfter { get; init; }

        public TimeProvider Time => TimeProvider.System;

        public TimeSpan FailoverTime => failoverTime;

        public ValueTask<Uri> ResolveAsync(string claimId, CancellationToken cancellationToken) =>
            ValueTask.FromResult(++_lookups > 1 && MovesAfter.IsCompleted ? next : first);
    }

    private sealed class WithoutFailoverTime(IKeyOwnerResolver real) : IKeyOwnerResolver
    {
        public TimeProvider Time => real.Time;

        public TimeSpan FailoverTime => TimeSpan.Zero;

        public ValueTask<Uri> ResolveAsync(string claimId, CancellationToken cancellationToken) =>
            real.ResolveAsync(claimId, cancellationToken);
    }

    private sealed class Idle : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => new TaskCompletionSource().Task.WaitAsync(stoppingToken);
    }
}
