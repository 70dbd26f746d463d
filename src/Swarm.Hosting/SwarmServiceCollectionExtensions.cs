// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Configuration;
using Swarm.Hosting;
using Swarm.Runtime;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds a cluster node to an application.</summary>
public static class SwarmServiceCollectionExtensions
{
    private const string LeasesSection = "Leases";

    /// <summary>Adds a node that starts and stops with the host. Add queues, other work or executors to the returned builder.</summary>
    /// <param name="services">The application's services.</param>
    /// <param name="configure">
    /// Sets the node's options, after the <c>Swarm</c> configuration section has been applied as described for the other overload. By
    /// default, the node creates its own cluster, reachable only from this machine.
    /// </param>
    /// <remarks>
    /// The node is validated when the host starts. Invalid options throw an <see cref="Options.OptionsValidationException"/>. Other startup
    /// failures, such as a node without work or a port in use, throw a <see cref="Swarm.Core.SwarmException"/>.
    /// </remarks>
    public static ISwarmBuilder AddSwarmNode(this IServiceCollection services, Action<SwarmNodeOptions>? configure = null) =>
        services.AddSwarmNodeCore(configure).AddJobs();

    /// <summary>Adds a node that starts and stops with the host, and reads its options from configuration.</summary>
    /// <param name="services">The application's services.</param>
    /// <param name="configuration">
    /// A section whose keys are paths in <see cref="SwarmNodeOptions"/>, such as <c>Peers</c> and <c>Addresses:Listen</c>. It can be empty
    /// or missing. Lists are arrays or comma-separated strings, and durations look like <c>90s</c> or <c>00:01:30</c>.
    /// Its <c>Leases</c> section sets <see cref="Swarm.Jobs.LeaseOptions"/>.
    /// </param>
    /// <remarks>An unknown key or malformed value fails the host's startup with a <see cref="Swarm.Core.SwarmException"/> that names the key.</remarks>
    public static ISwarmBuilder AddSwarmNode(this IServiceCollection services, IConfiguration configuration) =>
        services.AddSwarmNodeCore(configuration, LeasesSection).AddJobs(configuration.GetSection(LeasesSection));
}
