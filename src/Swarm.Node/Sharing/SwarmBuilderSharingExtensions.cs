// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.KeyManagement.Internal;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting;
using Swarm.Hosting.Internal;
using Swarm.Runtime;

namespace Microsoft.Extensions.DependencyInjection;

public static partial class SwarmBuilderExtensions
{
    /// <summary>
    /// Stores ASP.NET Core Data Protection keys as cluster secrets, so that users stay signed in across hosts. Any node in the cluster can
    /// read and add keys. Unless you call <c>SetApplicationName</c>, the discriminator is the application name rather than the content
    /// root. The application's existing keys are imported, so data that it protected earlier stays readable.
    /// </summary>
    /// <remarks>
    /// <para>
    /// Startup waits up to 10 seconds for the keys. The node reports unhealthy until they are loaded. Until then, any use of a key waits
    /// just as long and then throws.
    /// </para>
    /// <para>
    /// Existing keys come from the <c>PersistKeysTo…</c> location, or else from the default one, and are used only to decrypt. The ring
    /// holds up to 200 keys and revocations of 16 KiB each, and Data Protection creates about four keys a year. Clients see only their
    /// names.
    /// </para>
    /// </remarks>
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
        ServiceDescriptor protection = services.Last(static s => s.ServiceType == typeof(IDataProtectionProvider) && !s.IsKeyedService);
        if (protection.ImplementationFactory is { } create)
        {
            services[services.IndexOf(protection)] = ServiceDescriptor.Singleton(s => AddFallback(s, create));
        }

        services.AddSingleton<PreviousKeys>();
        services.AddSingleton(s => new SharedKeyRing(s, () => BuildKeyRing(s, standard), () => ReadPreviousKeys(s)));
        services.AddSingleton<SharedKeyRingProvider>();
        services.AddSingleton<IKeyRingProvider>(static s => s.GetRequiredService<SharedKeyRingProvider>());
        services.AddHostedService(static s => s.GetRequiredService<SharedKeyRingProvider>());
        services.AddSingleton<IStartupFilter, EarlyCookieFilter>();
        services.AddOptions<KeyManagementOptions>().PostConfigure<SharedKeyRing, PreviousKeys>(UseSharedRepository);
        services.AddOptions<DataProtectionOptions>().PostConfigure<IServiceProvider>(UseApplicationName);
        return builder.AddFeature(static s => s.GetRequiredService<SharedKeyRing>());
    }

    /// <summary>
    /// Adds a cluster config as a configuration source that reloads on change. The config must contain JSON and have the
    /// <see cref="DataVersion.SharedLabel"/> label. A missing config is treated as empty, and invalid JSON leaves the previous values in
    /// place.
    /// </summary>
    /// <param name="name">The name of the config.</param>
    /// <param name="configuration">The application's configuration. The shared config overrides sources added earlier.</param>
    /// <exception cref="ArgumentException">The name is not valid.</exception>
    /// <remarks>
    /// <para>
    /// Startup waits up to 10 seconds for the values. The node reports unhealthy until they are loaded. Code that runs before the node has
    /// joined sees only the other sources.
    /// </para>
    /// <para>
    /// Each version replaces all values. Values that fail options validation still apply, and degrade the health check only if the
    /// <c>IOptionsMonitor</c> existed before the change.
    /// </para>
    /// </remarks>
    public static ISwarmBuilder AddSharedConfig(this ISwarmBuilder builder, string name, IConfigurationManager configuration)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(configuration);
        if (!ObjectNaming.IsSecretName(name))
        {
            throw new ArgumentException(
                $"'{name}' is not a valid config name. Use 1 to {ObjectNaming.MaxSecretName} letters, digits, dots, "
                    + "hyphens or underscores.",
                nameof(name)
            );
        }

        var source = new SharedConfigSource();
        configuration.Add(source);
        return builder.AddFeature(services => new SharedConfigFollower(services, name, source));
    }

    // Create a new provider each time to bypass its cache.
    private static IKeyRing BuildKeyRing(IServiceProvider services, ServiceDescriptor standard)
    {
        Type type = standard.ImplementationType
            ?? throw new InvalidOperationException(
                "The application registers its own IKeyRingProvider. Remove either that registration or the AddSharedDataProtection call."
            );
        return ((IKeyRingProvider)ActivatorUtilities.CreateInstance(services, type)).GetCurrentKeyRing();
    }

    private static void UseSharedRepository(KeyManagementOptions options, SharedKeyRing keys, PreviousKeys previous)
    {
        previous.Repository = options.XmlRepository;
        options.XmlRepository = keys;
    }

    private static IReadOnlyList<XElement> ReadPreviousKeys(IServiceProvider services)
    {
        // Reading the options records the configured repository. A node without a state directory, as in tests, ignores the user's files.
        _ = services.GetRequiredService<IOptions<KeyManagementOptions>>().Value;
        IXmlRepository? repository = services.GetRequiredService<PreviousKeys>().Repository;
        if (repository is null && services.GetService<INodeIdentityStore>() is NodeStateDirectory)
        {
            repository = PreviousKeys.FindDefaultRepository(services.GetRequiredService<ILoggerFactory>());
        }

        return repository is null ? [] : PreviousKeys.Read(repository, FindPreviousDiscriminator(services));
    }

    private static string? FindPreviousDiscriminator(IServiceProvider services)
    {
        string? current = services.GetRequiredService<IOptions<DataProtectionOptions>>().Value.ApplicationDiscriminator;
        return current == services.GetService<IHostEnvironment>()?.ApplicationName ? services.GetApplicationUniqueIdentifier() : null;
    }

    private static IDataProtectionProvider AddFallback(IServiceProvider services, Func<IServiceProvider, object> create)
    {
        var standard = (IDataProtectionProvider)create(services);
        if (standard is not IDataProtector current || FindPreviousDiscriminator(services) is not { } own)
        {
            return standard;
        }

        SharedKeyRing keys = services.GetRequiredService<SharedKeyRing>();
        var protectors = new ConcurrentDictionary<string, IDataProtector>(StringComparer.Ordinal);
        return new FallbackDataProtector(current, () => keys.PreviousDiscriminators.Union([own]).Select(GetProtector));

        IDataProtector GetProtector(string discriminator) =>
            protectors.GetOrAdd(discriminator, name => (IDataProtector)create(new DiscriminatorOverride(services, name)));
    }

    // The default is the content root, which can differ between hosts and between deployments.
    private static void UseApplicationName(DataProtectionOptions options, IServiceProvider services)
    {
        if (options.ApplicationDiscriminator == services.GetApplicationUniqueIdentifier())
        {
            options.ApplicationDiscriminator = services.GetService<IHostEnvironment>()?.ApplicationName;
        }
    }

    // The standard provider takes its discriminator from the options, and has no other way to get one.
    private sealed class DiscriminatorOverride(IServiceProvider services, string discriminator) : IServiceProvider
    {
        public object? GetService(Type serviceType) =>
            serviceType == typeof(IOptions<DataProtectionOptions>)
                ? Options.Options.Create(new DataProtectionOptions { ApplicationDiscriminator = discriminator })
                : services.GetService(serviceType);
    }
}
