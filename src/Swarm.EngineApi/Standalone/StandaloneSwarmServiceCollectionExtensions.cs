// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Options;
using Swarm.EngineApi;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Standalone.Engines;
using Swarm.EngineApi.Standalone.Objects;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds several Docker Engines to an application, so that they look like one.</summary>
public static class StandaloneSwarmServiceCollectionExtensions
{
    /// <summary>
    /// Adds the services for several Docker Engines without Swarm mode, as the first Docker Swarm did. Also call
    /// <c>app.MapStandaloneSwarm()</c>. The engines need no other software, and the application needs no node.
    /// </summary>
    /// <param name="services">The services of the application.</param>
    /// <param name="configure">Sets the options. At least one engine is required.</param>
    public static IServiceCollection AddStandaloneSwarm(this IServiceCollection services, Action<StandaloneSwarmOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(configure);
        if (services.All(static s => s.ServiceType != typeof(StandaloneCluster)))
        {
            services.AddApiServer();
            services.AddSingleton<IValidateOptions<StandaloneSwarmOptions>, StandaloneSwarmOptionsValidator>();
            services.AddOptions<StandaloneSwarmOptions>().ValidateOnStart();
            services.AddSingleton<StandaloneCluster>();
            services.AddSingleton<ObjectCreation>();
            services.AddHostedService(static s => s.GetRequiredService<StandaloneCluster>());
        }

        return services.Configure(configure);
    }

    private sealed class StandaloneSwarmOptionsValidator : IValidateOptions<StandaloneSwarmOptions>
    {
        public ValidateOptionsResult Validate(string? name, StandaloneSwarmOptions options) =>
            options.FindError() is { } error ? ValidateOptionsResult.Fail(error) : ValidateOptionsResult.Success;
    }
}
