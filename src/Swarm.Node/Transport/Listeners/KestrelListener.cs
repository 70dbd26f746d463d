// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Net;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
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
/// Creates a Kestrel server with one end point. The remote API and the control socket serve the same methods with different permissions.
/// Routes belong to a complete server, so each of them needs its own server.
/// </summary>
internal static class KestrelListener
{
    // The server reads this many bytes of a connection in advance. The default of 1 MiB is too much for callers without a certificate.
    public const int ReadBufferSize = 64 * 1024;

    // Further calls wait on the client.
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

        // The calls of nodes are no web requests of the application, and must not appear in its traces. CallActivity traces them.
        builder.Services.AddSingleton(Silent).AddSingleton(static _ => new DiagnosticListener(SwarmTelemetry.RpcServer));
        builder.Services.Configure<HostOptions>(o => o.ShutdownTimeout = options.StopGracePeriod);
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

        // A caller without permission cannot start a trace.
        app.Use(CallActivity.InvokeAsync);

        foreach (ServerServiceDefinition service in services)
        {
            app.MapGrpcService(service);
        }

        return app;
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

        // Clients can use the scheme http although the connection uses TLS. See GrpcConnector.
        kestrel.AllowAlternateSchemes = true;
        KestrelServerLimits limits = kestrel.Limits;

        // RpcServer closes connections that are not yet or never authenticated before they can use up the share of the nodes.
        limits.MaxConcurrentConnections =
            options.MaxConnections + (hasAnonymousCallers ? options.MaxHandshakes + options.AnonymousCallers.MaxConnections : 0);
        limits.Http2.MaxStreamsPerConnection = MaxCallsPerConnection;

        // The server buffers this much for each connection before a method reads it. Callers without a certificate can use it up, and the
        // default is 1 MiB.
        limits.Http2.InitialConnectionWindowSize = 256 * 1024;
        limits.Http2.InitialStreamWindowSize = 192 * 1024;

        // The rewriter of the control socket depends on this table size.
        limits.Http2.HeaderTableSize = Swarm.Hosting.AuthorityRewriter.HeaderTableSize;

        // Streams can stay open for days without messages, and messages have their own size limit. Pings detect disconnected peers.
        // CallGate sets stricter limits for anonymous callers, and removes the minimum rate for nodes.
        limits.MaxRequestBodySize = null;
        limits.MinRequestBodyDataRate = hasAnonymousCallers
            ? new MinDataRate(options.AnonymousCallers.MinRequestRate, TimeSpan.FromSeconds(5))
            : null;
        limits.MinResponseDataRate = null;
        limits.Http2.KeepAlivePingDelay = TimeSpan.FromSeconds(30);

        // The program of the client responds to a ping, not its kernel. It can be busy or suspended for some time.
        limits.Http2.KeepAlivePingTimeout = TimeSpan.FromSeconds(60);
    }

    // The application handles signals, not this server.
    private sealed class NoLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
