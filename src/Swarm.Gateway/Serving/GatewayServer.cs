// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Security.Authentication;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Gateway.Proxying;
using Swarm.Gateway.Publishing;
using Swarm.Rpc.Internal;
using Swarm.ServiceDiscovery;
using Yarp.ReverseProxy.Forwarder;
using Yarp.ReverseProxy.Transforms;

namespace Swarm.Gateway.Serving;

/// <summary>The web server of a gateway. It listens before the node starts, and stops before the node.</summary>
internal sealed class GatewayServer(
    SwarmGatewayOptions options,
    SwarmClient client,
    ISwarmEndpoints? endpoints,
    GatewayTraffic traffic,
    TimeProvider time,
    ILoggerFactory loggers,
    IMeterFactory? meters
) : IHostedLifecycleService, IAsyncDisposable
{
    private const string ChallengePath = "/.well-known/acme-challenge/";

    // Each gateway adds its name to this header (RFC 8586). A task can copy the header when it calls another service, so some hops are normal.
    private const string LoopHeader = "CDN-Loop";
    private const string LoopName = "swarm-gateway";
    private const int MaxHops = 10;

    private const int MaxHeaders = 500;

    private static readonly TimeSpan LimitLogInterval = TimeSpan.FromMinutes(1);

    // A worker can wait long for its label. An empty list of services would cause the status 404.
    private static readonly TimeSpan StartTimeout = TimeSpan.FromDays(30);
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);

    private readonly GatewayCertificates _certificates = new(client.Invoker, time, loggers.CreateLogger<GatewayServer>());
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _nodeStarted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ConditionalWeakTable<PublishedService, object> _reportedLoops = new();
    private readonly RequestRecorder _recorder = new(options.AccessLog, time, loggers, meters);
    private readonly ConnectionQuota _connections = new(options.PossibleConnections);

    // With HTTP/2, one connection of a client can need 100 connections to tasks.
    private readonly ConnectionQuota _requests = new(options.PossibleConnections);
    private long _limitLoggedAt;
    private Task _following = Task.CompletedTask;
    private Task _routesLoaded = Task.CompletedTask;
    private WebApplication? _app;

    // An address in use must not leave a new cluster, or interrupt a node that has started.
    // The gateway must also have its ports before the node reserves the published ports of services.
    public Task StartingAsync(CancellationToken cancellationToken)
    {
        RequireFreePorts();
        _app = Build();

        // If the host stops during its start, this is no error.
        return _app.StartAsync(CancellationToken.None);
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        _following = _certificates.RunAsync(_stop.Token);
        _nodeStarted.TrySetResult();
        GatewayLog.GatewayStarted(loggers.CreateLogger<GatewayServer>(), options.Http.ToString(), options.Https.ToString());
        return Task.CompletedTask;
    }

    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(StopTimeout);
        if (_app is { } app)
        {
            await app.StopAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await DisposeAsync();
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _following;
        if (Interlocked.Exchange(ref _app, null) is { } app)
        {
            await app.DisposeAsync();
        }

        _recorder.Dispose();
    }

    private static TcpListener Reserve(IPEndPoint address, string option)
    {
        TcpListener listener = address.Address.Equals(IPAddress.IPv6Any) ? TcpListener.Create(address.Port) : new TcpListener(address);
        try
        {
            listener.Start();
            return listener;
        }
        catch (SocketException e)
        {
            listener.Dispose();
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the gateway cannot listen at {address}: {e.Message}. "
                    + (e.SocketErrorCode == SocketError.AccessDenied ? "Run as root" : "Stop the program that uses the port")
                    + $", or set another address with {option} IP:PORT (in C#: SwarmGatewayOptions)",
                e
            );
        }
    }

    // Request.Host throws for wrong Punycode. The transforms of YARP read it, too.
    private static Task RejectWrongRequestAsync(HttpContext context, RequestDelegate next)
    {
        try
        {
            _ = context.Request.Host.ToUriComponent();
        }
        catch (ArgumentException)
        {
            return RejectAsync(context, StatusCodes.Status400BadRequest);
        }

        // With such a port, .NET would send the address of the task as a second header Host.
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

    // Browsers report a stream of events as open only after its headers. YARP would send them with the first event.
    private static async ValueTask SendHeadersOfStreamAsync(ResponseTransformContext transform)
    {
        HttpContext context = transform.HttpContext;
        bool isStream =
            transform.ProxyResponse is { StatusCode: HttpStatusCode.OK, Content.Headers.ContentLength: null }
            && !HttpMethods.IsHead(context.Request.Method)
            && !HttpMethods.IsConnect(context.Request.Method);

        // An error of gRPC has only headers, and they must end the stream.
        if (isStream && !context.Response.Headers.ContainsKey("grpc-status"))
        {
            await context.Response.Body.FlushAsync(CancellationToken.None);
        }
    }

    private static int CountHops(HttpRequest request) =>
        request.Headers[LoopHeader].ToString().Split(',', StringSplitOptions.TrimEntries).Count(static hop => hop == LoopName);

    // A task that copies the headers into a request for another service uses another host name.
    private static bool HasReturned(HttpRequest request) =>
        CountHops(request) > 0
        && string.Equals(
            request.Headers["X-Forwarded-Host"].ToString(),
            request.Headers.Host.ToString(),
            StringComparison.OrdinalIgnoreCase
        );

    private static void Listen(KestrelServerOptions kestrel, IPEndPoint address, Action<ListenOptions> configure)
    {
        if (address.Address.Equals(IPAddress.IPv6Any))
        {
            kestrel.ListenAnyIP(address.Port, configure); // This also works without IPv6.
        }
        else
        {
            kestrel.Listen(address, configure);
        }
    }

    // The errors of Kestrel do not say what to do.
    private void RequireFreePorts()
    {
        using TcpListener first = Reserve(options.Http, "--gateway-http");
        using TcpListener second = Reserve(options.Https, "--gateway-https");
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
            // The advice in the log of service discovery is wrong for a gateway. The certificates report problems with the managers.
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
                route.AddRequestTransform(RequestTarget.ApplyAsync).AddResponseTransform(SendHeadersOfStreamAsync)
            );
        services.AddSingleton<IForwarderHttpClientFactory>(new TaskClientFactory(time));

        // Connections have the options of the socket that has accepted them.
        services.Configure<SocketTransportOptions>(static sockets =>
            sockets.CreateBoundListenSocket = static address =>
            {
                Socket socket = SocketTransportOptions.CreateDefaultBoundListenSocket(address);
                TaskClientFactory.UseKeepAlive(socket);
                return socket;
            }
        );

        // YARP adds a service that writes unused keys to the home directory.
        services.RemoveAll<IHostedService>();
        builder
            .WebHost.UseKestrelCore()
            .ConfigureKestrel(kestrel =>
            {
                kestrel.AddServerHeader = false;
                SetLimits(kestrel.Limits);

                // Latin-1 has one character for each byte. So headers in any encoding pass unchanged.
                kestrel.RequestHeaderEncodingSelector = static _ => Encoding.Latin1;
                kestrel.ResponseHeaderEncodingSelector = static _ => Encoding.Latin1;
                Listen(kestrel, options.Http, listen =>
                {
                    listen.Use(LimitConnections);
                    listen.Protocols = HttpProtocols.Http1;
                });
                Listen(kestrel, options.Https, listen =>
                {
                    listen.Use(LimitConnections);
                    listen.UseHttps(new TlsHandshakeCallbackOptions { OnConnection = SelectCertificateAsync });
                });
            });
        WebApplication app = builder.Build();
        GatewayConfigProvider routes = app.Services.GetRequiredService<GatewayConfigProvider>();
        routes.NotBefore = _nodeStarted.Task;
        routes.Applied += traffic.Notify;
        _routesLoaded = routes.Loaded;
        ClientHeaders.UseTrustedProxies(app, options.TrustedProxies);
        app.Use(_recorder.InvokeAsync);
        app.Use(RejectWrongRequestAsync);
        app.Use(ServeHttpAsync);
        app.UseRouting();
        app.MapReverseProxy(proxy =>
        {
            proxy.Use(LimitRequestsAsync);
            proxy.Use(ClientHeaders.RemoveForgedAsync);
            proxy.Use(StopLoopAsync);
            proxy.Use(traffic.InvokeAsync);
            proxy.UseSessionAffinity().UseLoadBalancing().UsePassiveHealthChecks();
        });
        return app;
    }

    // docs/https.md compares these values with Caddy and Traefik.
    private void SetLimits(KestrelServerLimits limits)
    {
        limits.KeepAliveTimeout = options.IdleTimeout;
        limits.MaxRequestLineSize = options.MaxHeaderSize;
        limits.MaxRequestHeadersTotalSize = options.MaxHeaderSize;
        limits.Http2.MaxRequestHeaderFieldSize = options.MaxHeaderSize;
        limits.MaxRequestHeaderCount = MaxHeaders;
        limits.MaxRequestBodySize = null;

        // Streams can pause in both directions. A client that keeps many slow requests open loses its own oldest ones.
        limits.MinRequestBodyDataRate = null;
        limits.MinResponseDataRate = null;
    }

    private ConnectionDelegate LimitConnections(ConnectionDelegate next) =>
        async connection =>
        {
            EndPoint? peer = connection.RemoteEndPoint;
            using IDisposable place = _connections.Enter(peer, () => OnLimitReached(peer, connection.Abort));
            await next(connection);
        };

    private async Task LimitRequestsAsync(HttpContext context, RequestDelegate next)
    {
        // Kestrel reuses the context for the next request. So it must not be aborted after this method has returned.
        using var excess = new CancellationTokenSource();
        await using CancellationTokenRegistration abort = excess.Token.Register(context.Abort);
        var client = new IPEndPoint(ClientHeaders.GetAddress(context) ?? IPAddress.Any, 0);
        using IDisposable place = _requests.Enter(client, () => OnLimitReached(client, excess.Cancel));
        await next(context);
    }

    private void OnLimitReached(EndPoint? peer, Action end)
    {
        long last = Volatile.Read(ref _limitLoggedAt);
        if (
            (last == 0 || time.GetElapsedTime(last) >= LimitLogInterval)
            && Interlocked.CompareExchange(ref _limitLoggedAt, time.GetTimestamp(), last) == last
        )
        {
            GatewayLog.LimitReached(loggers.CreateLogger<GatewayServer>(), options.PossibleConnections, $"{(peer as IPEndPoint)?.Address}");
        }

        try
        {
            end();
        }
        catch (ObjectDisposedException)
        {
            // It has just ended by itself.
        }
    }

    private ValueTask<SslServerAuthenticationOptions> SelectCertificateAsync(TlsHandshakeCallbackContext context) =>
        ValueTask.FromResult(
            new SslServerAuthenticationOptions
            {
                ServerCertificateContext = _certificates.Find(context.ClientHelloInfo.ServerName ?? "")?.Certificate
                    ?? throw new AuthenticationException("the host name has no certificate"),
            }
        );

    private async Task ServeHttpAsync(HttpContext context, RequestDelegate next)
    {
        // Until the certificates are known, the gateway cannot know which requests need HTTPS.
        bool isLoaded = _certificates.Loaded.IsCompleted;
        RequestDelegate forward = _routesLoaded.IsCompleted ? next : GatewayTraffic.WritePageAsync;
        HttpRequest request = context.Request;
        ServedHost? host = _certificates.Find(request.Host.Host);
        if (!isLoaded)
        {
            await GatewayTraffic.WritePageAsync(context);
        }
        else if (
            context.Features.Get<ITlsConnectionFeature>() is null
            && host is null or { Source: HostStatus.Types.Source.Automatic }
            && FindChallengeResponse(request.Path.Value ?? "") is { } response
        )
        {
            context.Response.ContentType = "application/octet-stream";
            await context.Response.WriteAsync(response);
        }
        else if (request.IsHttps)
        {
            await forward(context);
        }
        else if (host?.Certificate is not null && HasReturned(request))
        {
            // A redirect would make the client repeat its request forever. Clients can forge the headers, so no task may get this request.
            context.Items[LoopName] = true;
            await forward(context);
        }
        else if (host?.Certificate is not null)
        {
            // A client that uses the default port can be behind a router that translates both ports.
            HostString target =
                request.Host.Port is null or 80 || options.Https.Port == 443
                    ? new(request.Host.Host)
                    : new(request.Host.Host, options.Https.Port);
            context.Response.Redirect(
                $"https://{target.ToUriComponent()}{RequestTarget.Get(context, request.Path)}",
                permanent: true,
                preserveMethod: true
            );
        }
        else
        {
            await forward(context);
        }
    }

    private Task StopLoopAsync(HttpContext context, RequestDelegate next)
    {
        string hops = context.Request.Headers[LoopHeader].ToString();
        if (CountHops(context.Request) < MaxHops && !context.Items.ContainsKey(LoopName))
        {
            context.Request.Headers[LoopHeader] = hops.Length == 0 ? LoopName : $"{hops}, {LoopName}";
            return next(context);
        }

        PublishedService service = context.GetEndpoint()!.Metadata.GetRequiredMetadata<PublishedService>();
        if (_reportedLoops.TryAdd(service, LoopName))
        {
            GatewayLog.RequestLoops(loggers.CreateLogger<GatewayServer>(), service.Name);
        }

        context.Response.StatusCode = StatusCodes.Status508LoopDetected;
        return Task.CompletedTask;
    }

    // The response is valid only for the account of the cluster. So the gateway can respond to each token (RFC 8555, section 8.3).
    private string? FindChallengeResponse(string path) =>
        path.StartsWith(ChallengePath, StringComparison.Ordinal)
        && _certificates.Thumbprint is { Length: > 0 } thumbprint
        && path[ChallengePath.Length..] is { Length: > 0 } token
        && token.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_')
            ? $"{token}.{thumbprint}"
            : null;

    // The host of the node handles the signals.
    private sealed class NoLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
