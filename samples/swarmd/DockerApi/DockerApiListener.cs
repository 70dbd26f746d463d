// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Swarm.EngineApi;

namespace Swarmd.DockerApi;

/// <summary>
/// Serves the Docker Engine API. It binds before the node starts, so that an address conflict does not leave a new cluster behind. Requests
/// wait for the node to start.
/// </summary>
internal sealed class DockerApiListener : WebListener, IAsyncDisposable
{
    // Matches how long Docker Engine waits when it cannot reach its cluster.
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(20);

    private readonly DockerApiSettings _settings;
    private readonly ILogger _logger;
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Creates the web server.</summary>
    /// <param name="settings">The listener settings.</param>
    /// <param name="loggers">The application's logger factory.</param>
    /// <param name="addServices">Registers the API services.</param>
    /// <param name="map">Maps the API endpoints.</param>
    public DockerApiListener(
        DockerApiSettings settings,
        ILoggerFactory loggers,
        Action<IServiceCollection> addServices,
        Action<WebApplication> map
    )
    {
        _settings = settings;
        _logger = loggers.CreateLogger<DockerApiListener>();
        App = Build(settings, loggers, addServices, _started.Task);
        map(App);
    }

    protected override WebApplication App { get; }

    public override async Task StartingAsync(CancellationToken cancellationToken)
    {
        string addresses = string.Join(", ", _settings.Addresses);
        await ListenAsync(App, $"the Docker API at {addresses}", "--docker-api", cancellationToken);
        _logger.LogInformation("Docker API listening on {Addresses}", addresses);
        if (_settings.Certificates is null && _settings.Addresses.OfType<IPEndPoint>().FirstOrDefault() is { } open)
        {
            _logger.LogWarning("anyone who can connect to {Address} can run any program as root", open);
        }
    }

    public override Task StartedAsync(CancellationToken cancellationToken)
    {
        _started.TrySetResult();
        return Task.CompletedTask;
    }

    public ValueTask DisposeAsync() => App.DisposeAsync();

    private static WebApplication Build(
        DockerApiSettings settings,
        ILoggerFactory loggers,
        Action<IServiceCollection> addServices,
        Task started
    )
    {
        WebApplicationBuilder builder = CreateBuilder();
        builder.Services.AddSingleton(loggers);
        builder.Services.AddRouting();
        builder.Services.Configure<DockerEngineApiOptions>(api =>
        {
            api.Engine = settings.Engine;
            api.SocketGroup = settings.Group;
        });
        addServices(builder.Services);
        builder
            .WebHost.UseKestrelCore()
            .UseKestrelHttpsConfiguration()
            .ConfigureKestrel(kestrel =>
            {
                foreach (EndPoint address in settings.Addresses)
                {
                    kestrel.Listen(address, listen =>
                        Secure(address is IPEndPoint ? listen.UseConnectionLimit() : listen, settings.Certificates)
                    );
                }
            });
        WebApplication app = builder.Build();
        app.Use(
            async (context, next) =>
            {
                try
                {
                    await started.WaitAsync(StartTimeout, context.RequestAborted);
                }
                catch (TimeoutException)
                {
                    // The node is still starting, but requests that don't need the cluster can succeed.
                }

                await next(context);
            }
        );
        return app;
    }

    private static void Secure(ListenOptions listen, ApiCertificates? certificates)
    {
        // The Docker CLI uses connection upgrades, which require HTTP/1.1.
        listen.Protocols = HttpProtocols.Http1;
        if (certificates is not null && listen.IPEndPoint is not null)
        {
            listen.UseHttps(certificates.Apply);
        }
    }
}
