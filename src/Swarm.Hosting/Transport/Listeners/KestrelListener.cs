// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Grpc.AspNetCore.Server;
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
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>
/// Creates a Kestrel server with one end point. The remote API and the control socket serve the same methods with different permissions.
/// Routes belong to a complete server, so each of them needs its own server.
/// </summary>
internal static class KestrelListener
{
    // The server reads this many bytes of a connection in advance. The default of 1 MiB is too much for callers without a certificate.
    private const int ReadBufferSize = 64 * 1024;

    // Further calls wait on the client.
    private const int MaxCallsPerConnection = 1000;

    public static WebApplication Build(
        RpcServerOptions options,
        IReadOnlyList<ServerServiceDefinition> services,
        EndPoint endPoint,
        Action<ListenOptions> secure,
        Func<EndPoint, Socket>? bind,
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
        if (bind is not null)
        {
            builder.Services.Configure<SocketTransportOptions>(o => o.CreateBoundListenSocket = bind);
        }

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

/// <summary>
/// Creates the loggers of Kestrel, ASP.NET Core and gRPC. They write Information messages with the level Debug. Otherwise the log of the
/// application would contain several lines for each call between the nodes. Errors of the start also get this level, because the exception
/// of <see cref="RpcServer.StartAsync(CancellationToken)"/> explains them better.
/// </summary>
internal sealed class ServerLoggerFactory(ILoggerFactory inner) : ILoggerFactory
{
    private const string StartCategory = "Microsoft.Extensions.Hosting.Internal.Host";

    // If any level of this category is enabled, ASP.NET Core keeps an activity and a log scope for each call. Its errors are about the start.
    private const string CallCategory = "Microsoft.AspNetCore.Hosting.Diagnostics";

    /// <summary>Wraps a logger, so that the errors of calls that their callers have ended get the level Debug.</summary>
    public static ILogger HideCancellations(ILogger logger) => new ServerLogger(logger, highest: LogLevel.Debug);

    public ILogger CreateLogger(string categoryName) =>
        new ServerLogger(
            inner.CreateLogger(categoryName),
            categoryName is StartCategory or CallCategory ? LogLevel.Critical : LogLevel.Information
        );

    public void AddProvider(ILoggerProvider provider) => inner.AddProvider(provider);

    public void Dispose()
    {
        // The inner factory belongs to the application.
    }

    /// <summary>Writes messages with the level Debug if their level is between Information and a highest level.</summary>
    private sealed class ServerLogger(ILogger inner, LogLevel highest) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => inner.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => inner.IsEnabled(Lowered(logLevel));

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        ) => inner.Log(IsCancellation(exception) ? LogLevel.Debug : Lowered(logLevel), eventId, state, exception, formatter);

        // The caller has ended its call or its connection. It receives the error itself. Kestrel has no type for the reset of one call.
        private static bool IsCancellation(Exception? error) =>
            error
                is OperationCanceledException
                    or ConnectionResetException
                    or IOException { InnerException: OperationCanceledException }
                    or IOException { Message: "The client reset the request stream." };

        private LogLevel Lowered(LogLevel level) => level >= LogLevel.Information && level <= highest ? LogLevel.Debug : level;
    }
}

/// <summary>
/// HTTP middleware that adds calls to the trace of their caller. It also starts a trace for each call of the control API. Heartbeats and
/// other regular calls of nodes have no trace, because nobody would read them.
/// </summary>
internal static class CallActivity
{
    private const string ControlApi = "/docker.swarmkit.v1.Control/";
    private static readonly ActivitySource Activities = new(SwarmTelemetry.RpcServer);

    public static Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        if (
            !Activities.HasListeners()
            || context.GetEndpoint()?.Metadata.GetMetadata<GrpcMethodMetadata>()?.Method.Type != MethodType.Unary
        )
        {
            return next(context);
        }

        string path = context.Request.Path.Value ?? "";
        ActivityContext caller = FindCaller(context.Request.Headers);
        return caller == default && !path.StartsWith(ControlApi, StringComparison.Ordinal)
            ? next(context)
            : TraceAsync(context, next, path, caller);
    }

    private static async Task TraceAsync(HttpContext context, RequestDelegate next, string path, ActivityContext caller)
    {
        if (Activity.Current?.Source.HasListeners() == false)
        {
            // ASP.NET Core creates activities for its logs. If nobody collects them, they must not be part of the trace.
            Activity.Current = null;
        }

        using Activity? activity = Activities.StartActivity("swarm.rpc.call", ActivityKind.Server, Activity.Current?.Context ?? caller);
        activity?.SetTag("rpc.method", path.TrimStart('/'));
        await next(context);
        if (GrpcStatusTag.FindStatus(context) is { } status and not 0)
        {
            activity?.SetStatus(ActivityStatusCode.Error, ((StatusCode)status).ToString());
        }
    }

    private static ActivityContext FindCaller(IHeaderDictionary headers) =>
        ActivityContext.TryParse(headers.TraceParent, headers.TraceState, isRemote: true, out ActivityContext context) ? context : default;
}
