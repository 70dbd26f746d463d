// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.EngineApi;

namespace Swarmd.DockerApi;

/// <summary>Runs <c>swarmd --standalone</c>: a web server in front of several Docker Engines.</summary>
internal static class StandaloneProgram
{
    /// <summary>Runs until the process receives a shutdown signal.</summary>
    /// <param name="settings">The listener settings.</param>
    /// <param name="configure">Configures the engines.</param>
    /// <param name="level">The minimum log level.</param>
    /// <param name="stop">Triggers shutdown.</param>
    public static async Task RunAsync(
        DockerApiSettings settings,
        Action<StandaloneSwarmOptions> configure,
        LogLevel level,
        CancellationToken stop
    )
    {
        HostApplicationBuilder host = ProgramHost.Create(level);
        host.Services.AddHostedService(s => new DockerApiListener(
            settings,
            s.GetRequiredService<ILoggerFactory>(),
            services => services.AddStandaloneSwarm(configure),
            // DockerApiFlags has already required certificates or --insecure-docker-api.
            static app =>
                app.MapStandaloneSwarm().AllowAnonymous()
        ));
        using IHost built = host.Build();
        await built.StartAsync(stop);
        await built.WaitForShutdownAsync(stop);
    }
}
