// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Options;
using Swarm.EngineApi;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Standalone.Engines;
using Swarm.EngineApi.Standalone.Objects;

namespace Microsoft.Extensions.DependencyInjection;

public static partial class DockerEngineApiServiceCollectionExtensions
{
    /// <summary>
    /// Adds the services that cluster Docker Engines without Swarm mode, like Classic Swarm. Call <c>app.MapStandaloneSwarm()</c> to map
    /// the endpoints. The engines need no additional software, and the application doesn't have to be a cluster node.
    /// </summary>
    /// <param name="services">The service collection.</param>
    /// <param name="configure">A delegate that configures the options. At least one engine is required.</param>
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
