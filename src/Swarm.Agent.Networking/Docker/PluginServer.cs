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

/// <summary>Handles a request of the engine.</summary>
/// <param name="method">The name of the method.</param>
/// <param name="aborted">Cancelled when the engine closes the connection.</param>
/// <returns>The response. Null if the method does not exist.</returns>
internal delegate Task<PluginResponse?> PluginHandler(string method, PluginRequest request, CancellationToken aborted);

/// <summary>
/// Serves the plugin protocol of Docker Engines on a Unix socket: HTTP requests with the method in the path, and JSON. The engine repeats
/// requests for about 15 seconds if nobody listens.
/// </summary>
internal sealed class PluginServer : IAsyncDisposable
{
    private const string ContentType = "application/vnd.docker.plugins.v1.1+json";

    private readonly WebApplication _app;

    private PluginServer(WebApplication app) => _app = app;

    /// <summary>Starts the server. Creates the directory of the socket, and replaces an old socket.</summary>
    /// <param name="socket">The path of the socket.</param>
    /// <param name="handler">Handles the requests. Calls can overlap.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <exception cref="IOException">The socket cannot be created.</exception>
    /// <exception cref="UnauthorizedAccessException">The user cannot create the socket.</exception>
    /// <exception cref="SocketException">The socket cannot be created.</exception>
    public static async Task<PluginServer> StartAsync(string socket, PluginHandler handler, CancellationToken cancellationToken)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(socket)!);
        File.Delete(socket);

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
        }
        catch (JsonException e)
        {
            context.Response.StatusCode = StatusCodes.Status400BadRequest;
            response = PluginResponse.Fail($"the request is invalid: {e.Message}");
        }

        byte[] body = JsonSerializer.SerializeToUtf8Bytes(
            response ?? PluginResponse.Fail("the method does not exist"),
            PluginJson.Default.PluginResponse
        );
        context.Response.ContentType = ContentType;
        context.Response.ContentLength = body.Length;
        await context.Response.Body.WriteAsync(body, context.RequestAborted);
    }

    // Only the owner can connect. Linux creates the file with the permissions of the socket.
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
