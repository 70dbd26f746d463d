// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.KeyManagement.Internal;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Swarm.Core.Internal;
using Swarm.Hosting;
using Swarm.Hosting.Internal;
using Swarm.Runtime;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Gives all hosts of an application the same Data Protection keys and the same configuration.</summary>
public static class SwarmBuilderSharingExtensions
{
    /// <summary>
    /// Stores the keys of ASP.NET Core Data Protection as secrets of the cluster, so that a login works on every host. Each node of the
    /// cluster can read and add these keys. Without <c>SetApplicationName</c>, the name of the application replaces its content root as
    /// discriminator.
    /// </summary>
    /// <remarks>The start waits up to 10 seconds for the keys. Until they are loaded, the health check of the node is unhealthy.</remarks>
    public static ISwarmBuilder AddSharedDataProtection(this ISwarmBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        IServiceCollection services = builder.Services;
        if (services.Any(static s => s.ServiceType == typeof(SharedKeyRing)))
        {
            return builder;
        }

        services.AddDataProtection();
        ServiceDescriptor standard = services.First(static s => s.ServiceType == typeof(IKeyRingProvider));
        services.AddSingleton(s => new SharedKeyRing(s, () => BuildKeyRing(s, standard))
        {
            TemporaryDirectory = FindTemporaryDirectory(s),
        });
        services.AddSingleton<SharedKeyRingProvider>();
        services.AddSingleton<IKeyRingProvider>(static s => s.GetRequiredService<SharedKeyRingProvider>());
        services.AddHostedService(static s => s.GetRequiredService<SharedKeyRingProvider>());
        services.AddSingleton<IStartupFilter, EarlyCookieFilter>();
        services.AddOptions<KeyManagementOptions>().PostConfigure<SharedKeyRing>(static (options, keys) => options.XmlRepository = keys);
        services.AddOptions<DataProtectionOptions>().PostConfigure<IServiceProvider>(UseApplicationName);
        return builder.AddFeature(static s => s.GetRequiredService<SharedKeyRing>());
    }

    /// <summary>
    /// Adds the latest version of a config of the cluster to the configuration, and reloads it after each change. The config contains JSON,
    /// and needs the label <see cref="SharedConfigs.Label"/>. A missing config has no values. After invalid JSON, the last values stay.
    /// </summary>
    /// <param name="name">The name of the config.</param>
    /// <param name="configuration">The configuration of the application. The config overrides the sources that it has now.</param>
    /// <exception cref="ArgumentException">The name is not valid.</exception>
    /// <remarks>
    /// The values arrive during the start, which waits up to 10 seconds. Until then, the health check of the node is unhealthy.
    /// </remarks>
    public static ISwarmBuilder AddSharedConfig(this ISwarmBuilder builder, string name, IConfigurationManager configuration)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(configuration);
        if (!SwarmNames.IsSecretName(name))
        {
            throw new ArgumentException(
                $"'{name}' is no valid config name. Use 1 to {SwarmNames.MaxSecretName} letters, digits, dots, hyphens and underscores.",
                nameof(name)
            );
        }

        var source = new SharedConfigSource();
        configuration.Add(source);
        return builder.AddFeature(services => new SharedConfigFollower(services, name, source));
    }

    // A new provider has no cache.
    private static IKeyRing BuildKeyRing(IServiceProvider services, ServiceDescriptor standard)
    {
        Type type = standard.ImplementationType
            ?? throw new InvalidOperationException("The application has its own IKeyRingProvider. Remove it, or AddSharedDataProtection.");
        return ((IKeyRingProvider)ActivatorUtilities.CreateInstance(services, type)).GetCurrentKeyRing();
    }

    private static string? FindTemporaryDirectory(IServiceProvider services) =>
        services.GetService<INodeIdentityStore>() is NodeStateDirectory state && ContainerStorage.IsTemporary(state.Path)
            ? state.Path
            : null;

    // The default is the content root, which can differ between hosts and between deployments.
    private static void UseApplicationName(DataProtectionOptions options, IServiceProvider services)
    {
        if (options.ApplicationDiscriminator == services.GetApplicationUniqueIdentifier())
        {
            options.ApplicationDiscriminator = services.GetService<IHostEnvironment>()?.ApplicationName;
        }
    }
}
