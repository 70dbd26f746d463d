// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Swarm.Raft;
using Swarm.Raft.Hosting;
using Swarm.Unix.Internal;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds Raft groups to an application.</summary>
public static class RaftServiceCollectionExtensions
{
    /// <summary>
    /// Adds this program as a member of a Raft group. The member starts and stops with the host. Call
    /// <see cref="RaftGroupBuilder.AddStateMachine"/> on the result. <see cref="RaftGroup"/> is then a keyed service with the name of the
    /// group. If there is only one group, it is also a normal service. If the program has health checks, they include <c>raft-NAME</c>.
    /// </summary>
    /// <param name="services">The services of the application.</param>
    /// <param name="name">The name of the group: 1 to 256 characters, the same on all members.</param>
    /// <param name="configure">
    /// Sets the options. At least <see cref="RaftGroupOptions.Directory"/> is then required. Default: a group with only this member. Its log
    /// is in the directory <c>PROGRAM/raft-NAME</c> of the folder for local application data.
    /// Each checkout has its own directory.
    /// </param>
    /// <returns>The builder, to add the state machine.</returns>
    /// <exception cref="ArgumentException">The name is not valid, or there is already a group with this name.</exception>
    public static RaftGroupBuilder AddRaftGroup(this IServiceCollection services, string name, Action<RaftGroupOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(name);
        if (services.Any(s => s.IsKeyedService && s.ServiceType == typeof(RaftGroup) && name.Equals(s.ServiceKey)))
        {
            throw new ArgumentException($"There is already a Raft group with the name '{name}'. Use another name.", nameof(name));
        }

        configure ??= options =>
        {
            if (options.Directory.Length == 0)
            {
                options.Directory = ApplicationFolders.GetDefault("raft-" + Uri.EscapeDataString(name));
            }
        };
        services.AddOptions<RaftGroupOptions>(name).Configure(configure).ValidateOnStart();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IValidateOptions<RaftGroupOptions>, RaftGroupOptionsValidator>());
        services.AddKeyedSingleton(name, static (services, name) => Create(services, (string)name!));
        services.AddSingleton(new Registration(name));
        services.TryAddSingleton(FindOnly);
        services.AddSingleton<IHostedService>(s => s.GetRequiredKeyedService<RaftGroup>(name));
        services.Configure<HealthCheckServiceOptions>(health =>
            health.Registrations.Add(
                new HealthCheckRegistration(
                    $"raft-{name}",
                    s => new GroupHealthCheck(s.GetRequiredKeyedService<RaftGroup>(name)),
                    null,
                    null
                )
            )
        );
        return new RaftGroupBuilder(services, name);
    }

    private static RaftGroup Create(IServiceProvider services, string name)
    {
        IRaftStateMachine machine = services.GetKeyedService<IRaftStateMachine>(name)
            ?? throw new InvalidOperationException(
                $"The Raft group '{name}' has no state machine. Call AddRaftGroup(\"{name}\", …).AddStateMachine<T>()."
            );
        return new RaftGroup(
            name,
            services.GetRequiredService<IOptionsMonitor<RaftGroupOptions>>().Get(name),
            machine,
            services.GetService<ILogger<RaftGroup>>()
        );
    }

    private static RaftGroup FindOnly(IServiceProvider services)
    {
        string[] names = [.. services.GetServices<Registration>().Select(static r => r.Name)];
        return names is [var name]
            ? services.GetRequiredKeyedService<RaftGroup>(name)
            : throw new InvalidOperationException(
                $"There are {names.Length} Raft groups: {string.Join(", ", names)}. Select one of them, for example with [FromKeyedServices(\"{names[0]}\")]."
            );
    }

    private sealed record Registration(string Name);

    private sealed class GroupHealthCheck(RaftGroup group) : IHealthCheck
    {
        public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default) =>
            group.CheckHealthAsync(cancellationToken);
    }
}
