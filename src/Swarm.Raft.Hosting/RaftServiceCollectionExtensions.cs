// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Configuration;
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
    /// Adds a Raft group member that starts and stops with the host. Call <c>AddStateMachine</c> on the result.
    /// <see cref="RaftGroup"/> is registered as a service keyed by the group name, and can be resolved without a key if there is only one
    /// group. Applications that use health checks also get a <c>raft-NAME</c> check.
    /// </summary>
    /// <param name="services">The service collection.</param>
    /// <param name="name">The group name, 1 to 256 characters long. It must be the same on all members.</param>
    /// <param name="configure">
    /// Configures the options, of which <see cref="RaftGroupOptions.Directory"/> is required. If omitted, a single-member group stores its
    /// log in <c>PROGRAM/raft-NAME</c> under the local application data folder, with a separate directory for each source checkout.
    /// </param>
    /// <returns>A builder for adding the state machine.</returns>
    /// <exception cref="ArgumentException">The name is not valid, or there is already a group with this name.</exception>
    public static RaftGroupBuilder AddRaftGroup(this IServiceCollection services, string name, Action<RaftGroupOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(name);
        if (services.Any(s => s.IsKeyedService && s.ServiceType == typeof(RaftGroup) && name.Equals(s.ServiceKey)))
        {
            throw new ArgumentException($"A Raft group named '{name}' is already registered. Use a different name.", nameof(name));
        }

        services
            .AddOptions<RaftGroupOptions>(name)
            .Configure<IServiceProvider>((options, s) => Configure(options, name, configure, s.GetService<IHostEnvironment>()))
            .ValidateOnStart();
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

    private static void Configure(RaftGroupOptions options, string name, Action<RaftGroupOptions>? configure, IHostEnvironment? host)
    {
        options.Owner = host is null ? null : StateDirectoryGuard.GetOwner(host.ApplicationName, host.EnvironmentName);
        if (configure is not null)
        {
            configure(options);
        }
        else if (options.Directory.Length == 0)
        {
            string folder = "raft-" + Uri.EscapeDataString(name);
            options.Directory = host is null
                ? ApplicationFolders.GetDefault(folder)
                : StateDirectoryGuard.GetDefault(folder, host.ApplicationName, host.EnvironmentName);
        }
    }

    private static RaftGroup Create(IServiceProvider services, string name)
    {
        if (services.GetServices<IConfigureOptions<RaftGroupOptions>>().Any(IsUnnamed))
        {
            throw new InvalidOperationException(
                $"RaftGroupOptions were configured without a group name, so the Raft group '{name}' would ignore them. "
                    + $"Call Configure<RaftGroupOptions>(\"{name}\", …), or ConfigureAll for settings that all groups share."
            );
        }

        IRaftStateMachine machine = services.GetKeyedService<IRaftStateMachine>(name)
            ?? throw new InvalidOperationException(
                $"The Raft group '{name}' has no state machine. Call AddRaftGroup(\"{name}\", …).AddStateMachine<T>()."
            );
        RaftGroupOptions options = services.GetRequiredService<IOptionsMonitor<RaftGroupOptions>>().Get(name);
        ILogger? logger = services.GetService<ILogger<RaftGroup>>();
        return machine is ITypedStateMachine typed
            ? typed.CreateGroup(name, options, logger)
            : new RaftGroup(name, options, machine, logger);
    }

    private static bool IsUnnamed(IConfigureOptions<RaftGroupOptions> setup) =>
        setup switch
        {
            ConfigureNamedOptions<RaftGroupOptions> direct => direct.Name?.Length == 0,
            ConfigureNamedOptions<RaftGroupOptions, IConfiguration> bound => bound.Name?.Length == 0,
            _ => setup is not IConfigureNamedOptions<RaftGroupOptions>,
        };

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
