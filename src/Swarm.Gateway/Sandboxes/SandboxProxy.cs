// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Gateway.Serving;
using Swarm.Rpc.Internal;
using Yarp.ReverseProxy.Forwarder;

namespace Swarm.Gateway.Sandboxes;

/// <summary>Serves one <c>MapSandboxProxy</c> endpoint. Thread-safe.</summary>
internal sealed class SandboxProxy : IDisposable
{
    private const int MaxCachedSandboxes = 10_000;
    private const int MaxIdLength = 256;
    private const string ServiceWorkerHeader = "Service-Worker";
    private const string OpaqueOrigin = "sandbox allow-scripts allow-forms allow-modals allow-popups allow-downloads";
    private const string NotFoundMessage = "There is no such sandbox.";

    // The handler pools connections by host. With the task ID as the host, a new sandbox never inherits its predecessor's connections.
    private const string HostSuffix = ".sandbox.invalid";

    private static readonly TimeSpan MaxStartWait = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan MaxExplanationWait = TimeSpan.FromSeconds(2);

    // YARP's default timeout would disconnect a quiet terminal after 100 seconds.
    private static readonly ForwarderRequestConfig RequestConfig = new()
    {
        Version = HttpVersion.Version11,
        ActivityTimeout = TimeSpan.FromMinutes(30),
    };

    private readonly SandboxOperations _sandboxes;
    private readonly int _port;
    private readonly SandboxProxyOptions _options;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly CancellationToken _stopping;
    private readonly SandboxCache _cache;
    private readonly ServiceProvider _yarp;
    private readonly IHttpForwarder _forwarder;
    private readonly HttpMessageInvoker _http;

    public SandboxProxy(
        SwarmClient client,
        IServiceProvider services,
        Func<string, CancellationToken, Task<Sandbox>> getSandbox,
        int port,
        SandboxProxyOptions options
    )
    {
        ILoggerFactory loggers = services.GetRequiredService<ILoggerFactory>();
        _sandboxes = client.Sandboxes;
        _port = port;
        _options = options;
        _time = services.GetService<TimeProvider>() ?? TimeProvider.System;
        _logger = loggers.CreateLogger<SandboxProxy>();
        _stopping = services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        _cache = new SandboxCache(getSandbox, MaxCachedSandboxes, _time, _stopping);

        // YARP's forwarder is only available through DI. Use a private container so that the application doesn't have to register it.
        _yarp = new ServiceCollection().AddSingleton(loggers).AddLogging().AddHttpForwarder().BuildServiceProvider();
        _forwarder = _yarp.GetRequiredService<IHttpForwarder>();
        _http = new HttpMessageInvoker(
            new SendOnceHandler(
                new SocketsHttpHandler
                {
                    UseProxy = false,
                    UseCookies = false,
                    AllowAutoRedirect = false,
                    ActivityHeadersPropagator = null, // Baggage is the application's data.
                    MaxResponseDrainSize = 0,
                    ConnectTimeout = TimeSpan.FromMinutes(1),
                    PooledConnectionIdleTimeout = SandboxCache.RefreshInterval,
                    ConnectCallback = async (connection, token) =>
                        new TaskStream(
                            await client.Tasks.ConnectAsync(connection.DnsEndPoint.Host[..^HostSuffix.Length], port, token),
                            _time
                        ),
                }
            )
        );
    }

    public static bool IsTransient(SwarmException error) =>
        error.Code
            is SwarmErrorCode.Unavailable
                or SwarmErrorCode.NotLeader
                or SwarmErrorCode.OutcomeUnknown
                or SwarmErrorCode.DeadlineExceeded
                or SwarmErrorCode.ResourceExhausted;

    public async Task HandleAsync(HttpContext context, Func<HttpContext, string?> getId)
    {
        HttpRequest request = context.Request;
        var endpoint = (RouteEndpoint)context.GetEndpoint()!;
        string? refusal = await IsAuthorizedAsync(context, endpoint) ? GetRejectionReason(request) : "Access is denied.";
        if (refusal is not null)
        {
            await RespondAsync(context, StatusCodes.Status403Forbidden, refusal);
            return;
        }

        if (getId(context) is not { } id || !UntrustedText.IsPrintable(id, MaxIdLength))
        {
            await RespondAsync(context, StatusCodes.Status404NotFound, NotFoundMessage);
            return;
        }

        // Counting the pattern's segments accounts for route groups and parameters.
        string path = request.Path.Value ?? "";
        string matched = string.Join('/', path.Split('/').Take(endpoint.RoutePattern.PathSegments.Count));
        string prefix = request.PathBase.Add(new PathString(matched)).ToUriComponent();
        if (path == matched && HttpMethods.IsGet(request.Method) && !IsUpgrade(request))
        {
            // Relative links only resolve under the prefix if it has a trailing slash.
            context.Response.Redirect($"{prefix}/{request.QueryString}");
            return;
        }

        // Without a host name of its own, a page would share the application's origin, and could act as its visitor.
        if (endpoint.Metadata.GetMetadata<IHostMetadata>() is not { Hosts.Count: > 0 })
        {
            context.Response.Headers.Append("Content-Security-Policy", OpaqueOrigin);
        }

        try
        {
            var rest = new PathString(path[matched.Length..]);
            await ForwardAsync(context, id, new SandboxTransformer(id, prefix, rest, _port, _options, _logger));
        }
        catch (Exception e) when (e is SwarmException or TimeoutException or OperationCanceledException)
        {
            if (!context.RequestAborted.IsCancellationRequested)
            {
                (int status, string message) = Describe(e);
                LogLevel level = status >= StatusCodes.Status500InternalServerError ? LogLevel.Warning : LogLevel.Information;
                string reason = e is TimeoutException ? $"{e.Message} {await FindStatusAsync(id)}" : e.Message;
                GatewayLog.SandboxRequestFailed(_logger, level, id, status, reason);
                await RespondAsync(context, status, message);
            }
        }
    }

    public void Dispose()
    {
        _http.Dispose();
        _yarp.Dispose();
    }

    private static async Task<bool> IsAuthorizedAsync(HttpContext context, Endpoint endpoint)
    {
        if (endpoint.Metadata.GetMetadata<IAuthorizeData>() is not null || endpoint.Metadata.GetMetadata<IAllowAnonymous>() is not null)
        {
            return true;
        }

        // ASP.NET Core verifies that its authorization middleware ran for the metadata above, but not for a fallback policy.
        IServiceProvider services = context.RequestServices;
        if (services.GetService<IAuthorizationPolicyProvider>() is { } policies && await policies.GetFallbackPolicyAsync() is { } policy)
        {
            return (await services.GetRequiredService<IAuthorizationService>().AuthorizeAsync(context.User, context, policy)).Succeeded;
        }

        throw new InvalidOperationException(
            $"The sandbox proxy at '{endpoint.DisplayName}' has no authorization. Call RequireAuthorization() or AllowAnonymous() on it."
        );
    }

    private static bool IsUpgrade(HttpRequest request) => request.Headers.Upgrade.Count > 0 || HttpMethods.IsConnect(request.Method);

    private static bool IsGone(SwarmException error) => error.Reason is TaskChannel.TaskGoneReason or TaskChannel.TaskStoppedReason;

    // Exception messages can reveal node and image names, so they are only logged.
    private static (int Status, string Message) Describe(Exception error) =>
        error switch
        {
            SandboxStoppedException { Outcome: RunOutcome.FailedToStart } => (503, "The sandbox could not be started. Try again later."),
            SwarmException e when e is SandboxStoppedException || IsGone(e) => (410, "The sandbox has stopped."),
            SwarmException { Code: SwarmErrorCode.NotFound } => (404, NotFoundMessage),
            SwarmException e when !IsTransient(e) => (502, "Could not connect to the sandbox."),
            _ => (503, "The sandbox is starting or temporarily unreachable. Try again shortly."),
        };

    private static Task RespondAsync(HttpContext context, int status, string message)
    {
        HttpResponse response = context.Response;
        response.StatusCode = status;
        response.ContentType = "text/plain; charset=utf-8";
        response.ContentLength = null;

        // Browsers cache a 410 indefinitely, but the ID can be reused.
        response.Headers.CacheControl = "no-store";
        if (status == StatusCodes.Status503ServiceUnavailable)
        {
            response.Headers.RetryAfter = "2";
        }

        return response.WriteAsync(message, context.RequestAborted);
    }

    private async Task<string> FindStatusAsync(string id)
    {
        using var limit = new CancellationTokenSource(MaxExplanationWait, _time);
        try
        {
            return await _sandboxes.FindAsync(id, limit.Token) is { } sandbox ? $"It is {sandbox.State}: {sandbox.Message}" : "";
        }
        catch (Exception e) when (e is SwarmException or OperationCanceledException)
        {
            return "Its status is unavailable.";
        }
    }

    private string? GetRejectionReason(HttpRequest request)
    {
        // A service worker outlives its sandbox, and would intercept the traffic of the next one at the same URL.
        if (request.Headers.ContainsKey(ServiceWorkerHeader) && !_options.RequestHeaders.Contains(ServiceWorkerHeader))
        {
            return "Service workers are disabled. To allow them, add Service-Worker to SandboxProxyOptions.RequestHeaders.";
        }

        // Browsers attach the user's cookies to WebSockets and form posts from other origins, and CORS stops neither.
        string origin = request.Headers.Origin.ToString();
        bool isAllowed =
            origin.Length == 0
            || request.Headers["Sec-Fetch-Site"] == "same-origin"
            || origin.Equals($"{request.Scheme}://{request.Host}", StringComparison.OrdinalIgnoreCase)
            || origin.Equals($"https://{request.Host}", StringComparison.OrdinalIgnoreCase)
            || _options.AllowedOrigins.Contains(origin);
        if (!isAllowed && origin == "null")
        {
            return "This page is isolated from the application's origin. To let it send requests, serve the proxy from its own host name, "
                + "and call RequireHost on it.";
        }

        return isAllowed ? null : "Cross-origin requests are disabled. To allow an origin, add it to SandboxProxyOptions.AllowedOrigins.";
    }

    private async Task ForwardAsync(HttpContext context, string id, SandboxTransformer transformer)
    {
        // Ordinary requests drain during shutdown, but a WebSocket would only delay it.
        CancellationToken abort = IsUpgrade(context.Request) ? _stopping : CancellationToken.None;
        for (bool isRetry = false; ; isRetry = true)
        {
            Sandbox sandbox = await _cache.GetAsync(id).WaitAsync(MaxStartWait, _time, context.RequestAborted);
            using IDisposable use = sandbox.KeepAlive();
            string destination = $"http://{sandbox.TaskId}{HostSuffix}";
            ForwarderError error = await _forwarder.SendAsync(context, destination, _http, RequestConfig, transformer, abort);
            if (error == ForwarderError.None || context.Response.HasStarted)
            {
                return;
            }

            // An established connection throws IOException, so this shape means that connecting failed and the body is still unread.
            Exception? failure = context.Features.Get<IForwarderErrorFeature>()?.Exception;
            if (failure is not HttpRequestException || failure.InnerException is not SwarmException cause)
            {
                if (context.Response.StatusCode is StatusCodes.Status502BadGateway or < StatusCodes.Status400BadRequest)
                {
                    if (error == ForwarderError.UpgradeResponseDestination)
                    {
                        // YARP has already copied the sandbox's reason phrase and headers.
                        context.Response.Clear();
                    }

                    await RespondAsync(context, StatusCodes.Status502BadGateway, "The sandbox did not send a valid response.");
                }

                return;
            }

            if (isRetry || !IsGone(cause))
            {
                throw cause;
            }

            _cache.Forget(id, sandbox);
            context.Features.Set<IForwarderErrorFeature>(null);
            context.Response.StatusCode = StatusCodes.Status200OK;
        }
    }
}
