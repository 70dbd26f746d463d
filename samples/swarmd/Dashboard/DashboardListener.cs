// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api;
using Swarm.Client;
using Swarm.Dashboard;
using Swarm.Hosting;
using Swarm.Manager;

namespace Swarmd.Dashboard;

/// <summary>
/// Serves the dashboard. It listens before the node starts, so that an address in use does not leave a new cluster. Until the node has
/// started, the page shows this as a problem.
/// </summary>
internal sealed class DashboardListener : WebListener, IAsyncDisposable
{
    private readonly DashboardSettings _settings;
    private readonly ILogger _logger;

    private DashboardListener(DashboardSettings settings, SwarmDashboardLinks links, SwarmClient client, ILoggerFactory loggers)
    {
        _settings = settings;
        _logger = loggers.CreateLogger<DashboardListener>();
        App = Build(settings, links, client, loggers);
    }

    /// <summary>Adds the dashboard, and the service that creates its links, to the services of a node.</summary>
    public static void Add(IServiceCollection services, DashboardSettings settings)
    {
        var links = new SwarmDashboardLinks(settings.Url);
        services.Configure<SwarmManagerOptions>(manager => manager.AddFeature(new LoginFeature(links)));

        // Its only warning is about the keys in memory.
        services.AddLogging(static log => log.AddFilter("Microsoft.AspNetCore.DataProtection", LogLevel.Error));
        services.AddHostedService(s => new DashboardListener(
            settings,
            links,
            s.GetRequiredService<SwarmNode>().Client,
            s.GetRequiredService<ILoggerFactory>()
        ));
    }

    protected override WebApplication App { get; }

    public override async Task StartingAsync(CancellationToken cancellationToken)
    {
        await ListenAsync(App, $"the dashboard at {_settings.Address}", "--dashboard IP:PORT", cancellationToken);
        _logger.LogInformation("the dashboard is at {Url}. To open it, run 'swarmctl dashboard login'", _settings.Url);
    }

    public async ValueTask DisposeAsync()
    {
        await App.DisposeAsync();
        foreach (X509Certificate2 certificate in _settings.Certificates ?? [])
        {
            certificate.Dispose();
        }
    }

    private static WebApplication Build(DashboardSettings settings, SwarmDashboardLinks links, SwarmClient client, ILoggerFactory loggers)
    {
        WebApplicationBuilder builder = CreateBuilder();
        builder.Services.AddSingleton(loggers);
        builder.Services.AddRouting();
        builder.Services.AddSingleton(client);
        builder.Services.AddSwarmDashboardLogin(links);

        // The keys of the sessions stay in memory. After a restart, users need a new link.
        builder.Services.AddDataProtection().UseEphemeralDataProtectionProvider();
        builder.Services.Configure<KeyManagementOptions>(static keys => keys.XmlRepository = new KeysInMemory());
        builder
            .WebHost.UseKestrelCore()
            .UseKestrelHttpsConfiguration()
            .ConfigureKestrel(kestrel =>
            {
                kestrel.Listen(settings.Address, listen =>
                {
                    listen.UseConnectionLimit();
                    if (settings.Certificates is { } certificates)
                    {
                        listen.UseHttps(https =>
                        {
                            https.ServerCertificate = certificates[0];
                            https.ServerCertificateChain = certificates;
                        });
                    }
                });
            });
        WebApplication app = builder.Build();
        app.UseAuthentication();
        app.UseAuthorization();
        app.MapSwarmDashboard("");
        return app;
    }

    private sealed class LoginFeature(SwarmDashboardLinks links) : ManagerFeature
    {
        public override string Name => "dashboard-login";

        public override IReadOnlyDictionary<string, AllowedCallers> Roles => SwarmDashboardLinks.Roles;

        // A link works only on the manager that created it.
        public override void Configure(FeatureContext context) => context.AddService(links.CreateService(), forwardToLeader: false);
    }
}
