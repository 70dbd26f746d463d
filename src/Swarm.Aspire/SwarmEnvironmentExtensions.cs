// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Aspire.Hosting.ApplicationModel;
using Swarm.Aspire;

namespace Aspire.Hosting;

public static partial class SwarmAspireExtensions
{
    /// <summary>
    /// Adds a cluster as the target of <c>aspire deploy</c>, which deploys the application's projects and containers as one stack.
    /// <c>aspire publish</c> instead writes a Compose file for <c>swarmctl stack deploy</c>. Has no effect during local development.
    /// </summary>
    /// <param name="name">The environment name, which is also the default stack name.</param>
    /// <param name="configure">An optional callback to configure the environment.</param>
    /// <returns>
    /// The environment's resource builder. Pass it to <c>WithComputeEnvironment</c> if the application has several environments.
    /// </returns>
    /// <remarks>
    /// <para>Secret parameters stay out of files and service definitions. Generated passwords are stored in the cluster, so they are reused
    /// even if you deploy from another folder or computer. In scripts, <c>aspire destroy</c> needs <c>--yes</c>.</para>
    /// <para>An external endpoint without a port gets one automatically. An endpoint in <c>launchSettings.json</c> counts too, so adding
    /// another publishes a second port. A project's <c>https</c> endpoints become <c>http</c>, because their certificate exists only on
    /// your computer.</para>
    /// </remarks>
    /// <exception cref="ArgumentOutOfRangeException">The timeout is zero or negative.</exception>
    /// <example><c>builder.AddSwarmEnvironment("shop", swarm => swarm.ClientFile = "alice.swarm");</c></example>
    public static IResourceBuilder<SwarmEnvironmentResource> AddSwarmEnvironment(
        this IDistributedApplicationBuilder builder,
        [ResourceName] string name,
        Action<SwarmEnvironmentOptions>? configure = null
    )
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        var options = new SwarmEnvironmentOptions();
        configure?.Invoke(options);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(options.Timeout, TimeSpan.Zero);
        var environment = new SwarmEnvironmentResource(name, options);

        // Leave the environment out in run mode, so that the dashboard shows only local resources.
        return builder.ExecutionContext.IsRunMode ? builder.CreateResourceBuilder(environment) : builder.AddResource(environment);
    }

    /// <summary>Customizes the service generated for a resource, for example to set its placement or limits.</summary>
    /// <typeparam name="T">The type of the resource.</typeparam>
    /// <param name="configure">A callback that modifies the Compose service definition.</param>
    /// <example><c>web.PublishAsSwarmService(service => service["mem_limit"] = "512m");</c></example>
    public static IResourceBuilder<T> PublishAsSwarmService<T>(this IResourceBuilder<T> builder, Action<JsonObject> configure)
        where T : IComputeResource
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(configure);
        return builder.WithAnnotation(new SwarmServiceAnnotation(configure));
    }
}

/// <summary>Customizes a resource's Compose service.</summary>
/// <param name="Configure">A callback that modifies the Compose service definition.</param>
internal sealed record SwarmServiceAnnotation(Action<JsonObject> Configure) : IResourceAnnotation;
