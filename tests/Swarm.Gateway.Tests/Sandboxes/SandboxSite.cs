// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using System.Net.WebSockets;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Swarm.Client;
using Swarm.Core;
using Swarm.Testing;

namespace Swarm.Gateway.Tests.Sandboxes;

/// <summary>A cluster whose fake containers serve HTTP on port 80. They echo each request, and set the headers its query names.</summary>
public sealed class SandboxSite : IAsyncLifetime
{
    private readonly List<WebApplication> _apps = [];
    private TestCluster _cluster = null!;
    private Uri _backend = null!;

    public static ContainerSandboxBuilder Web => Sandbox.Image("web");

    public SwarmClient Client => _cluster.Client;

    /// <summary>Gets the server behind port 84.</summary>
    internal DroppingServer Dropping { get; } = new();

    public async ValueTask InitializeAsync()
    {
        _cluster = await TestCluster.StartAsync(new TestClusterOptions { Workers = 0, ConfigureNode = n => n.UseFakeImage("web", Serve) });
        _backend = await StartAsync(app => app.UseWebSockets().Run(EchoAsync));
    }

    public async Task<Uri> StartAsync(Action<WebApplication> map, Action<IServiceCollection>? configure = null)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddSingleton(Client);
        configure?.Invoke(builder.Services);
        WebApplication app = builder.Build();
        _apps.Add(app);
        map(app);
        await app.StartAsync();
        return new Uri(app.Urls.Single());
    }

    public async ValueTask DisposeAsync()
    {
        foreach (WebApplication app in Enumerable.Reverse(_apps))
        {
            await app.StopAsync();
            await app.DisposeAsync();
        }

        await _cluster.DisposeAsync();
        await Dropping.DisposeAsync();
    }

    private static async Task EchoAsync(HttpContext http)
    {
        if (http.WebSockets.IsWebSocketRequest)
        {
            using WebSocket socket = await http.WebSockets.AcceptWebSocketAsync();
            byte[] message = new byte[1];
            while ((await socket.ReceiveAsync(message, http.RequestAborted)).Count > 0)
            {
                await socket.SendAsync(message, WebSocketMessageType.Binary, endOfMessage: true, http.RequestAborted);
            }

            return;
        }

        foreach (string name in http.Request.Query.Keys)
        {
            http.Response.Headers[name] = http.Request.Query[name];
        }

        using var body = new StreamReader(http.Request.Body);
        string target = http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        string headers = string.Join('\n', http.Request.Headers.Select(static header => $"{header.Key}: {header.Value}"));
        await http.Response.WriteAsync($"{http.Connection.Id}\n{target}\n{headers}\n{await body.ReadToEndAsync()}");
        if (target == "/endless")
        {
            await new TaskCompletionSource().Task.WaitAsync(http.RequestAborted);
        }
    }

    private static async Task RespondWithQueryAsync(TaskConnection connection)
    {
        using var reader = new StreamReader(connection, leaveOpen: true);
        string head = Uri.UnescapeDataString((await reader.ReadLineAsync())!.Split(' ')[1]["/?".Length..]);
        await connection.WriteAsync(Encoding.UTF8.GetBytes($"HTTP/1.1 {head}\r\nConnection: close\r\n\r\n"));
    }

    private Task<int> Serve(FakeProcess process)
    {
        process.Listen(80, connection => RelayAsync(connection, _backend.Port));
        process.Listen(81, _ => Task.FromResult(process.RunOutOfMemory()));
        process.Listen(83, RespondWithQueryAsync);
        process.Listen(84, connection => RelayAsync(connection, Dropping.Port));
        return process.RunUntilKilledAsync();
    }

    private async Task RelayAsync(TaskConnection connection, int port)
    {
        using var tcp = new TcpClient { NoDelay = true };
        await tcp.ConnectAsync(_backend.Host, port);
        await Task.WhenAny(connection.CopyToAsync(tcp.GetStream()), tcp.GetStream().CopyToAsync(connection));
    }
}
