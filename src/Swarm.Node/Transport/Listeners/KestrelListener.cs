// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Net;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>
/// Builds a single-endpoint Kestrel server. The remote API and the control socket need separate servers because they expose the same
/// methods with different permissions, and routes are server-wide.
/// </summary>
internal static class KestrelListener
{
    // The per-connection read-ahead buffer. The 1 MiB default is too generous for anonymous callers.
    public const int ReadBufferSize = 64 * 1024;

    // The HTTP/2 default for a stream's flow control window.
    private const int LargeResponseSize = 64 * 1024;

    // Additional calls are queued by the client.
    private const int MaxCallsPerConnection = 1000;

    private static readonly ActivitySource Silent = CreateSilentSource();

    public static WebApplication Build(
        RpcServerOptions options,
        IReadOnlyList<ServerServiceDefinition> services,
        EndPoint endPoint,
        Action<ListenOptions> secure,
        Action<IServiceCollection> configureTransport,
        CallGate? gate,
        ILoggerFactory loggers
    )
    {
        // Use an empty builder, so that this server reads no configuration from the environment or from files.
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(
            new WebApplicationOptions
            {
                ApplicationName = typeof(KestrelListener).Assembly.GetName().Name,
                ContentRootPath = AppContext.BaseDirectory,
                EnvironmentName = Environments.Production,
            }
        );
        builder.Services.AddSingleton<ILoggerFactory>(new ServerLoggerFactory(loggers));
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();

        // Keep node-to-node calls out of the application's web request traces. CallActivity traces them separately.
        builder.Services.AddSingleton(Silent).AddSingleton(static _ => new DiagnosticListener(SwarmTelemetry.RpcServer));
        builder.Services.Configure<HostOptions>(o =>
            o.ShutdownTimeout = options.LetsCallsFinish ? Timeout.InfiniteTimeSpan : options.StopGracePeriod
        );
        builder.Services.AddGrpc(static grpc =>
        {
            grpc.MaxReceiveMessageSize = SwarmDefaults.MaxMessageSize;
            grpc.MaxSendMessageSize = RpcClientOptions.MaxReceiveSize;
            grpc.EnableDetailedErrors = false;
        });
        builder
            .WebHost.UseKestrelCore()
            .UseKestrelHttpsConfiguration()
            .ConfigureKestrel(kestrel =>
            {
                SetLimits(kestrel, options, hasAnonymousCallers: gate is not null);
                kestrel.Listen(endPoint, listen =>
                {
                    listen.Protocols = HttpProtocols.Http2;
                    secure(listen);
                });
            });
        builder.Services.Configure<SocketTransportOptions>(static o => o.MaxReadBufferSize = ReadBufferSize);
        configureTransport(builder.Services);

        WebApplication app = builder.Build();
        app.Use(GrpcStatusTag.InvokeAsync);
        app.Use(GrpcMetrics.InvokeAsync);
        if (gate is not null)
        {
            app.Use(gate.InvokeAsync);
        }

        // Runs after the gate so that unauthorized callers cannot start traces.
        app.Use(CallActivity.InvokeAsync);
        app.Use(FlushLargeResponseAsync);

        foreach (ServerServiceDefinition service in services)
        {
            app.MapGrpcService(service);
        }

        return app;
    }

    // Kestrel ends a request once its response is buffered. Flushing keeps the call, and so its place in the manager's queue, until the
    // client has read it. Otherwise the manager would spend its CPU and memory on responses that it can't deliver.
    private static async Task FlushLargeResponseAsync(HttpContext context, RequestDelegate next)
    {
        await next(context);
        if (context.Response.BodyWriter is { CanGetUnflushedBytes: true, UnflushedBytes: > LargeResponseSize } body)
        {
            await body.FlushAsync();
        }
    }

    // A disposed source has no listeners.
    private static ActivitySource CreateSilentSource()
    {
        var source = new ActivitySource(SwarmTelemetry.RpcServer);
        source.Dispose();
        return source;
    }

    private static void SetLimits(KestrelServerOptions kestrel, RpcServerOptions options, bool hasAnonymousCallers)
    {
        kestrel.AddServerHeader = false;

        // Clients may send the http scheme even over TLS. See GrpcConnector.
        kestrel.AllowAlternateSchemes = true;
        KestrelServerLimits limits = kestrel.Limits;

        // RpcServer separately caps handshaking and anonymous connections, so they cannot use up the nodes' share.
        limits.MaxConcurrentConnections =
            options.MaxConnections + (hasAnonymousCallers ? options.MaxHandshakes + options.AnonymousCallers.MaxConnections : 0);
        limits.Http2.MaxStreamsPerConnection = MaxCallsPerConnection;

        // Limits the unread data buffered per connection. Anonymous callers can fill the window, so reduce it from the 1 MiB default.
        limits.Http2.InitialConnectionWindowSize = 256 * 1024;
        limits.Http2.InitialStreamWindowSize = 192 * 1024;

        // The control socket's AuthorityRewriter depends on this table size.
        limits.Http2.HeaderTableSize = Swarm.Hosting.AuthorityRewriter.HeaderTableSize;

        // Streams can stay idle for days, message size is limited separately, and pings detect dead peers. CallGate tightens the limits for
        // anonymous callers and removes the minimum rate for nodes.
        limits.MaxRequestBodySize = null;
        limits.MinRequestBodyDataRate = hasAnonymousCallers
            ? new MinDataRate(options.AnonymousCallers.MinRequestRate, TimeSpan.FromSeconds(5))
            : null;
        limits.MinResponseDataRate = null;
        limits.Http2.KeepAlivePingDelay = TimeSpan.FromSeconds(30);

        // Pings are answered by the client process rather than its kernel, and the process may be busy or suspended.
        limits.Http2.KeepAlivePingTimeout = TimeSpan.FromSeconds(60);
    }

    // Leaves signal handling to the application.
    private sealed class NoLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
