// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Win32.SafeHandles;

namespace Swarm.Agent.Networking;

/// <summary>Handles a request from the engine.</summary>
/// <param name="method">The name of the method.</param>
/// <param name="aborted">Canceled when the engine closes the connection.</param>
/// <returns>The response, or null if the method is unknown.</returns>
internal delegate Task<PluginResponse?> PluginHandler(string method, PluginRequest request, CancellationToken aborted);

/// <summary>
/// Serves Docker's plugin protocol on a Unix socket: JSON over HTTP, with the method name in the path. The engine retries for about 15
/// seconds if nothing is listening.
/// </summary>
internal sealed class PluginServer : IAsyncDisposable
{
    private const string ContentType = "application/vnd.docker.plugins.v1.1+json";

    private readonly WebApplication _app;

    private PluginServer(WebApplication app) => _app = app;

    /// <summary>Starts the server, creating the socket directory and replacing any existing socket.</summary>
    /// <param name="socket">The socket path.</param>
    /// <param name="handler">The request handler, which may be called concurrently.</param>
    /// <param name="cancellationToken">Cancels startup.</param>
    /// <exception cref="IOException">The socket cannot be created.</exception>
    /// <exception cref="UnauthorizedAccessException">The user cannot create the socket.</exception>
    /// <exception cref="SocketException">The socket cannot be created.</exception>
    public static async Task<PluginServer> StartAsync(string socket, PluginHandler handler, CancellationToken cancellationToken)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(socket)!);

        // An empty builder reads no configuration from the environment or from files.
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        builder.Services.Configure<SocketTransportOptions>(static o => o.CreateBoundListenSocket = Bind);
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.ListenUnixSocket(socket));
        WebApplication app = builder.Build();
        app.Run(context => RespondAsync(context, handler));
        try
        {
            await app.StartAsync(cancellationToken);
            return new PluginServer(app);
        }
        catch
        {
            await app.DisposeAsync();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _app.StopAsync();
        await _app.DisposeAsync();
    }

    private static async Task RespondAsync(HttpContext context, PluginHandler handler)
    {
        PluginResponse? response;
        try
        {
            // Some requests have no body.
            PluginRequest? request = context.Request.ContentLength is > 0
                ? await JsonSerializer.DeserializeAsync(context.Request.Body, PluginJson.Default.PluginRequest, context.RequestAborted)
                : null;
            response = await handler(
                context.Request.Path.Value?.TrimStart('/') ?? "",
                request ?? new PluginRequest(),
                context.RequestAborted
            );
            context.Response.StatusCode = response is null ? StatusCodes.Status404NotFound : StatusCodes.Status200OK;
            if (response is { IsUnavailable: true })
            {
                // The engine would otherwise keep using this connection after the node has returned.
                context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
                context.Response.Headers.Connection = "close";
            }
        }
        catch (JsonException e)
        {
            context.Response.StatusCode = StatusCodes.Status400BadRequest;
            response = PluginResponse.Fail($"invalid request: {e.Message}");
        }

        byte[] body = JsonSerializer.SerializeToUtf8Bytes(
            response ?? PluginResponse.Fail("unknown method"),
            PluginJson.Default.PluginResponse
        );
        context.Response.ContentType = ContentType;
        context.Response.ContentLength = body.Length;
        await context.Response.Body.WriteAsync(body, context.RequestAborted);
    }

    // Restrict access to the owner before binding. On Linux, the socket file inherits the socket's permissions.
    private static Socket Bind(EndPoint endPoint)
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            using var handle = new SafeFileHandle(socket.Handle, ownsHandle: false);
            if (OperatingSystem.IsLinux())
            {
                File.SetUnixFileMode(handle, UnixFileMode.UserRead | UnixFileMode.UserWrite);
            }

            // Delete as late as possible, because a standby that is starting claims the path if it is free.
            File.Delete(endPoint.ToString()!);
            socket.Bind(endPoint);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    // The application handles signals, not this server.
    private sealed class NoLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
