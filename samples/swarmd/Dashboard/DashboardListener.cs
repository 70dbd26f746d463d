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
/// Serves the dashboard. It binds before the node starts, so that a port conflict does not leave a new cluster behind. The dashboard
/// reports a problem until the node is up.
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

    /// <summary>Registers the dashboard and its login link service.</summary>
    public static void Add(IServiceCollection services, DashboardSettings settings)
    {
        var links = new SwarmDashboardLinks(settings.Url);
        services.Configure<SwarmManagerOptions>(manager => manager.AddFeature(new LoginFeature(links)));

        // Suppress the Data Protection warning about in-memory keys.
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
        _logger.LogInformation("dashboard listening on {Url}. To open it, run 'swarmctl dashboard login'", _settings.Url);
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

        // Session keys are kept in memory, so users need a new login link after a restart.
        builder.Services.AddDataProtection().UseEphemeralDataProtectionProvider();
        builder.Services.Configure<KeyManagementOptions>(static keys => keys.XmlRepository = new InMemoryKeyRepository());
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

        public override void Configure(FeatureBuilder builder)
        {
            foreach ((string method, MethodPolicy policy) in MethodPolicy.DashboardLinks)
            {
                builder.AddMethod(method, policy);
            }

            // A link works only on the manager that created it.
            builder.OnStarting = context => context.AddService(links.CreateService(), forwardToLeader: false);
        }
    }
}
