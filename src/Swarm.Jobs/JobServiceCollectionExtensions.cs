// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Swarm.Client;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Jobs;
using Swarm.Manager;
using Swarm.Runtime;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds the job system to a node, or a job client to an application without one.</summary>
public static class JobServiceCollectionExtensions
{
    /// <summary>
    /// Lets this node store and assign jobs, keys and locks when it is the leader. Required on every manager if the cluster uses them.
    /// </summary>
    /// <remarks>
    /// <c>AddSwarmNode</c> calls this method, and so does adding a queue, keyed work or locks. Calling it again has no effect.
    /// <see cref="LeaseOptions"/> are read from the <c>Swarm:Leases</c> configuration section.
    /// </remarks>
    public static ISwarmBuilder AddJobs(this ISwarmBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);

        // AddManagerFeature would also register an executor, masking a misconfigured node that has nothing to run.
        builder.Services.TryAddEnumerable(ServiceDescriptor.Singleton<ManagerFeature, JobsFeature>());
        builder.Services.TryAddEnumerable(ServiceDescriptor.Singleton<IConfigureOptions<LeaseOptions>, DefaultLeaseSection>());
        builder.Services.TryAddEnumerable(ServiceDescriptor.Singleton<IValidateOptions<LeaseOptions>, LeaseOptions.Validator>());
        builder.Services.AddOptions<LeaseOptions>().ValidateOnStart();
        builder.Services.TryAddSingleton(static s => s.GetRequiredService<SwarmClient>().Work);
        return builder;
    }

    /// <summary>Adds the job system, and reads its <see cref="LeaseOptions"/> from configuration.</summary>
    /// <param name="builder">The node's builder.</param>
    /// <param name="leases">A section whose keys are the option names. It can be empty or missing.</param>
    /// <remarks>An unknown key or malformed value fails the host's startup with a <see cref="SwarmException"/> that names it.</remarks>
    public static ISwarmBuilder AddJobs(this ISwarmBuilder builder, IConfiguration leases)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(leases);
        builder.AddJobs().Services.Configure<LeaseOptions>(options => options.Bind(leases));
        return builder;
    }

    /// <summary>
    /// Lets an application enqueue jobs without joining the cluster or having a state directory. Add its queues to the returned builder
    /// with <c>AddJobSender</c>. It also gets an <see cref="IJobManager"/>, limited by the client file's permissions.
    /// </summary>
    /// <param name="services">The application's services.</param>
    /// <param name="file">A client file, for example from <c>swarmctl client create NAME --enqueue-only</c>.</param>
    /// <returns>A builder for adding senders and middleware.</returns>
    /// <exception cref="InvalidOperationException">The application has a node. If it has handlers or other work, resolving a client throws.</exception>
    /// <remarks>
    /// With an enqueue-only client file, a kind's <see cref="JobOptions.MaxJobs"/> comes from the last node that enqueued that kind.
    /// </remarks>
    public static ISwarmBuilder AddSwarmJobClient(this IServiceCollection services, ClientFile file)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(file);
        if (services.Any(static s => s.ServiceType == typeof(SwarmNode)))
        {
            throw new InvalidOperationException(
                "A cluster node does not need a client file. Call AddSwarmJobClient or AddSwarmNode, but not both."
            );
        }

        services.TryAddSingleton(IIdGenerator.Default);
        services.AddSingleton<JobSink>(s =>
            s.GetServices<ClaimWork>().FirstOrDefault(static work => work.IsOffered) is { } work
                ? throw new InvalidOperationException(
                    $"This process is not a cluster node, so it cannot run {ClaimIds.Describe(work.Offer.Work)}. "
                        + "Use AddJobSender to only enqueue jobs, or call AddSwarmNode."
                )
                : new RemoteJobSink(SwarmClient.Connect(file))
        );
        services.TryAddTransient<IJobSchedules>(static s => new JobSchedules(s));
        services.TryAddSingleton(static s => new SinkJobConnection(s.GetRequiredService<JobSink>()).CreateManager());
        return new ClientBuilder(services);
    }

    private sealed class DefaultLeaseSection(IConfiguration? configuration = null) : IConfigureOptions<LeaseOptions>
    {
        public void Configure(LeaseOptions options)
        {
            if (configuration is not null)
            {
                options.Bind(configuration.GetSection("Swarm:Leases"));
            }
        }
    }

    private sealed record ClientBuilder(IServiceCollection Services) : ISwarmBuilder;
}
