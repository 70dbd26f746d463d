// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Aspire.Hosting.ApplicationModel;
using Swarm.Aspire;

namespace Aspire.Hosting;

/// <summary>Deploys the resources of an Aspire application to a cluster.</summary>
public static class SwarmEnvironmentExtensions
{
    /// <summary>
    /// Adds a cluster as the target of <c>aspire deploy</c>. All projects and containers of the application become services of one stack.
    /// <c>aspire publish</c> writes a Compose file instead, for <c>swarmctl stack deploy</c>. During development, this has no effect.
    /// </summary>
    /// <param name="name">The name of the environment. It is also the name of the stack, unless the options contain another one.</param>
    /// <param name="configure">Changes the options. Default: all default values.</param>
    /// <returns>The environment. Use it with <c>WithComputeEnvironment</c> if the application has several environments.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The timeout is not greater than zero.</exception>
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

        // The dashboard shows only what runs on this machine.
        return builder.ExecutionContext.IsRunMode ? builder.CreateResourceBuilder(environment) : builder.AddResource(environment);
    }

    /// <summary>Changes the service that a resource becomes in a cluster, for example its placement or its limits.</summary>
    /// <typeparam name="T">The type of the resource.</typeparam>
    /// <param name="configure">Receives the service with the keys and values of a Compose file.</param>
    /// <example><c>web.PublishAsSwarmService(service => service["mem_limit"] = "512m");</c></example>
    public static IResourceBuilder<T> PublishAsSwarmService<T>(this IResourceBuilder<T> builder, Action<JsonObject> configure)
        where T : IComputeResource
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(configure);
        return builder.WithAnnotation(new SwarmServiceAnnotation(configure));
    }
}

/// <summary>Changes the service of a resource in the Compose file.</summary>
/// <param name="Configure">Receives the service, in the format of Compose files.</param>
internal sealed record SwarmServiceAnnotation(Action<JsonObject> Configure) : IResourceAnnotation;
