// SPDX-License-Identifier: Apache-2.0
using System.Threading.Channels;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Swarm.Adapters.Tests;

/// <summary>Two web applications that host a hub, in one cluster with TLS.</summary>
public sealed class ChatHosts : IAsyncLifetime, IDisposable
{
    private readonly TemporaryDirectory _temporary = new();
    private readonly string[] _peers = [$"127.0.0.1:{TestPorts.Take()}", $"127.0.0.1:{TestPorts.Take()}"];
    private WebApplication[] _apps = [];

    public async ValueTask InitializeAsync()
    {
        _apps = [Build(0), Build(1)];
        await Task.WhenAll(_apps.Select(static app => app.StartAsync()));
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_apps.Select(static app => app.StopAsync()));
        await Task.WhenAll(_apps.Select(static app => app.DisposeAsync().AsTask()));
    }

    public void Dispose() => _temporary.Dispose();

    internal IHubContext<ChatHub> Hub(int host) => _apps[host].Services.GetRequiredService<IHubContext<ChatHub>>();

    internal Uri GetSocketAddress(int host) => new UriBuilder($"{_apps[host].Urls.Single()}/chat") { Scheme = "ws" }.Uri;

    internal async Task<ChatClient> ConnectAsync(int host, string user = "", bool usesMessagePack = false)
    {
        IHubConnectionBuilder builder = new HubConnectionBuilder().WithUrl(
            $"{_apps[host].Urls.Single()}/chat?user={user}",
            HttpTransportType.WebSockets
        );
        var client = new ChatClient((usesMessagePack ? builder.AddMessagePackProtocol() : builder).Build());
        await client.Connection.StartAsync();
        await client.Connection.InvokeAsync(nameof(ChatHub.Ping));
        return client;
    }

    private WebApplication Build(int host)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddSingleton<IUserIdProvider, UserOfQuery>().AddSignalR().AddMessagePackProtocol().AddSwarmBackplane();
        builder.Services.AddSwarmNode(node =>
        {
            node.Peers = _peers;
            node.Secret = "0123456789abcdefghijklmnopqrstuvwxyz";
            node.Hostname = $"host-{host}";
            node.Addresses.Listen = _peers[host];
            node.StateDirectory = _temporary.At($"{host}");
        });
        WebApplication app = builder.Build();
        app.MapHub<ChatHub>("/chat");
        return app;
    }

    private sealed class UserOfQuery : IUserIdProvider
    {
        public string? GetUserId(HubConnectionContext connection) => connection.GetHttpContext()!.Request.Query["user"];
    }
}

internal sealed class ChatHub : Hub
{
    public string Ping() => Context.ConnectionId;
}

internal sealed class ChatClient : IAsyncDisposable
{
    private readonly Channel<string> _received = Channel.CreateUnbounded<string>();

    public ChatClient(HubConnection connection)
    {
        Connection = connection;
        connection.On<string>("say", text => _received.Writer.TryWrite(text));
    }

    public HubConnection Connection { get; }

    public string Id => Connection.ConnectionId!;

    /// <summary>Reads messages up to the next "end" message.</summary>
    public async Task<string> ReadAsync()
    {
        using var limit = new CancellationTokenSource(TestLimits.Hang);
        return string.Join(' ', await _received.Reader.ReadAllAsync(limit.Token).TakeWhile(static text => text != "end").ToListAsync());
    }

    public ValueTask DisposeAsync() => Connection.DisposeAsync();
}
