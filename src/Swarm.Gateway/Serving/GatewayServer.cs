// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;
using System.Net;
using System.Runtime.CompilerServices;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Client;
using Swarm.Core.Internal;
using Swarm.Gateway.Proxying;
using Swarm.Gateway.Publishing;
using Swarm.Rpc.Internal;
using Swarm.ServiceDiscovery;
using Yarp.ReverseProxy.Forwarder;
using Yarp.ReverseProxy.Transforms;

namespace Swarm.Gateway.Serving;

/// <summary>The gateway's web server. It starts listening before the node starts, and stops before the node does.</summary>
internal sealed partial class GatewayServer(
    SwarmGatewayOptions options,
    SwarmClient client,
    ISwarmEndpoints? endpoints,
    GatewayTraffic traffic,
    ISocketStore? sockets,
    GatewayStorage? storage,
    TimeProvider time,
    ILoggerFactory loggers,
    IMeterFactory? meters
) : IHostedLifecycleService, IAsyncDisposable
{
    // Each gateway adds its name to this header (RFC 8586). A task can copy the header when it calls another service, so some hops are normal.
    private const string LoopHeader = "CDN-Loop";
    private const string LoopName = "swarm-gateway";
    private const int MaxHops = 10;

    private static readonly TimeSpan LimitLogInterval = TimeSpan.FromMinutes(1);

    // Effectively infinite: a worker may wait a long time for its gateway label, and timing out with an empty service list would produce
    // 404s.
    private static readonly TimeSpan StartTimeout = TimeSpan.FromDays(30);

    private readonly GatewayCertificates _certificates = new(client.Invoker, time, loggers.CreateLogger<GatewayServer>());
    private readonly GatewayPorts _ports = new(sockets, loggers.CreateLogger<GatewayServer>());
    private readonly CancellationTokenSource _stopping = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _nodeStarted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ConditionalWeakTable<PublishedService, object> _reportedLoops = new();
    private readonly RequestRecorder _recorder = new(options.AccessLog, time, loggers, meters);
    private readonly ConnectionQuota _connections = new(options.EffectiveMaxConnections);

    // Requests need a separate quota, because one HTTP/2 client connection can fan out to 100 task connections.
    private readonly ConnectionQuota _requests = new(options.EffectiveMaxConnections);
    private long _limitLoggedAt;
    private Task _following = Task.CompletedTask;
    private Task _accepting = Task.CompletedTask;
    private Task _saving = Task.CompletedTask;
    private Task _routesLoaded = Task.CompletedTask;
    private WebApplication? _app;

    // Bind before the node starts, so that a port conflict neither leaves a new cluster behind nor interrupts a running node. The gateway
    // must also hold its ports before the node reserves published service ports.
    public Task StartingAsync(CancellationToken cancellationToken)
    {
        _ports.Open((options.HttpEndPoint, "--gateway-http"), (options.HttpsEndPoint, "--gateway-https"));
        _app = Build();
        _saving = PersistStateAsync(_app.Services.GetRequiredService<GatewayConfigProvider>(), _stop.Token);
        _accepting = AcceptWhenReadyAsync(_stopping.Token);

        // Ignore the token, so that stopping the host during startup isn't treated as an error.
        return _app.StartAsync(CancellationToken.None);
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        _following = _certificates.RunAsync(_stop.Token);
        _nodeStarted.TrySetResult();
        GatewayLog.GatewayStarted(loggers.CreateLogger<GatewayServer>(), options.HttpEndPoint.ToString(), options.HttpsEndPoint.ToString());
        return Task.CompletedTask;
    }

    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        await _stopping.CancelAsync();
        await _accepting;
        if (_app is { } app)
        {
            await WaitForRequestsAsync(cancellationToken);
            using var abort = new CancellationTokenSource();
            Task stopped = app.StopAsync(abort.Token);
            await stopped.WaitAsync(CloseTimeout, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            ReportAbortedRequests();
            await abort.CancelAsync();
            await stopped.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await DisposeAsync();
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _stop.CancelAsync();
        await Task.WhenAll(_following, _accepting, _saving);
        if (Interlocked.Exchange(ref _app, null) is { } app)
        {
            await app.DisposeAsync();
        }

        _ports.Dispose();
        _recorder.Dispose();
    }

    // Reject invalid Punycode early: it makes Request.Host throw, and YARP's transforms read that property.
    private static Task RejectInvalidRequestAsync(HttpContext context, RequestDelegate next)
    {
        try
        {
            _ = context.Request.Host.ToUriComponent();
        }
        catch (ArgumentException)
        {
            return RejectAsync(context, StatusCodes.Status400BadRequest);
        }

        // With an invalid port, .NET would send the task's address as a second Host header.
        HostString host = context.Request.Host;
        if (host.Value?.Length > host.Host.Length && host.Port is not (>= 0 and <= IPEndPoint.MaxPort))
        {
            return RejectAsync(context, StatusCodes.Status400BadRequest);
        }

        bool isTunnel =
            HttpMethods.IsConnect(context.Request.Method) && context.Features.Get<IHttpExtendedConnectFeature>()?.IsExtendedConnect != true;
        return isTunnel ? RejectAsync(context, StatusCodes.Status405MethodNotAllowed) : next(context);
    }

    private static Task RejectAsync(HttpContext context, int status)
    {
        context.Response.StatusCode = status;
        return Task.CompletedTask;
    }

    // Browsers don't report an event stream as open until its headers arrive, but YARP would hold them until the first event.
    private static async ValueTask FlushEventStreamHeadersAsync(ResponseTransformContext transform)
    {
        HttpContext context = transform.HttpContext;
        bool isStream =
            transform.ProxyResponse is { StatusCode: HttpStatusCode.OK, Content.Headers.ContentLength: null }
            && !HttpMethods.IsHead(context.Request.Method)
            && !HttpMethods.IsConnect(context.Request.Method);

        // Don't flush a gRPC trailers-only error, whose headers must also end the stream.
        if (isStream && !context.Response.Headers.ContainsKey("grpc-status"))
        {
            await context.Response.Body.FlushAsync(CancellationToken.None);
        }
    }

    private WebApplication Build()
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        IServiceCollection services = builder.Services;
        services
            .AddSingleton<IHostLifetime, NoLifetime>()
            .AddSingleton<ILoggerFactory>(new ProxyLoggerFactory(loggers))
            .AddSingleton(client)
            .AddSingleton(time);
        if (endpoints is not null)
        {
            services.AddSingleton(endpoints);
        }
        else
        {
            // Omit the logger, because service discovery's advice doesn't apply to a gateway. GatewayCertificates already reports problems
            // reaching the managers.
            services.AddSingleton<ISwarmEndpoints>(_ => new SwarmEndpoints(
                client,
                new SwarmEndpointsOptions { StartTimeout = StartTimeout },
                time
            ));
        }

        services
            .AddReverseProxy()
            .LoadFromSwarm()
            .AddTransforms(ClientHeaders.AddTo)
            .AddTransforms(static route =>
                route.AddRequestTransform(RequestTarget.ApplyAsync).AddResponseTransform(FlushEventStreamHeadersAsync)
            );
        services.AddSingleton<IForwarderHttpClientFactory>(s => new TaskClientFactory(s.GetRequiredService<BackendDialer>(), time));

        // YARP adds a service that writes unused keys to the home directory.
        services.RemoveAll<IHostedService>();
        builder
            .WebHost.UseKestrelCore()
            .ConfigureKestrel(kestrel =>
            {
                kestrel.AddServerHeader = false;
                SetLimits(kestrel.Limits);

                // Latin-1 maps each byte to one character, so headers in any encoding pass through unchanged.
                kestrel.RequestHeaderEncodingSelector = static _ => Encoding.Latin1;
                kestrel.ResponseHeaderEncodingSelector = static _ => Encoding.Latin1;
                kestrel.Listen(options.HttpEndPoint, listen =>
                {
                    listen.Use(_ports.Track).Use(LimitConnections);
                    listen.Protocols = HttpProtocols.Http1;
                });
                kestrel.Listen(options.HttpsEndPoint, listen =>
                {
                    listen.Use(_ports.Track).Use(LimitConnections);
                    listen.UseHttps(new TlsHandshakeCallbackOptions { OnConnection = SelectCertificateAsync });
                });
            });
        services.RemoveAll<IConnectionListenerFactory>().AddSingleton<IConnectionListenerFactory>(_ports);
        WebApplication app = builder.Build();
        GatewayConfigProvider routes = app.Services.GetRequiredService<GatewayConfigProvider>();
        routes.NotBefore = _nodeStarted.Task;
        routes.Applied += traffic.Notify;
        _routesLoaded = routes.Loaded;
        traffic.UseDialer(app.Services.GetRequiredService<BackendDialer>());
        ClientHeaders.UseTrustedProxies(app, options.ParseTrustedProxies());
        app.Use(TrackRequestAsync);
        app.Use(_recorder.InvokeAsync);
        app.Use(RejectInvalidRequestAsync);
        app.Use(ServeHttpAsync);
        app.UseRouting();
        app.MapReverseProxy(proxy =>
        {
            proxy.Use(LimitRequestsAsync);
            proxy.Use(ClientHeaders.RemoveForgedAsync);
            proxy.Use(StopLoopAsync);
            proxy.Use(RequireHttpsAsync);
            proxy.Use(traffic.InvokeAsync);
            proxy.UseSessionAffinity().UseLoadBalancing();
        });
        return app;
    }

    // Shutdown signals are handled by the node's host.
    private sealed class NoLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
