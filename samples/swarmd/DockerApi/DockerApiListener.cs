// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Swarm.EngineApi;

namespace Swarmd.DockerApi;

/// <summary>
/// Serves Docker's Engine API. It listens before the node starts, so that an address in use does not leave a new cluster. Requests wait
/// until the node has started.
/// </summary>
internal sealed class DockerApiListener : WebListener, IAsyncDisposable
{
    // Docker's engine responds after the same time if it cannot connect to its cluster.
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(20);

    private readonly DockerApiSettings _settings;
    private readonly ILogger _logger;
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Creates the web server.</summary>
    /// <param name="settings">The addresses.</param>
    /// <param name="loggers">The log of this program.</param>
    /// <param name="addServices">Adds the services of the API.</param>
    /// <param name="map">Adds the endpoints of the API.</param>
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
        await ListenAsync(App, $"the docker command at {addresses}", "--docker-api", cancellationToken);
        _logger.LogInformation("the docker command can use this node at {Addresses}", addresses);
        if (_settings.Certificates is null && _settings.Addresses.OfType<IPEndPoint>().FirstOrDefault() is { } open)
        {
            _logger.LogWarning("everyone who can connect to {Address} can run any program as root", open);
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
                    // The node still starts. Requests that do not need the cluster work.
                }

                await next(context);
            }
        );
        return app;
    }

    private static void Secure(ListenOptions listen, ApiCertificates? certificates)
    {
        // The docker command upgrades connections, which needs HTTP/1.1.
        listen.Protocols = HttpProtocols.Http1;
        if (certificates is not null && listen.IPEndPoint is not null)
        {
            listen.UseHttps(certificates.Apply);
        }
    }
}
